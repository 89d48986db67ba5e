/**
 * Passes one event to a script under our own rules.
 * Each function runs inside QuickJS from its text, so it may use nothing else of this module.
 */
import type { Headers } from '../headers.ts';
import type { DataKind } from '../messages.ts';
import type { ScriptWarning } from '../warnings.ts';
import type { Callback, Declared } from './declarations.ts';
import type { ExactValues } from './exact-values.ts';
import type { EventOf, fieldReaders, LazyEvents, Readers } from './lazy-event.ts';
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
  /** The parsed data. It is undefined if the data is no JSON, or is large and still unused. */
  json?: unknown;
  /** These fields of the event are kept here once they have a value. */
  body?: unknown;
  metadata?: unknown;
  linkMetadata?: unknown;
  tags?: unknown;
  category?: string | null | undefined;
  /** Returns whether the script has assigned to a field of the materialized event. */
  hasChanged?: () => boolean;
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
  readonly readers: ReturnType<typeof fieldReaders>;
  readonly lazyEvents: LazyEvents;
  readonly declare: (topLevel: () => void) => Declared;
  readonly warn: (warning: ScriptWarning) => void;
}

/** Returns a function that creates events. */
export function defaultEvents(parts: GuestParts): EventOf {
  const { parseIfValid, lazyEvents } = parts;
  const readers: Readers = parts.readers;
  return lazyEvents(readers, (event, input) => {
    for (const name in readers) event[name] = readers[name]?.(input);
    if (input.kind !== 'large json') return;
    const onDemand = (name: string): PropertyDescriptor => ({
      get: () => (input.json ??= parseIfValid(input.data, input.hasLongNumbers)),
      set: (value: unknown) => Reflect.defineProperty(event, name, { value, writable: true }),
    });
    Object.defineProperties(event, { data: onDemand('data'), body: onDemand('body') });
  });
}

/** Returns the guest. */
export function handling(parts: GuestParts, eventsOf: typeof defaultEvents): Guest {
  const { parse, stringify, declare, seal, takeAdditions } = parts;
  const eventOf = eventsOf(parts);
  let script = (): void => undefined;
  const fail = (message: string): never => {
    throw new Error(message);
  };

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
      const { calls } = declare(script);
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
      const { calls, handlers = {}, transforms = false } = declare(script);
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
 * Returns the guest's methods in the form in which the thread calls them: the fields of an input are
 * arguments, and `nextBatch` drops the columns. Whatever a method throws becomes a short error,
 * because the library copies all of it.
 */
export function exposed(
  guest: Record<keyof Guest, (value: unknown) => string>,
  column: (field: unknown) => string,
): object {
  const short = (value: unknown): string => String(value).slice(0, 2000);
  const fetching = new Proxy(Object.create(null) as object, {
    get: (_, field, columns: Record<PropertyKey, unknown>) => (columns[field] = JSON.parse(column(field)) as unknown),
  });
  let headers = { kind: [] };
  const methods: Record<string, Callback> = {
    nextBatch: () => void (headers = Object.create(fetching) as typeof headers),
  };
  for (const [name, run] of Object.entries(guest)) {
    methods[name] = (at, hasLongNumbers, data, state, shared) => {
      try {
        if (typeof at !== 'number') return run(at);
        return run({ headers, at, kind: headers.kind[at], hasLongNumbers, data, state, shared });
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
