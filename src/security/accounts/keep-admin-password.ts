/**
 * Keeps the first administrator in line with a password that is managed outside the store, such as
 * in a Kubernetes Secret. The leader sets it like any change of a user, so it also replaces the
 * password in restored or kept data.
 *
 * Invariant: nothing is appended while the user has the password and the role, because a new hash
 * ends the user's running calls.
 */
import type { Clock } from '../../lib/clock.ts';
import { withDeadline } from '../../lib/flow/deadline.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { keepRepeating } from '../../runtime/telemetry/keep-trying.ts';
import type { AccessControl } from '../access-control.ts';
import type { StoredUser } from '../access-events.ts';
import type { PasswordHasher } from '../authentication/password-hasher.ts';
import type { AccessDirectory } from '../directory.ts';
import { ADMINISTRATOR } from '../../domain/access/role.ts';
import { checkUserChange } from './accounts.ts';
import { LOOK_MILLIS } from './admin-reset.ts';
import { FIRST_ADMINISTRATOR as NAME } from './first-administrator.ts';

const APPEND_MILLIS = 10_000;

export interface KeeperParts {
  readonly access: Pick<AccessControl, 'accounts' | 'audit' | 'stopped'>;
  readonly hasher: PasswordHasher;
  /** The password that must work now. */
  readonly read: () => Promise<string>;
  readonly leads: () => boolean;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** A password, and the user who was found to have it. */
interface Verified {
  readonly password: string;
  readonly user: StoredUser | null;
  readonly directory: AccessDirectory;
}

/** Runs until the access control stops. Rejects only on a bug. */
export function keepAdminPassword(parts: KeeperParts): Promise<void> {
  const { access, leads, clock, logger } = parts;
  const late = (): Error => new Error(`no result within ${describeDuration(APPEND_MILLIS)}`);
  let verified: Verified | null = null;
  const task = 'set the password of the administrator from its file';
  const keep = (signal: AbortSignal): Promise<Verified | null> => restore(parts, verified, signal);
  return keepRepeating({ task, clock, logger, signal: access.stopped, pauseMillis: LOOK_MILLIS }, async () => {
    if (leads()) verified = await withDeadline(clock, APPEND_MILLIS, access.stopped, late, keep);
  });
}

/** Resolves with null if the user has changed. The next check then verifies the password. */
async function restore(parts: KeeperParts, known: Verified | null, signal: AbortSignal): Promise<Verified | null> {
  const { access, hasher, logger } = parts;
  const password = await parts.read();
  if (known?.password === password && known.directory.user(NAME) === known.user) return known;
  checkUserChange({ name: NAME, password, roles: undefined }, access.accounts.minPasswordLength);
  const directory = await access.accounts.current(signal);
  const user = directory.user(NAME);
  const isRight = user !== null && (await hasher.verify(password, user.password));
  if (isRight && user.roles.includes(ADMINISTRATOR)) return { password, user, directory };
  const hash = isRight ? user.password : await hasher.hash(password);
  const changed = new Error('the user was changed meanwhile');
  const check = (): void => {
    if (directory.user(NAME) !== user) throw changed;
  };
  try {
    await access.accounts.resetAdmin({ ...user, name: NAME, password: hash }, check, signal);
  } catch (error) {
    if (error === changed) return null;
    throw error;
  }
  const call = { caller: null, address: '', forwarded: false, client: null };
  access.audit.called({ ...call, method: '--admin-password-file', target: NAME, outcome: 'ok' });
  logger.info('gave the administrator the password from the password file, and the role admin', { user: NAME });
  return null;
}
