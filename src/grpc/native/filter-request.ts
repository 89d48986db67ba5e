/**
 * Decodes filters, times and consistency from their messages. Rejects a `oneof` in which no field
 * is set. Apart from filters, the caller validates text and numbers, because it has the whole
 * request.
 */
import type { Filter } from '../../domain/query/filter.ts';
import { validateFilter } from '../../domain/validate/validate-query.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import type { ReadConsistency } from '../../pipeline/event-pipeline.ts';
import { filterOf } from '../../wire/filter.ts';
import type {
  Filter as FilterMessage,
  ReadConsistency as ConsistencyMessage,
} from '../../wire/gen/graveyar/v1/event_store.ts';

const KINDS = 'stream_prefix, type_prefix, type_regex, stream_regex or query';
const linearizable: ReadConsistency = { kind: 'linearizable' };

/**
 * The filter, validated; null when the message is not set. Throws INVALID_ARGUMENT with a field
 * path that begins with `path`, also for a search that is more than a stream prefix with a query.
 * See `validateFilter` for `takesFields`.
 */
export function toFilter(message: FilterMessage | undefined, path: string, takesFields = false): Filter | null {
  if (message === undefined) return null;
  const filter = filterOf(message, path);
  if (filter === null && message.kind?.$case === 'search') {
    const rule = `${KINDS}, or a search of exactly one stream_prefix and one query`;
    throw invalidArgument(`${path}.search`, 'is possible only in reads and subscriptions', rule);
  }
  if (filter === null) throw invalidArgument(path, 'has no field set', `${KINDS}; in reads also search`);
  validateFilter(filter, path, takesFields);
  return filter;
}

/** The consistency; linearizable when the field is not set. Throws INVALID_ARGUMENT. */
export function toConsistency(message: ConsistencyMessage | undefined): ReadConsistency {
  if (message === undefined) return linearizable;
  switch (message.kind?.$case) {
    case 'linearizable':
      return linearizable;
    case 'atLeastPosition':
      return { kind: 'at-least', position: message.kind.atLeastPosition };
    case 'local':
      return { kind: 'local' };
    case undefined:
      throw invalidArgument('consistency', 'has no field set', 'linearizable, at_least_position or local');
  }
}

/**
 * Converts a google.protobuf.Timestamp, which covers the years 1 to 9999, to microseconds since
 * 1970. Earlier times become 0.
 */
export function toMicros(seconds: number, nanos: number, path = 'from_time'): number {
  if (nanos < 0 || nanos > 999_999_999) {
    throw invalidArgument(`${path}.nanos`, `is ${nanos}`, '0 to 999,999,999');
  }
  if (seconds < -62_135_596_800 || seconds > 253_402_300_799) {
    throw invalidArgument(`${path}.seconds`, `is ${seconds}`, 'years 1 to 9999');
  }
  const micros = seconds * 1_000_000 + Math.floor(nanos / 1000);
  if (!Number.isSafeInteger(micros)) {
    throw invalidArgument(path, 'is out of range', 'times until the year 2255');
  }
  return Math.max(0, micros);
}
