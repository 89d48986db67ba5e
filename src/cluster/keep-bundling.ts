/**
 * Decides how much space the bundles of a member may take, and keeps their idle pass at work. No
 * answer needs them, so no failure here ends the member.
 */
import { BUNDLE_LEVEL } from '../domain/feature-level.ts';
import type { Clock } from '../lib/clock.ts';
import { MiB } from '../lib/sizes.ts';
import { bundleWhileIdle } from '../storage/state/bundles/idle-pass.ts';
import type { EventState } from '../storage/state/event-state.ts';
import { ALL_KEYS } from '../storage/state/keys.ts';
import { keepRepeating, keepTrying } from '../runtime/telemetry/keep-trying.ts';
import type { Logger } from '../runtime/telemetry/logger.ts';
import type { MemberDisk } from './disk/member-disk.ts';
import { refusalAtLevel } from './membership/feature-support.ts';
import type { FeatureSupportParts } from './membership/feature-support.ts';

export interface KeepBundlingParts extends FeatureSupportParts {
  readonly state: EventState;
  readonly disk: MemberDisk;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The state is at least this many times as large as the bundles. */
const STATE_FACTOR = 3;
/** They leave this many reserves free. That is more than indexes need to be built. */
const RESERVES = 3;
/** They also give way if the reserve is turned off. */
const FREE_BYTES_MIN = 256 * MiB;
const SIZE_MILLIS = 1_000;
const RETRY_MILLIS = 60_000;

/** Resolves when the signal is aborted. */
export async function keepBundling(parts: KeepBundlingParts, signal: AbortSignal): Promise<void> {
  const { state, disk, driver, clock, logger } = parts;
  const { bundles, reclaimable } = state;
  if (bundles === null || bundles.capacity === 0) return;
  /** Until the first measurement, the bundles of the last run stay. */
  let stateBytes = bundles.bytes * STATE_FACTOR;
  let room = Infinity;
  const limit = (): void => {
    // While a member runs the last release, the upgrade can still be taken back.
    const isAllowed = driver.configuration.members.length > 0 && refusalAtLevel(parts, BUNDLE_LEVEL) === null;
    if (!signal.aborted && (isAllowed || bundles.bytes > 0)) bundles.limitTo(Math.min(room, stateBytes / STATE_FACTOR));
  };
  const measured = (): void => {
    const { freeBytes = Infinity, reserveBytes = 0 } = disk.report ?? {};
    room = bundles.bytes + freeBytes - Math.max(FREE_BYTES_MIN, RESERVES * reserveBytes);
    limit();
  };
  measured();
  disk.onMeasured(measured);
  const task = { task: 'bundle streams', clock, logger, signal };
  await Promise.all([
    keepRepeating({ ...task, pauseMillis: SIZE_MILLIS }, async () => {
      stateBytes = await reclaimable.keyValue.approximateSize(ALL_KEYS);
      limit();
    }),
    keepTrying({ ...task, pauseMillis: RETRY_MILLIS }, () => bundleWhileIdle(reclaimable, bundles, clock, signal)),
  ]);
}
