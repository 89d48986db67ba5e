/**
 * Verifies an event state offline: every record, every entry that points to a record, and that
 * there are no other entries. Changes nothing and needs bounded memory for a state of any size.
 */
import { readIdsKeptFrom } from '../state/forgotten-records.ts';
import { readHeads } from '../state/state-view.ts';
import { readManifest } from '../indexes/index-store.ts';
import type { IndexReader } from '../indexes/index-store.ts';
import { localIndexStore } from '../indexes/local-index-store.ts';
import { readMeta } from '../state/state-meta.ts';
import { Retentions } from '../state/retentions.ts';
import type { StateView } from '../state/state-view.ts';
import type { KeyValue } from '../key-value/key-value.ts';
import { kindRange, metaKeys } from '../state/keys.ts';
import { checkEntries, eachChunk } from './check-entries.ts';
import type { EntriesCheck } from './check-entries.ts';
import { EventIdCheck } from './check-event-ids.ts';
import { checkIndexes } from './check-indexes.ts';
import { RecordCheck } from './check-records.ts';
import { countingEntries, passProgress } from './pass-progress.ts';
import { ProblemList } from './problem-list.ts';
import type { StateProblem } from './problem-list.ts';
import { decodePosition } from '../state/values.ts';

export interface StateReport {
  readonly events: number;
  /** How many of the events are removed for good. */
  readonly removedEvents: number;
  readonly records: number;
  readonly streams: number;
  readonly appliedIndex: number;
  readonly appliedTerm: number;
  /** The first problems. */
  readonly problems: readonly StateProblem[];
  /** Number of all problems. Zero if the state is sound. */
  readonly problemCount: number;
}

export interface CheckStateOptions {
  /** Called from time to time with the finished share of all passes, scaled to the events. */
  readonly onProgress?: (checked: number, total: number) => void;
  /** How many problems to keep. Default 100. */
  readonly keepProblems?: number;
  /** Replaces the second pass, for an engine that cannot list all its keys. */
  readonly entries?: EntriesCheck;
  /** Reads the indexes, for an engine that keeps them apart from the other keys. */
  readonly indexes?: IndexReader;
}

const PAGES_AT_ONCE = 64;

/**
 * Checks the state in `keyValue`, which must not change meanwhile. An empty store is a sound, empty
 * state. Reports damage; throws STORAGE_FORMAT_TOO_NEW and STORAGE_IO.
 */
export async function checkState(keyValue: KeyValue, options: CheckStateOptions = {}): Promise<StateReport> {
  const problems = new ProblemList(options.keepProblems ?? 100);
  const meta = await problems.guard(() => readMeta(keyValue, 'the event state'));
  const applied = meta?.applied;
  const { nextPosition: total, index, term } = applied ?? { nextPosition: 0, index: 0, term: 0 };
  const retentions = await problems.guard(() => Retentions.open(keyValue));
  // If not, a snapshot was arriving, and the events that explain its gaps are still to come.
  const isConsistent = !meta || meta.applied.index >= meta.consistentFrom;
  const view: StateView = {
    keyValue,
    end: total,
    tagKeys: { haveText: true },
    visible: (appends) => Promise.resolve(appends),
    gapsBelow: async (streamIds) =>
      isConsistent ? ((await retentions?.gapsBelow(streamIds)) ?? []) : streamIds.map(() => Infinity),
    idsKeptFrom: async (streamId) => {
      if (!isConsistent) return { revision: Infinity, createdAt: Infinity };
      if (!retentions || !meta) return null;
      return readIdsKeptFrom(
        retentions,
        streamId,
        meta.applied.lastCreatedAt,
        async () => (await readHeads(keyValue, [streamId]))[0],
      );
    },
  };
  const eventIds = meta && new EventIdCheck(view, problems, meta.eventIds.shape, meta.eventIds.progress);
  const erased = meta && (await problems.guard(() => keyValue.getMany([metaKeys.erased])))?.[0];
  const erasedThrough = erased ? await problems.guard(() => Promise.resolve().then(() => decodePosition(erased))) : 0;
  const records = new RecordCheck(view, problems, eventIds ?? null, erasedThrough ?? 0);
  const { entries = checkEntries, indexes = localIndexStore(keyValue) } = options;
  const manifest = await problems.guard(() => readManifest(indexes));
  const progress = passProgress(total, manifest, options.onProgress);
  const complete = await eachChunk(keyValue, problems, kindRange('page'), PAGES_AT_ONCE, false, async (pages) => {
    await records.pages(pages);
    progress('records', records.counts.events / total);
  });
  await records.finish();
  await eventIds?.finish((fraction) => progress('eventIds', fraction));
  const { counts } = records;
  if (complete) checkApplied(applied, counts, problems);
  // The indexes can be verified only against undamaged events.
  if (problems.count === 0)
    await problems.guard(() => checkIndexes(view, indexes, problems, counts.erasures > 0, progress));
  const expected = { ...counts, buckets: eventIds?.buckets ?? 0, isConsistent };
  const streams = await entries(countingEntries(view, expected, progress), problems, expected);
  options.onProgress?.(total, total);
  return {
    events: counts.events,
    records: counts.records,
    removedEvents: counts.removedEvents,
    streams,
    appliedIndex: index,
    appliedTerm: term,
    problems: problems.kept,
    problemCount: problems.count,
  };
}

/** Compares where the state says that it ends with where its records end. */
function checkApplied(
  applied: { readonly nextPosition: number; readonly lastCreatedAt: number } | undefined,
  counts: RecordCheck['counts'],
  problems: ProblemList,
): void {
  const total = applied?.nextPosition ?? 0;
  if (counts.end !== total) {
    problems.add('meta', `the applied state ends at position ${total}, the records end at ${counts.end}`);
  }
  if (applied && counts.lastCreatedAt !== applied.lastCreatedAt) {
    problems.add(
      'meta',
      `the applied state has ${applied.lastCreatedAt} as the time of the last append, the records have ${counts.lastCreatedAt}`,
    );
  }
}
