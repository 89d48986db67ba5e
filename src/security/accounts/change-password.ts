/**
 * Lets users change their own password. The user must know the current password, because a token
 * alone must not be enough to take over its user.
 */
import { permissionDenied, unauthenticated } from '../../domain/errors.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import type { AccessControl } from '../access-control.ts';
import type { StoredUser } from '../access-events.ts';
import type { Caller } from '../caller.ts';

/** A request to change a password. */
export interface PasswordChange {
  /** An empty name means the caller. Changing another user's password needs the action `users`. */
  readonly name: string;
  readonly current: string;
  readonly next: string;
}

/** `caller` is null if authentication is off. A wrong password rejects with UNAUTHENTICATED. */
export async function changePassword(
  access: AccessControl,
  change: PasswordChange,
  caller: Caller | null,
  signal: AbortSignal,
): Promise<void> {
  const by = caller?.user ?? null;
  const name = change.name === '' ? by : change.name;
  if (name === null) throw invalidArgument('name', 'must be set, because the server requires no authentication');
  if (caller !== null && name !== by && !access.may(caller, 'users')) {
    throw permissionDenied(caller.user, 'users', 'the cluster');
  }
  const directory = await access.accounts.current(signal);
  if (name === by && (directory.user(name)?.password ?? null) === null) {
    throw invalidArgument('name', `user "${name}" has no password in this store`);
  }
  // The password is checked like a login, which slows down guessing. Failures are counted for each
  // caller, because a forwarded call has the address of a member.
  const authorization = `Basic ${Buffer.from(`${name}:${change.current}`).toString('base64')}`;
  const login = { authorization, address: `caller ${by ?? ''}`, certificateNames: () => [] };
  const { proof } = await access.authenticate(login);
  const check = (known: StoredUser | null): void => {
    if (known?.password?.salt !== proof) throw unauthenticated('the password was changed meanwhile');
  };
  await access.accounts.setUser({ name, password: change.next, roles: undefined, check }, by, signal);
}
