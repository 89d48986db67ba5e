/**
 * Building an event takes longer than most handlers do. So a script gets a proxy that answers reads
 * of fields. Any other use materializes the event, and from then on the proxy has no traps.
 * Each function runs inside QuickJS from its text, so it may use nothing else of this module.
 */
import type { ExactValues } from './exact-values.ts';
import type { Input } from './handling.ts';

/** An event as a script gets it. */
export type GuestEvent = Record<string, unknown>;

/** Has a function for each field of an event, which returns the field's value. */
export type Readers = Record<PropertyKey, (input: Input) => unknown>;

export type EventOf = (input: Input, category?: string | null) => GuestEvent;

/** Returns a function that creates events. `build` gives an empty event all its fields. */
export type LazyEvents = (readers: Readers, build: (event: GuestEvent, input: Input) => void) => EventOf;

/** The input doubles as the handler of its event's proxy, which saves an object. */
type Handler = ProxyHandler<GuestEvent> & Input & { target: GuestEvent };

/** Returns the readers of the fields under the default rules, in the order of the fields. */
export function fieldReaders({ parseIfValid }: ExactValues) {
  return {
    streamId: ({ headers, at }) => headers.streamId[at],
    eventType: ({ headers, at }) => headers.type[at],
    sequenceNumber: ({ headers, at }) => headers.revision[at],
    position: ({ headers, at }) => headers.position[at],
    eventId: ({ headers, at }) => headers.id[at],
    created: ({ headers, at }) => headers.created[at],
    tags: (input) => (input.tags ??= input.headers.tags[input.at]?.slice()),
    metadataRaw: ({ headers, at }) => headers.metadata[at],
    metadata: (input) =>
      (input.metadata ??= parseIfValid(input.headers.metadata[input.at], input.hasLongNumbers) ?? null),
    linkMetadataRaw: ({ headers, at }) => headers.linkMetadata[at],
    linkMetadata: (input) =>
      (input.linkMetadata ??= parseIfValid(input.headers.linkMetadata[input.at], input.hasLongNumbers) ?? null),
    partition: ({ headers, at }) => headers.partition[at],
    isJson: ({ json, kind }) => json !== undefined || kind === 'large json',
    data: ({ json }) => json ?? null,
    body: ({ json }) => json ?? null,
    bodyRaw: ({ data }) => data,
  } satisfies Readers;
}

/** `tooLarge` is the error for data beyond the limit. With `isEager`, no event is a proxy. */
export function lazyEvents({ parseIfValid }: ExactValues, tooLarge: string, isEager: boolean): LazyEvents {
  const absent = {
    get(): never {
      throw new Error(tooLarge);
    },
  };
  return (readers, build) => {
    Object.setPrototypeOf(readers, null);
    function materialize(this: Handler): undefined {
      Object.setPrototypeOf(this, null);
      build(this.target, this);
    }
    const traps = Object.create(null) as Handler;
    traps.get = function (target, key, receiver): unknown {
      const read = readers[key];
      if (read) return read(this);
      materialize.call(this);
      return Reflect.get(target, key, receiver);
    };
    // `Reflect` has the names of all traps. Looking up another trap materializes, and finds none.
    for (const name of Object.getOwnPropertyNames(Reflect))
      if (name !== 'get') Object.defineProperty(traps, name, { get: materialize });

    return (input, category) => {
      const { kind } = input;
      const handler = Object.setPrototypeOf(input, traps) as Handler;
      const target = (handler.target = {});
      input.category = category;
      if (kind === 'json') input.json = parseIfValid(input.data, input.hasLongNumbers);
      if (isEager || kind === 'large json' || kind === 'too large') {
        build(target, input);
        if (kind !== 'too large') return target;
        return Object.defineProperties(target, { isJson: absent, data: absent, body: absent, bodyRaw: absent });
      }
      return new Proxy(target, handler);
    };
  };
}
