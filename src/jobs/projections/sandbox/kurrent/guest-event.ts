/**
 * An event with KurrentDB's fields, in their order. As there, a parsed field is enumerable only
 * after the script has read it, or has put the whole event into a state or an emitted event.
 *
 * Building such an event takes longer than most handlers do. So a script gets a proxy that answers
 * reads of fields. Any other use materializes the event, and from then on the proxy has no traps.
 * Each function runs inside QuickJS from its text, so it may use nothing else of this module.
 */
import type { GuestEvent } from '../guest/event-data.ts';
import type { GuestParts, Input } from '../guest/handling.ts';

type ParsedField = 'body' | 'metadata' | 'linkMetadata';
type Readers = Record<PropertyKey, (input: LazyInput) => unknown>;
export type EventOf = (input: Input, category: string | null) => GuestEvent;

/** An input doubles as the handler of its event's proxy, and keeps the parsed fields once read. */
export interface LazyInput extends Input, ProxyHandler<GuestEvent>, Record<ParsedField, unknown> {
  event: GuestEvent;
  category: string | null;
  reads: number;
  /** The parsed data. It is undefined if the data is no JSON, or is large and still unused. */
  json: unknown;
  /** Returns whether the script has assigned to a field of the materialized event. */
  hasChanged?: () => boolean;
}

/** Returns a reader for each field that is always enumerable. */
export function plainFields(): Readers {
  return {
    partition: ({ headers, at }) => headers.partition[at],
    created: ({ headers, at }) => `${headers.created[at]?.slice(0, -1).padEnd(27, '0')}Z`,
    bodyRaw: ({ data }) => (data === '' ? null : data),
    metadataRaw: ({ headers, at }) => (headers.metadata[at] ?? '') || null,
    streamId: ({ headers, at }) => headers.streamId[at],
    eventId: ({ headers, at }) => headers.id[at],
    eventType: ({ headers, at }) => headers.type[at],
    linkMetadataRaw: ({ headers, at }) => (headers.linkMetadata[at] ?? '') || null,
    isJson: ({ json, kind }) => json !== undefined || kind === 'large json',
    category: ({ category }) => category,
    sequenceNumber: ({ headers, at }) => headers.revision[at],
  };
}

/** Returns a function that creates events. With `isEager`, no event is a proxy. */
export function kurrentEvents({ parseIfValid, withData, warn }: GuestParts, plain: Readers, isEager: boolean): EventOf {
  /** A trap costs steps, which a loop over one field must not pay. */
  const TRAPPED_READS_MAX = 100;
  const plainNames = Object.keys(plain);
  const metadataReader = (name: 'metadata' | 'linkMetadata') => (input: LazyInput) =>
    (input[name] ??= parseIfValid(input.headers[name][input.at], input.hasLongNumbers) ?? null);
  function readBody(input: LazyInput): unknown {
    if (input.kind === 'large json') input.json ??= parseIfValid(input.data, input.hasLongNumbers);
    return (input.body = input.json);
  }
  const parsed = { body: readBody, metadata: metadataReader('metadata'), linkMetadata: metadataReader('linkMetadata') };
  const readers = Object.setPrototypeOf({ ...plain, ...parsed, data: readBody }, null) as Readers;

  function onDemand(input: LazyInput, name: ParsedField): PropertyDescriptor {
    function list(value: unknown): unknown {
      const listing = { enumerable: value !== undefined };
      Reflect.defineProperty(input.event, name, listing);
      if (name === 'body') Reflect.defineProperty(input.event, 'data', listing);
      return (input[name] = value);
    }
    return {
      configurable: true,
      enumerable: input[name] !== undefined,
      get: () => (input[name] === undefined ? list(parsed[name](input)) : input[name]),
      set(value: unknown) {
        if (value !== input[name]) warn('event-field');
        list(value);
      },
    };
  }

  function materialize(this: LazyInput): undefined {
    const input = Object.setPrototypeOf(this, null) as LazyInput;
    const { event, headers, at } = input;
    const given = plainNames.map((name) => (event[name] = plain[name]?.(input)));
    input.hasChanged = () => input.kind !== 'too large' && plainNames.some((name, i) => event[name] !== given[i]);
    const body = onDemand(input, 'body');
    // Scripts store whole events, so the fields that KurrentDB lacks are not enumerable.
    Object.defineProperties(event, {
      position: { value: headers.position[at], writable: true },
      tags: { value: headers.tags[at]?.slice(), writable: true },
      body,
      data: body,
      metadata: onDemand(input, 'metadata'),
      linkMetadata: onDemand(input, 'linkMetadata'),
      [Symbol.for('listFields')]: { value: () => [event['body'], event['metadata'], event['linkMetadata']] },
    });
  }

  const traps = Object.create(null) as LazyInput;
  traps.get = function (event, key, receiver): unknown {
    const read = readers[key];
    if (read && this.reads++ < TRAPPED_READS_MAX) return read(this);
    materialize.call(this);
    return Reflect.get(event, key, receiver);
  };
  // `Reflect` has the names of all traps. Looking up another trap materializes, and finds none.
  for (const name of Object.getOwnPropertyNames(Reflect))
    if (name !== 'get') Object.defineProperty(traps, name, { get: materialize });

  return (given, category) => {
    const input = Object.setPrototypeOf(given, traps) as LazyInput;
    const { kind, data, hasLongNumbers } = input;
    input.event = {};
    input.category = category;
    input.reads = 0;
    if (kind === 'json') input.json = parseIfValid(data, hasLongNumbers);
    if (!isEager && kind !== 'too large') return new Proxy(input.event, input);
    materialize.call(input);
    return kind === 'too large' ? withData(input.event, kind, hasLongNumbers) : input.event;
  };
}
