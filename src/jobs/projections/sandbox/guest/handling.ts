/**
 * Passes one event to a script under our own rules.
 * Each function runs inside QuickJS from its text, so it may use nothing else of this module.
 */
import type { ScriptWarning } from '../warnings.ts';
import type { Declared } from './declarations.ts';
import type { DataKind, EventData } from './event-data.ts';
import type { ExactValues } from './exact-values.ts';
import type { LockDown } from './lock-down.ts';

/** The fields of an event except its data. An array is parsed faster than an object. */
export type Header = [
  streamId: string,
  eventType: string,
  sequenceNumber: number,
  position: number,
  eventId: string,
  created: string,
  tags: readonly string[],
  metadataRaw: string,
  linkMetadataRaw: string,
  partition: string,
  kind: DataKind,
  hasLongNumbers: boolean,
];

/** What the thread calls. `header` is the JSON of a {@link Header}. */
export interface Guest {
  /** Returns the JSON of the calls of the top level, with `{"function":true}` for each function. */
  load(topLevel: () => void): string;
  /** Returns the JSON of the event's partition, or of null if it has none. */
  partition(header: string, data: string | null): string;
  /** Returns the state. Lines with the result and the shared state may follow, and may be empty. */
  handle(header: string, data: string | null, state: string | null, shared: string | null): string;
  /** These two keep the top level and the state in memory, until `endTrial`. */
  partitionInTrial?: Guest['partition'];
  handleInTrial?: Guest['handle'];
  endTrial?: () => string;
}

/** What the other functions of the guest provide. */
export interface GuestParts extends ExactValues, EventData, LockDown {
  readonly declare: (topLevel: () => void) => Declared;
  readonly warn: (warning: ScriptWarning) => void;
}

/** Returns the guest. */
export function handling({
  parse,
  stringify,
  parseIfValid,
  withData,
  declare,
  seal,
  takeAdditions,
}: GuestParts): Guest {
  let script = (): void => undefined;
  const fail = (message: string): never => {
    throw new Error(message);
  };

  function eventOf(header: Header, bodyRaw: string | null): object {
    const event = {
      streamId: header[0],
      eventType: header[1],
      sequenceNumber: header[2],
      position: header[3],
      eventId: header[4],
      created: header[5],
      tags: header[6],
      metadataRaw: header[7],
      metadata: parseIfValid(header[7], header[11]) ?? null,
      linkMetadataRaw: header[8],
      linkMetadata: parseIfValid(header[8], header[11]) ?? null,
      partition: header[9],
      isJson: false,
      data: null,
      body: null,
      bodyRaw,
    };
    return withData(event, header[10], header[11]);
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
    partition(header, data) {
      takeAdditions();
      const key = declare(script).partitionBy?.call(undefined, eventOf(JSON.parse(header) as Header, data)) ?? '';
      // Stored states have their keys without a byte order mark.
      if (typeof key === 'string') return JSON.stringify(key.slice(key.startsWith('\uFEFF') ? 1 : 0, 100_000) || null);
      if (typeof key === 'number' || typeof key === 'bigint') return `"${stringify(key, 'the partition')}"`;
      return fail(`partitionBy() must return a string, a number or null, and returned ${typeof key}`);
    },
    handle(headerText, data, stateText) {
      const header = JSON.parse(headerText) as Header;
      takeAdditions();
      const { calls, handlers = {}, transforms = false } = declare(script);
      const type = header[1];
      const isNamed = Object.hasOwn(handlers, type) && type !== '$init' && type !== '$deleted';
      const name = header[10] === 'deletion' ? '$deleted' : isNamed ? type : '$any';
      const before = stateText === null ? (handlers['$init']?.() ?? {}) : parse(stateText, header[11]);
      const returned = handlers[name]?.(before, eventOf(header, data));
      const after = returned === undefined ? before : returned;
      const state = stringify(after, 'the state');
      if (!transforms) return state;
      let result: unknown = after;
      for (const call of calls) {
        const callback = call[1][0] as (state: unknown) => unknown;
        if (call[0] === 'transformBy') {
          const transformed = callback(result);
          if (transformed === null) return `${state}\n`;
          result = transformed ?? result;
        } else if (call[0] === 'filterBy' && !callback(result)) return `${state}\n`;
      }
      return `${state}\n${stringify(result, 'the result')}`;
    },
  };
}

/** Makes a short error of whatever `run` throws, because the library copies all of it. */
export function withPlainErrors(run: (a: unknown, b: unknown, c: unknown, d: unknown) => string): typeof run {
  const short = (value: unknown): string => String(value).slice(0, 2000);
  return (a, b, c, d) => {
    try {
      return run(a, b, c, d);
    } catch (thrown) {
      const { name = 'Error', message = thrown, stack = '' } = Object(thrown) as Record<string, unknown>;
      throw Object.defineProperties(new Error(short(message)), {
        name: { value: short(name) },
        stack: { value: short(stack) },
      });
    }
  };
}
