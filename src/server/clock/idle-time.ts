/**
 * Notes the time while a store gets no events, so that the next start can tell a long idle period
 * from a clock that has jumped. Every member does so, because any of them may lead after a restart.
 *
 * Invariants: only a time that events would get is noted, so restarts do not make a wrong clock
 * trusted. A note that is lost or unusable only brings back the wait of `event-clock.ts`.
 */
import { crc32 } from 'node:zlib';
import type { Settings } from '../../runtime/config/settings.ts';
import type { Clock } from '../../lib/clock.ts';
import { errorMessage } from '../../lib/error-message.ts';
import type { EventClock } from '../../pipeline/append/event-clock.ts';
import type { ReplicatedNode } from '../../storage/ports/replicated-node.ts';
import { textFile } from '../../storage/files/directory/text-file.ts';
import { nodeFileSystem } from '../../storage/files/node-file-system.ts';
import { keepRepeating } from '../../runtime/telemetry/keep-trying.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { watchClock } from './clock-watch.ts';

const FILE = 'clock';
const PAUSE_MILLIS_MAX = 10 * 60_000;

export interface IdleTimeParts {
  readonly node: Pick<ReplicatedNode, 'admin' | 'clockNote' | 'writable'>;
  readonly eventClock: Pick<EventClock, 'trusted' | 'recall'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Loads the saved time, keeps it current, and watches the clock. Await this before anything
 * appends. Resolves with a function that stops the work, and waits for the write in progress.
 */
export async function keepIdleTime(
  { dataDirectory, maxClockStep }: Pick<Settings, 'dataDirectory' | 'maxClockStep'>,
  { node, eventClock, clock, logger }: IdleTimeParts,
): Promise<() => Promise<void>> {
  const note = node.clockNote ?? textFile(nodeFileSystem, dataDirectory, FILE);
  try {
    const text = await note.read();
    if (text !== null) eventClock.recall(decodeTime(text));
  } catch (error) {
    logger.warn('cannot read the time at which the store last ran', { reason: errorMessage(error) });
  }
  const stopped = new AbortController();
  void watchClock(node.admin, { clock, logger, signal: stopped.signal });
  // The time is saved often, so that most of the allowed clock step remains for the downtime.
  const pauseMillis = Math.min(PAUSE_MILLIS_MAX, maxClockStep / 8);
  const task = {
    task: 'note the time of an idle store',
    clock,
    logger,
    signal: stopped.signal,
    pauseMillis,
  };
  const running = keepRepeating(task, async () => {
    const last = node.admin.status().newestEventAt;
    const isReadOnly = node.writable !== undefined;
    if (last === null || isReadOnly) return;
    const now = eventClock.trusted(last);
    if (now !== null && now - last > pauseMillis * 1000) await note.write(encodeTime(String(now)));
  });
  return () => {
    stopped.abort();
    return running;
  };
}

/**
 * Earlier releases allow only white space beside the digits. So a second line has the 32 bits of
 * the checksum, with a space for 0 and a tab for 1.
 */
function encodeTime(digits: string): string {
  const bits = crc32(digits).toString(2).padStart(32, '0');
  return `${digits}\n${bits.replaceAll('0', ' ').replaceAll('1', '\t')}`;
}

function decodeTime(text: string): number {
  const digits = text.trim();
  if (!/^\d{1,16}$/.test(digits)) throw new Error('the saved time is not a number of microseconds');
  const hasChecksum = /\n./.test(text);
  if (hasChecksum && text !== encodeTime(digits)) throw new Error('its checksum is wrong');
  return Number(digits);
}
