/**
 * The stored state of a schedule. It is the newest event of a stream, and fences every change of
 * the schedule's other streams.
 */
import * as z from 'zod';
import type { StreamAppend } from '../../../domain/append.ts';
import { groupNotFound } from '../../../domain/errors.ts';
import type { Filter } from '../../../domain/query/filter.ts';
import { decodeObject } from '../../../lib/text/raw-members.ts';
import { lastEvent } from '../../../pipeline/read/stream-reads.ts';
import { FencedCheckpoint } from '../../fenced-checkpoint.ts';
import type { CheckpointParts } from '../../fenced-checkpoint.ts';
import { jsonEvent, keepNewest } from '../../job-events.ts';
import type { MissedCounts } from '../dispatch/checkpoint.ts';
import { deletion } from '../state/records.ts';
import { scheduleStream } from './link-stream.ts';

const count = z.int().nonnegative();
const LINK_COUNTS = z.object({ written: count, taken: count, kept: count });
const RUN = LINK_COUNTS.extend({
  last: z.object({ span: count, position: count }),
  /** The slot of the run into which this one is being merged. */
  into: count.nullable(),
});
/** Up to the place `filed`, an event counts if `filter` missed it, and it is due from `dueFrom`. */
const GAIN = z.object({ filed: z.int(), filter: z.custom<Filter>(), dueFrom: z.number() });
const STATE = z.object({
  /** The events of the source up to this place have their links. -1: none has. */
  filed: z.int(),
  /** The links that have fallen due. The number of a link is its place for the dispatcher. */
  due: LINK_COUNTS,
  runs: z.array(RUN),
  /** The source is being filed again, because its filter has gained types. */
  gains: z.array(GAIN),
  missed: z.object({ end: count, certain: count, possible: count, unnamed: count }),
});
const TYPE = '$schedule';

export type RunState = z.output<typeof RUN>;
export type ScheduleState = z.output<typeof STATE>;

/** Returns the appends that create the schedule of a consumer group which begins after a place. */
export function newSchedule(group: string, after: number | null, missed: MissedCounts): StreamAppend[] {
  const streamId = scheduleStream(group, 'state');
  const state: ScheduleState = {
    filed: after ?? -1,
    due: { written: 0, taken: 0, kept: 0 },
    runs: [],
    gains: [],
    missed,
  };
  return [{ streamId, events: [jsonEvent(TYPE, state)], expectedVersion: { kind: 'no-stream' } }, keepNewest(streamId)];
}

/** The state of a schedule, with the right to write the next one. */
export class StoredSchedule {
  /** Its owner changes it in place, and then calls {@link write}. */
  readonly state: ScheduleState;
  readonly #group: string;
  readonly #fenced: FencedCheckpoint;

  private constructor(group: string, state: ScheduleState, fenced: FencedCheckpoint) {
    this.#group = group;
    this.state = state;
    this.#fenced = fenced;
  }

  /** Rejects with GROUP_NOT_FOUND if the consumer group was deleted. */
  static async open(parts: CheckpointParts, group: string, signal: AbortSignal): Promise<StoredSchedule> {
    const streamId = scheduleStream(group, 'state');
    const last = await lastEvent(parts.pipeline, streamId, signal);
    if (last === null) throw groupNotFound(group);
    const fenced = new FencedCheckpoint(parts, streamId, last.revision);
    return new StoredSchedule(group, STATE.parse(decodeObject(last.data)), fenced);
  }

  /** Writes the state together with `others`. See {@link FencedCheckpoint.write}. */
  write(others: readonly StreamAppend[], signal: AbortSignal): Promise<void> {
    return this.#fenced.write(jsonEvent(TYPE, this.state), others, signal);
  }

  /** Returns the append that drops all links, so that the events after a place are filed anew. */
  restartAfter(after: number | null): StreamAppend {
    const { due, runs, missed } = this.state;
    const state: ScheduleState = {
      filed: after ?? -1,
      due: { ...due, taken: due.written },
      runs: runs.map((run) => ({ ...run, taken: run.written, into: null })),
      gains: [],
      missed,
    };
    return this.#fenced.part(jsonEvent(TYPE, state));
  }

  /** Returns the append that keeps all links, and files what `filter` has missed after a place. */
  refileAfter(after: number | null, filter: Filter, dueFrom: number): StreamAppend {
    const { filed, gains } = this.state;
    const state: ScheduleState = { ...this.state, filed: after ?? -1, gains: [...gains, { filed, filter, dueFrom }] };
    return this.#fenced.part(jsonEvent(TYPE, state));
  }

  /** Returns the appends that delete all streams of the schedule. */
  deletions(): StreamAppend[] {
    const { due, runs } = this.state;
    const parts = ['state' as const, ...(due.written > 0 ? ['due' as const] : []), ...runs.keys()];
    return parts.map((part) => deletion(scheduleStream(this.#group, part)));
  }
}
