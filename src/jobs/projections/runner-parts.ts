/**
 * The dependencies of a projection's runner.
 */
import type { StoreError } from '../../domain/errors.ts';
import type { Clock } from '../../lib/clock.ts';
import type { CallerPipeline } from '../../pipeline/event-pipeline.ts';
import type { AccessControl } from '../../security/access-control.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import type { Sweeps } from './erasing/sweeps.ts';
import type { FeedParts } from './feed.ts';
import type { WriteParts } from './progress.ts';
import type { Sandbox } from './sandbox/sandbox.ts';
import type { StateCache } from './states.ts';
import type { Turns } from './turns.ts';

/** What the runners of one instance share. */
export interface RunnerParts extends WriteParts, FeedParts {
  readonly pipeline: CallerPipeline;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly access: Pick<AccessControl, 'actingFor'>;
  readonly sandbox: Sandbox;
  readonly cache: StateCache;
  readonly sweeps: Sweeps;
  readonly turns: Turns;
  /** Returns why the disks have no room for new events, or null. */
  readonly refuseEvents: () => StoreError | null;
  /** Returns why a reset or deletion must wait for its earlier erasures, or null. */
  readonly refuseClearing: () => StoreError | null;
  /** Returns the next revision of `$erasures`. */
  readonly erasuresEnd: () => number;
}
