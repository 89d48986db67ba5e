/**
 * The Users service, over our accounts. What clients call the groups of a user are its roles. This
 * API cannot define a group, and ACLs may name any, so a group need not exist as a role.
 */
import { status as Code } from '@grpc/grpc-js';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import type { ServedCall } from '../calls/identified-call.ts';
import { StreamingCall } from '../calls/streaming-call.ts';
import { unary } from '../calls/unary-call.ts';
import type { CallFactory } from '../calls/unary-call.ts';
import type { AccessControl } from '../../security/access-control.ts';
import type { StoredUser } from '../../security/access-events.ts';
import type { Accounts, UserChange } from '../../security/accounts/accounts.ts';
import { changePassword } from '../../security/accounts/change-password.ts';
import { ADMINISTRATOR } from '../../domain/access/role.ts';
import { clip } from '../../wire/error-details.ts';
import { AccountRequest, AccountResponse, PasswordChangeRequest } from '../../wire/gen/bigint/kurrent/v1/users.ts';
import type { AccountRequest_Account as Account, UsersService } from '../../wire/gen/bigint/kurrent/v1/users.ts';
import { CompatibleError } from '../../wire/kurrent/compatible-error.ts';
import { decodeRequest } from '../../wire/request-reader.ts';

/** The built-in groups, with the roles that mean the same. */
const ROLES = new Map([
  ['$admins', ADMINISTRATOR],
  ['$ops', 'operator'],
]);
const GROUPS = new Map([...ROLES].map(([group, role]) => [role, group]));

const encode = (): Uint8Array => new Uint8Array(0);
const target = ({ name }: { readonly name: string }): string => clip(name);
const rolesOf = (groups: readonly string[]): string[] => groups.map((group) => ROLES.get(group) ?? group);
const userOf = ({ admitted }: ServedCall): string | null => admitted?.caller?.user ?? null;

export function userMethods(access: AccessControl): Record<keyof typeof UsersService, CallFactory> {
  const { accounts } = access;
  const setting = (change: (account: Account) => UserChange): CallFactory =>
    unary({
      read,
      target,
      encode,
      run: (account, signal, call) => accounts.setUser(change(account), userOf(call), signal),
    });
  const switching = (disabled: boolean): CallFactory =>
    unary({
      read,
      target,
      encode,
      run: ({ name }, signal, call) => accounts.setDisabled({ ...unchanged(name), disabled }, userOf(call), signal),
    });
  return {
    disable: switching(true),
    enable: switching(false),
    create: setting(({ name, password, groups }) => ({ name, password, roles: rolesOf(groups), check: refuseKnown })),
    update: setting(({ name, groups }) => ({ ...unchanged(name), roles: rolesOf(groups) })),
    resetPassword: setting(({ name, password }) => ({ ...unchanged(name), password })),
    changePassword: unary({
      read: (message) => {
        const { change } = decodeRequest(PasswordChangeRequest, message);
        if (change === undefined) throw invalidArgument('options', 'must be set');
        return change;
      },
      target,
      run: (change, signal, call) => changePassword(access, change, call.admitted?.caller ?? null, signal),
      encode,
    }),
    delete: unary({
      read,
      target,
      run: async ({ name }, signal, call) => {
        existing(name, (await accounts.current(signal)).user(name));
        await accounts.removeUser(name, userOf(call), signal);
      },
      encode,
    }),
    details: (base, context, method) =>
      new StreamingCall(base, context, method, {
        read,
        run: ({ name }, signal) => usersNamed(accounts, name, signal),
        encode: encodeUser,
        endless: false,
      }),
  };
}

function read(message: Uint8Array): Account {
  return decodeRequest(AccountRequest, message).account ?? { name: '', password: '', groups: [] };
}

/** The empty name stands for all users. */
async function* usersNamed(accounts: Accounts, name: string, signal: AbortSignal): AsyncGenerator<StoredUser> {
  const directory = await accounts.current(signal);
  yield* name === '' ? directory.users : [existing(name, directory.user(name))];
}

function encodeUser({ name, roles, disabled }: StoredUser): Uint8Array {
  const groups = roles.map((role) => GROUPS.get(role) ?? role);
  return AccountResponse.encode({ account: { name, fullName: name, groups, disabled: disabled === true } }).finish();
}

/** A change that only requires the user to exist. */
function unchanged(name: string): UserChange {
  return { name, password: undefined, roles: undefined, check: (known) => void existing(name, known) };
}

function existing(name: string, known: StoredUser | null): StoredUser {
  if (known !== null) return known;
  throw new CompatibleError(Code.NOT_FOUND, `there is no user "${name}"`, 'user-not-found', { 'login-name': name });
}

function refuseKnown(known: StoredUser | null): void {
  if (known === null) return;
  const { name } = known;
  throw new CompatibleError(Code.ALREADY_EXISTS, `user "${name}" exists`, 'user-conflict', { 'login-name': name });
}
