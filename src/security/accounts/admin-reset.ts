/**
 * Resets an administrator for somebody who has the data directory, but no credentials. A command
 * leaves a request there, and the leader appends it like any change of a user, because a member
 * must not change its copy of the log on its own.
 *
 * Invariant: a request does not undo a later change of the password. A follower discards it, and a
 * leader compares their times, because its member may have been stopped for long.
 */
import { constants, lstat, open, rm } from 'node:fs/promises';
import * as z from 'zod';
import { isStoreError } from '../../domain/errors.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import { delay } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import { withDeadline } from '../../lib/flow/deadline.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import { decodeChecked } from '../../lib/text/checked-json.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { isBug } from '../../runtime/telemetry/keep-trying.ts';
import type { AccessControl } from '../access-control.ts';
import { decodeChange } from '../access-events.ts';
import type { StoredUser } from '../access-events.ts';

/**
 * The request in a data directory: the JSON of a user, with the hash of the new password,
 * `requestedAt` in microseconds since the epoch, and a checksum.
 */
export const RESET_FILE = 'reset-admin.json';
const REQUEST = z.object({ name: z.unknown(), roles: z.unknown(), password: z.unknown(), requestedAt: z.number() });
/** How often a server looks for a request. */
export const LOOK_MILLIS = 1_000;
const APPEND_MILLIS = 10_000;
/** Up to this age, a request counts as newer than a password whose time is in the future. */
const RECENT_MICROS = 60_000_000;

/** What the reset needs. */
export interface ResetParts {
  readonly access: Pick<AccessControl, 'accounts' | 'audit' | 'stopped'>;
  /** Tells who leads. The result is `none` if no leader is known at the moment. */
  readonly leader: () => 'self' | 'other' | 'none';
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Carries out the requests in the directory until the access control stops. Rejects on a bug. */
export async function followResets(directory: string, parts: ResetParts): Promise<void> {
  const { access, clock, logger } = parts;
  const file = `${directory}/${RESET_FILE}`;
  let problem: string | null = null;
  while (!access.stopped.aborted) {
    try {
      await take(file, parts);
      problem = null;
    } catch (error) {
      // A request that failed is gone, so this does not promise a retry as `keepTrying` does.
      if (isBug(error)) throw error;
      const { message: reason } = error as Error;
      const isStopping = isStoreError(error) && error === access.stopped.reason;
      if (reason !== problem && !isStopping) logger.warn('cannot reset the administrator', { file, reason });
      problem = reason;
    }
    await delay(clock, LOOK_MILLIS, access.stopped).catch(() => undefined);
  }
}

async function take(file: string, { access, leader, clock, logger }: ResetParts): Promise<void> {
  if ((await lstat(file).catch(() => null)) === null) return;
  const leads = leader();
  if (leads === 'none') return;
  if (leads === 'other') {
    await rm(file);
    logger.warn('discarded the reset of the administrator, because this member does not lead; run it on the leader');
    return;
  }
  const { user, requestedAt } = requestIn(await readOwn(file));
  // The file is removed first. Otherwise a file that cannot be removed would set the password again
  // and again.
  await rm(file);
  const late = (): Error => new Error(`no result within ${describeDuration(APPEND_MILLIS)}; run the command again`);
  const call = { caller: null, address: '', forwarded: false, client: null };
  let outcome = 'ok';
  try {
    await withDeadline(clock, APPEND_MILLIS, access.stopped, late, (signal) =>
      access.accounts.resetAdmin(
        user,
        (setAt) => {
          refuseOutdated(requestedAt, setAt, clock.nowMicros());
        },
        signal,
      ),
    );
  } catch (error) {
    outcome = isStoreError(error) ? error.code : 'OUTCOME_UNKNOWN';
    throw error;
  } finally {
    access.audit.called({ ...call, method: 'users reset-admin', target: user.name, outcome });
  }
  logger.warn(
    'reset the password of an administrator, as requested by "graveyar users reset-admin" through a file in the data directory',
    { user: user.name },
  );
}

function refuseOutdated(requestedAt: number, passwordSetAt: number, now: number): void {
  // Event times never go back. A clock that was once ahead must not prevent every reset.
  if (passwordSetAt <= requestedAt || (passwordSetAt > now && now - requestedAt <= RECENT_MICROS)) return;
  throw invalidArgument(RESET_FILE, 'is older than the password of the user, and was discarded', 'a new request');
}

/**
 * Others may be able to write to the directory: a server over a CQL database does not create it. So
 * this checks the owner of the opened file, because the target of a link can change.
 */
async function readOwn(file: string): Promise<Uint8Array> {
  const handle = await open(file, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    const { uid } = await handle.stat();
    if (uid === 0 || uid === process.geteuid?.()) return await handle.readFile();
    throw new Error('the file belongs neither to root nor to the user of the server');
  } finally {
    await handle.close();
  }
}

function requestIn(data: Uint8Array): { readonly user: StoredUser; readonly requestedAt: number } {
  const requestedAt = decodeChecked(new TextDecoder().decode(data), REQUEST)?.requestedAt;
  const change = decodeChange({ type: '$user', data });
  if (change?.kind === 'user' && change.value.password !== null && requestedAt !== undefined)
    return { user: change.value, requestedAt };
  throw new Error('the file is damaged; run graveyar users reset-admin again');
}
