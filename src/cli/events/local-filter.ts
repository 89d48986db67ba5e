/**
 * Tests events without a server: those of an archive, or of a read of one stream.
 *
 * Invariant: the filter passes through the code of the SDK and of the server, so it means the same.
 */
import { readFilterMessage } from '../../client/read/read-requests.ts';
import type { ReadFilter } from '../../client/read/read-requests.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import { compileFilter, matchesFilter } from '../../domain/query/compiled-filter.ts';
import type { SearchFindings } from '../../domain/query/search-findings.ts';
import { toReadFilter } from '../../grpc/native/search-request.ts';
import { testsOf } from '../../pipeline/search/event-tests.ts';
import { FieldWatch } from '../../pipeline/search/field-watch.ts';
import { ERASED } from '../../lib/protobuf/event-fields.ts';
import { encodeRecordedEvent } from '../../storage/record/write-event.ts';

/** Returns whether an event matches. */
export interface LocalFilter {
  (event: RecordedEvent): boolean;
  /** Only a search has this. After the last event, it says why events may have been missed. */
  readonly findings?: () => SearchFindings | undefined;
}

/** Returns the test. A null filter matches all events. Throws INVALID_ARGUMENT. */
export function localFilter(given: ReadFilter | null): LocalFilter {
  const filter = toReadFilter(readFilterMessage(given), 'filter');
  if (filter?.kind !== 'search') {
    const compiled = filter === null ? null : compileFilter(filter);
    return (event) => compiled === null || matchesFilter(compiled, event);
  }
  const watch = new FieldWatch(filter);
  const tests = testsOf(filter, null, watch);
  const passes = (event: RecordedEvent): boolean => {
    const erased = Uint8Array.of(ERASED, event.erased === true ? 1 : 0);
    const wire = Buffer.concat([encodeRecordedEvent(event), erased]);
    return tests.every(({ matches }) => matches(wire, 0, wire.length) === true);
  };
  return Object.assign(passes, { findings: () => watch.take() });
}
