/**
 * Options of the append pipeline, with their defaults.
 */
import { systemClock, yieldToEventLoop } from '../../lib/clock.ts';
import { limits } from '../../domain/limits.ts';
import { assert } from '../../lib/assert.ts';
import { WorkSlices } from '../../lib/flow/work-slices.ts';
import { MiB } from '../../lib/sizes.ts';
import type { ServerClock } from '../../lib/checked-clock.ts';
import { silentLogger } from '../../runtime/telemetry/logger.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { SILENT_PIPELINE } from '../../runtime/telemetry/pipeline-observer.ts';
import type { PipelineObserver } from '../../runtime/telemetry/pipeline-observer.ts';
import type { AdmissionLimits } from './admission.ts';
import type { ConditionLimits } from './conditions/condition-checks.ts';
import type { GroupLimits } from './group-appends.ts';

export interface AppendOptions {
  readonly admission: AdmissionLimits;
  readonly group: GroupLimits;
  readonly conditions: ConditionLimits;
  /**
   * The maximum number of groups that are decided but not answered. With two, the next group is
   * ready while the current one is synced.
   */
  readonly groupsInFlightMax: number;
  /** While commits are slow, as with distant members, this many more groups may be in flight. */
  readonly extraGroupsMax: number;
  /**
   * The next group waits while the groups that are decided but not applied exceed this size, in
   * bytes.
   */
  readonly unappliedBytesMax: number;
  /**
   * Called after each large append. The next one waits until it resolves, which must be soon. It
   * must not reject. Null: there is no wait.
   */
  readonly afterLarge: (() => Promise<void>) | null;
  /** How many times an append's group may lose the race for a commit before the append fails. */
  readonly racesMax: number;
  readonly clock: ServerClock;
  readonly observer: PipelineObserver;
  readonly logger: Logger;
  /**
   * How far the clock may jump ahead of the event time and still be followed at once, in
   * milliseconds.
   */
  readonly clockStepMillisMax: number;
  /** Whether the rules of `import/await-import.ts` apply. */
  readonly awaitsImport: boolean;
  /**
   * Resolves one turn of the event loop later. When the queue was empty, this lets requests that
   * arrive together join one group.
   */
  readonly nextTurn: () => Promise<void>;
  /** Time slices in which long work shares the event loop. */
  readonly slices: WorkSlices;
}

export const DEFAULT_APPEND_OPTIONS: AppendOptions = {
  admission: { appendsMax: 16_384, bytesMax: 256 * MiB, waitMillisMax: 10_000 },
  group: { appendsMax: 512, eventsMax: 5_000, bytesMax: 8 * MiB },
  conditions: { searchesMax: 64, appendsMax: 4096, bytesMax: 64 * MiB, waitMillisMax: 10_000 },
  groupsInFlightMax: 2,
  extraGroupsMax: 0,
  unappliedBytesMax: 64 * MiB,
  afterLarge: null,
  racesMax: 16,
  clock: systemClock,
  observer: SILENT_PIPELINE,
  logger: silentLogger,
  clockStepMillisMax: 30 * 24 * 60 * 60 * 1000,
  awaitsImport: false,
  nextTurn: yieldToEventLoop,
  slices: new WorkSlices(systemClock),
};

assert(DEFAULT_APPEND_OPTIONS.admission.bytesMax >= limits.appendBytes, 'the queue must have room for any append');
