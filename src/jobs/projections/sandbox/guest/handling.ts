/**
 * Passes one event to a script under our own rules.
 * Each function runs inside QuickJS from its text, so it may use nothing else of this module.
 */
import type { Headers } from '../headers.ts';
import type { DataKind } from '../messages.ts';
import type { ScriptWarning } from '../warnings.ts';
import type { Callback, Declare, Declared } from './declarations.ts';
import type { WithData } from './event-data.ts';
import type { ExactValues } from './exact-values.ts';
import type { LockDown } from './lock-down.ts';

/** An event, and the states before it. */
export interface Input {
  readonly headers: Headers;
  /** The index of the event in the columns of `headers`. */
  readonly at: number;
  readonly kind: DataKind;
  readonly hasLongNumbers: boolean;
  readonly data: string | null;
  readonly state: string | null;
  readonly shared: string | null;
}

/** What the thread calls, through {@link exposed}. */
export interface Guest {
  /** Returns the JSON of the calls of the top level, with `{"function":true}` for each function. */
  load(topLevel: () => void): string;
  /** Returns the JSON of the event's partition, or of null if it has none. */
  partition(input: Input): string;
  /** Returns the state. Lines with the result and the shared state may follow, and may be empty. */
  handle(input: Input): string;
  /** These two keep the top level and the state in memory, until `endShadow`. */
  partitionInShadow?: Guest['partition'];
  handleInShadow?: Guest['handle'];
  endShadow?: () => string;
}

/** What the other functions of the guest provide. */
export interface GuestParts extends ExactValues, LockDown {
  readonly withData: WithData;
  readonly declare: Declare;
  readonly warn: (warning: ScriptWarning) => void;
}

/** Returns the guest. */
export function handling(parts: GuestParts): Guest {
  const { parse, parseIfValid, stringify, withData, declare, seal, takeAdditions } = parts;
  let script = (): void => undefined;
  const fail = (message: string): never => {
    throw new Error(message);
  };

  function eventOf({ headers, at, kind, hasLongNumbers, data }: Input): object {
    const metadataRaw = headers.metadata[at];
    const linkMetadataRaw = headers.linkMetadata[at];
    const event = {
      streamId: headers.streamId[at],
      eventType: headers.type[at],
      sequenceNumber: headers.revision[at],
      position: headers.position[at],
      eventId: headers.id[at],
      created: headers.created[at],
      tags: headers.tags[at]?.length ? headers.tags[at].slice() : [],
      metadataRaw,
      metadata: parseIfValid(metadataRaw, hasLongNumbers) ?? null,
      linkMetadataRaw,
      linkMetadata: parseIfValid(linkMetadataRaw, hasLongNumbers) ?? null,
      partition: headers.partition[at],
      isJson: false,
      data: null,
      body: null,
      bodyRaw: data,
    };
    return withData(event, kind, hasLongNumbers);
  }

  /** Returns the JSON of the transformed state, or "" if there is no result. */
  function resultOf(calls: Declared['calls'], state: unknown): string {
    let result = state;
    for (const { 0: name, 1: values } of calls) {
      const callback = values[0] as Callback;
      if (name === 'transformBy') {
        const transformed = callback(result);
        if (transformed === null) return '';
        result = transformed ?? result;
      } else if (name === 'filterBy' && !callback(result)) return '';
    }
    return stringify(result, 'the result');
  }

  return {
    load(topLevel) {
      script = topLevel;
      const { calls } = declare(script, true);
      seal(false);
      return JSON.stringify(calls, (_, value: unknown) =>
        typeof value === 'function' ? { function: true } : (value ?? null),
      );
    },
    partition(input) {
      takeAdditions();
      const key = declare(script).partitionBy?.call(undefined, eventOf(input)) ?? '';
      // Stored states have their keys without a byte order mark.
      if (typeof key === 'string') return JSON.stringify(key.slice(key.startsWith('\uFEFF') ? 1 : 0, 100_000) || null);
      if (typeof key === 'number' || typeof key === 'bigint') return `"${stringify(key, 'the partition')}"`;
      return fail(`partitionBy() must return a string, a number or null, and returned ${typeof key}`);
    },
    handle(input) {
      takeAdditions();
      const { calls, handlers = {}, transforms } = declare(script);
      const { headers, at } = input;
      const type = headers.type[at] ?? '';
      const isNamed = Object.hasOwn(handlers, type) && type !== '$init' && type !== '$deleted';
      const name = input.kind === 'deletion' ? '$deleted' : isNamed ? type : '$any';
      const before = input.state === null ? (handlers['$init']?.() ?? {}) : parse(input.state, input.hasLongNumbers);
      const returned = handlers[name]?.(before, eventOf(input));
      const after = returned === undefined ? before : returned;
      const state = stringify(after, 'the state');
      return transforms ? `${state}\n${resultOf(calls, after)}` : state;
    },
  };
}

/**
 * Returns the guest's methods as the thread calls them. The fields of an input are arguments,
 * and `nextBatch` takes the joined data of a batch. Data that is a number is an offset
 * into that text, and the state `true` is the text that the last call has returned. Whatever a
 * method throws becomes a short error, because the library copies all of it.
 */
export function exposed(
  guest: Record<keyof Guest, (value: unknown) => string>,
  column: (field: unknown) => string,
  shortLength: number,
): object {
  const short = (value: unknown): string => String(value).slice(0, 2000);
  const fetching = new Proxy(Object.create(null) as object, {
    get: (_, field, columns: Record<PropertyKey, unknown>) => (columns[field] = JSON.parse(column(field)) as unknown),
  });
  let headers = { kind: [] };
  let joined = '';
  let last = '';
  const methods: Record<string, Callback> = {
    nextBatch(data) {
      headers = Object.create(fetching) as typeof headers;
      joined = data as string;
    },
  };
  for (const [name, run] of Object.entries(guest)) {
    methods[name] = (first, hasLongNumbers, givenData, dataEnd, givenState, shared) => {
      try {
        if (typeof first !== 'number') return run(first);
        // The library passes a float, which QuickJS would turn into text to index an array.
        const at = first | 0;
        const data = typeof givenData === 'number' ? joined.slice(givenData, dataEnd as number) : givenData;
        const state = givenState === true ? last : givenState;
        const text = run({ headers, at, kind: headers.kind[at], hasLongNumbers, data, state, shared });
        last = text.length > shortLength ? '' : text;
        return text;
      } catch (thrown) {
        const { name: kind = 'Error', message = thrown, stack = '' } = Object(thrown) as Record<string, unknown>;
        throw Object.defineProperties(new Error(short(message)), {
          name: { value: short(kind) },
          stack: { value: short(stack) },
        });
      }
    };
  }
  return methods;
}
