/**
 * Counts events, and lists their types. Both are reads, so they resume after a member fails.
 */
import { EventStoreService } from '../../wire/gen/graveyar/v1/event_store.ts';
import { checkKeys } from '../arguments.ts';
import type { RpcCaller } from '../connection/caller.ts';
import { EventStream } from './event-stream.ts';
import { allRead } from './read-requests.ts';
import type { ReadAllOptions } from './read-requests.ts';
import type { RecordedEvent } from './recorded-event.ts';
import type { SearchProgress } from './search.ts';

const OPTIONS = [
  'filter',
  'includeSystem',
  'consistency',
  'onProgress',
  'onWarning',
  'signal',
  'deadlineMillis',
  'silenceMillis',
] as const;

/** The options of a count, or of a list of event types. */
export type SummaryOptions = Pick<ReadAllOptions, (typeof OPTIONS)[number]>;

type Warn = SummaryOptions['onWarning'];

/** Resolves with the number of matching events. */
export async function countEvents(caller: RpcCaller, options: SummaryOptions, warn: Warn): Promise<number> {
  checkKeys(options, OPTIONS, 'options');
  let count = 0;
  const onProgress = (progress: SearchProgress): unknown => {
    count += progress.count ?? 0;
    return options.onProgress?.({ ...progress, count });
  };
  await open(caller, EventStoreService.countEvents.path, { ...options, onProgress }, warn).toArray();
  return count;
}

/** Yields the newest matching event of each type, newest first. */
export async function* listEventTypes(
  caller: RpcCaller,
  options: SummaryOptions,
  warn: Warn,
): AsyncGenerator<RecordedEvent> {
  checkKeys(options, OPTIONS, 'options');
  // The server repeats types when a read resumes, and when there are very many.
  const seen = new Set<string>();
  for await (const event of open(caller, EventStoreService.listEventTypes.path, options, warn)) {
    if (seen.has(event.type)) continue;
    seen.add(event.type);
    yield event;
  }
}

/** Backwards, a read that resumes does not meet the events that were appended meanwhile. */
function open(caller: RpcCaller, path: string, options: SummaryOptions, warn: Warn): EventStream {
  const read = allRead({ ...options, direction: 'backwards' }, warn);
  return new EventStream(caller, { ...read, path, tag: () => null }, options);
}
