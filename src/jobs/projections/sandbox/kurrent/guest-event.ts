/**
 * An event with KurrentDB's fields, in their order. As there, a parsed field is enumerable only
 * after the script has read it, or has put the whole event into a state or an emitted event.
 * The function runs inside QuickJS from its text, so it may use nothing else of this module.
 */
import type { GuestParts, Input } from '../guest/handling.ts';
import type { EventOf, GuestEvent, Readers } from '../guest/lazy-event.ts';

/** Returns a function that creates events. */
export function kurrentEvents({ parseIfValid, readers, lazyEvents, warn }: GuestParts): EventOf {
  const plain: Readers = {
    partition: readers.partition,
    created: ({ headers, at }) => `${headers.created[at]?.slice(0, -1).padEnd(27, '0')}Z`,
    bodyRaw: ({ data }) => (data === '' ? null : data),
    metadataRaw: ({ headers, at }) => (headers.metadata[at] ?? '') || null,
    streamId: readers.streamId,
    eventId: readers.eventId,
    eventType: readers.eventType,
    linkMetadataRaw: ({ headers, at }) => (headers.linkMetadata[at] ?? '') || null,
    isJson: readers.isJson,
    category: ({ category }) => category,
    sequenceNumber: readers.sequenceNumber,
  };
  const plainNames = Object.keys(plain);
  const parsed = {
    body: (input: Input) =>
      (input.body =
        input.kind === 'large json' ? (input.json ??= parseIfValid(input.data, input.hasLongNumbers)) : input.json),
    metadata: readers.metadata,
    linkMetadata: readers.linkMetadata,
  };

  function onDemand(event: GuestEvent, input: Input, name: keyof typeof parsed): PropertyDescriptor {
    function list(value: unknown): unknown {
      const listing = { enumerable: value !== undefined };
      Reflect.defineProperty(event, name, listing);
      if (name === 'body') Reflect.defineProperty(event, 'data', listing);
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

  return lazyEvents({ ...readers, ...plain, ...parsed, data: parsed.body }, (event, input) => {
    const given = plainNames.map((name) => (event[name] = plain[name]?.(input)));
    input.hasChanged = () => input.kind !== 'too large' && plainNames.some((name, at) => event[name] !== given[at]);
    const body = onDemand(event, input, 'body');
    // Scripts store whole events, so the fields that KurrentDB lacks are not enumerable.
    Object.defineProperties(event, {
      position: { value: readers.position(input), writable: true },
      tags: { value: readers.tags(input), writable: true },
      body,
      data: body,
      metadata: onDemand(event, input, 'metadata'),
      linkMetadata: onDemand(event, input, 'linkMetadata'),
      [Symbol.for('listFields')]: { value: () => [event['body'], event['metadata'], event['linkMetadata']] },
    });
  });
}
