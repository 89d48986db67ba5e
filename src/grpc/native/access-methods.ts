/**
 * The methods of the Access service: their requests, actions and responses. The leader answers all
 * of them.
 */
import { randomUUID } from 'node:crypto';
import { invalidArgument, validateEventId } from '../../domain/validate/validate-text.ts';
import { uuidOfName } from '../../lib/text/uuid-of-name.ts';
import type { AccessControl } from '../../security/access-control.ts';
import { checkTokenId } from '../../security/accounts/accounts.ts';
import type { Accounts } from '../../security/accounts/accounts.ts';
import type { StoredToken } from '../../security/access-events.ts';
import { refuseOmissions } from '../../security/accounts/default-acl-document.ts';
import { changePassword } from '../../security/accounts/change-password.ts';
import { NO_VERSION, VERSION } from '../../security/accounts/seen-version.ts';
import type { SeenVersion } from '../../security/accounts/seen-version.ts';
import type { Caller } from '../../security/caller.ts';
import { listsOf } from '../../domain/access/default-acl.ts';
import { isBuiltIn } from '../../security/directory.ts';
import { AccessService } from '../../wire/gen/graveyar/v1/access.ts';
import type { ChangeUserRequest, Token as TokenMessage } from '../../wire/gen/graveyar/v1/access.ts';
import { bindService } from '../calls/bind-service.ts';
import type { Binder } from '../calls/bind-service.ts';
import type { Forwarder } from '../calls/forwarder.ts';
import type { ServedCall } from '../calls/identified-call.ts';
import type { CallFactory } from '../calls/unary-call.ts';

const DAY_MILLIS = 24 * 3600 * 1000;
/** How long a token is valid: the default and the maximum. */
const TOKEN_MILLIS = 90 * DAY_MILLIS;
export const TOKEN_MAX_MILLIS = 3650 * DAY_MILLIS;

export function accessMethods(
  access: AccessControl,
  forwarder: Forwarder | null,
): Record<keyof typeof AccessService, CallFactory> {
  const { accounts } = access;
  const method = bindService(AccessService, forwarder);
  return {
    ...users(access, method),
    // After a change has succeeded, a repetition would be refused, because it carries the old
    // password.
    changePassword: method('changePassword', {
      target: ({ name }) => name,
      run: ({ name, currentPassword: current, newPassword: next }, signal, call) =>
        changePassword(access, { name, current, next }, call.admitted?.caller ?? null, signal),
      repeatable: false,
    }),
    ...roles(accounts, method),
    ...versioned(accounts, method),
    ...defaultAcl(accounts, method),
    ...tokens(accounts, method),
    ...signIns(accounts, method),
  };
}

type Define = Binder<typeof AccessService>;
type Some<Key extends keyof typeof AccessService> = Record<Key, CallFactory>;

function users(
  { accounts, required }: AccessControl,
  method: Define,
): Some<'setUser' | 'disableUser' | 'enableUser' | 'removeUser' | 'listUsers'> {
  const switching = (key: 'disableUser' | 'enableUser', disabled: boolean): CallFactory =>
    method(key, {
      target: ({ name }) => name,
      run: ({ name }, signal, call) => accounts.setDisabled({ name, disabled }, userOf(call), signal),
    });
  return {
    disableUser: switching('disableUser', true),
    enableUser: switching('enableUser', false),
    setUser: method('setUser', {
      target: ({ name }) => name,
      run: ({ name, password, roles: names, imported }, signal, call) => {
        const by = userOf(call);
        if (imported === undefined)
          return accounts.setUser({ name, password, roles: names?.names, rolesMustExist: true }, by, signal);
        if (password !== undefined) throw invalidArgument('password', 'is set together with imported', 'one of them');
        return accounts.importUser({ ...imported, name, roles: names?.names ?? [] }, by, signal);
      },
    }),
    removeUser: method('removeUser', {
      target: ({ name }) => name,
      run: ({ name }, signal, call) => accounts.removeUser(name, userOf(call), signal),
    }),
    listUsers: method('listUsers', {
      read: () => null,
      run: async (_, signal) => {
        const directory = await accounts.current(signal);
        const found = directory.users.map(({ name, roles: names, password, disabled, imported }) => {
          const version = directory.versionOf('user', name);
          return { name, roles: [...names], hasPassword: password !== null, disabled, imported, version };
        });
        found.sort((a, b) => (a.name < b.name ? -1 : 1));
        return { users: found, authenticationOff: required ? undefined : true };
      },
    }),
  };
}

function roles(accounts: Accounts, method: Define): Some<'setRole' | 'removeRole' | 'listRoles'> {
  return {
    setRole: method('setRole', {
      target: ({ name }) => name,
      run: (role, signal, call) => accounts.setRole(role, userOf(call), signal),
    }),
    removeRole: method('removeRole', {
      target: ({ name }) => name,
      run: ({ name }, signal, call) => accounts.removeRole(name, userOf(call), signal),
    }),
    listRoles: method('listRoles', {
      read: () => null,
      run: async (_, signal) => {
        const directory = await accounts.current(signal);
        const { roles: all, defaults } = directory;
        const found = all.map(({ name, grants }) => ({
          name,
          grants: grants.map(({ actions, streams }) => ({ actions: [...actions], streams })),
          builtIn: isBuiltIn(name),
          version: directory.versionOf('role', name),
        }));
        const lists = [...defaults.keys()].flatMap((streams) =>
          Object.entries(listsOf(defaults, streams)).map(([access, names]) => ({
            streams,
            access,
            names: [...(names ?? [])],
          })),
        );
        return { roles: found, defaultAcl: lists };
      },
    }),
  };
}

/** These are methods of their own, because 0.8.0 would ignore a version in the others. */
function versioned(accounts: Accounts, method: Define): Some<'changeUser' | 'changeRole'> {
  return {
    changeUser: method('changeUser', {
      target: targetOf,
      run: (request, signal, call) => {
        const { name, password, roles: names, disabled } = request;
        const seen = seenIn('user', request, (password ?? names ?? disabled) !== undefined);
        if (seen.next === null) return accounts.removeUser(name, userOf(call), signal, seen);
        const check = (known: object | null): void => {
          if (known === null && disabled !== undefined && (password ?? names) === undefined)
            throw invalidArgument('name', `there is no user "${name}"`);
        };
        const change = { name, password, roles: names?.names, disabled, rolesMustExist: true, check };
        return accounts.setUser(change, userOf(call), signal, seen);
      },
    }),
    changeRole: method('changeRole', {
      target: targetOf,
      run: (request, signal, call) => {
        const seen = seenIn('role', request, request.grants.length > 0);
        if (seen.next === null) return accounts.removeRole(request.name, userOf(call), signal, seen);
        if ((request.withoutGrants === true) === request.grants.length > 0) {
          const problem = request.grants.length > 0 ? 'are set together with without_grants' : 'are missing';
          throw invalidArgument('grants', problem, 'all grants of the role, or without_grants');
        }
        return accounts.setRole(request, userOf(call), signal, seen);
      },
    }),
  };
}

/** The name of the method does not tell the audit whether a user was removed or disabled. */
function targetOf({ name, remove, disabled }: Pick<ChangeUserRequest, 'name' | 'remove' | 'disabled'>): string {
  if (remove === true) return `${name} (remove)`;
  return disabled === undefined ? name : `${name} (${disabled ? 'disable' : 'enable'})`;
}

function seenIn(
  kind: SeenVersion['kind'],
  { name, expectedVersion: expected, id, remove = false }: Omit<ChangeUserRequest, 'roles'>,
  hasChanges: boolean,
): SeenVersion {
  if (expected !== NO_VERSION && !VERSION.test(expected))
    throw invalidArgument('expected_version', 'is not a version', `the version of the listed ${kind}, or "none"`);
  const request = id === '' ? randomUUID() : validateEventId(id, () => 'id');
  if (remove && hasChanges) throw invalidArgument('remove', 'is set together with a change', 'one of them');
  // An id that a caller uses again for another change must not look like a repetition.
  return { kind, name, expected, next: remove ? null : uuidOfName(`${request} ${name} ${expected}`) };
}

function defaultAcl(accounts: Accounts, method: Define): Some<'setDefaultAcl' | 'removeDefaultAcl'> {
  return {
    setDefaultAcl: method('setDefaultAcl', {
      target: ({ stream }) => stream,
      run: async ({ stream, document: text }, signal, call) => {
        const document = Buffer.from(text);
        refuseOmissions(stream, document);
        await accounts.setDefaultAcl({ stream, document }, userOf(call), signal);
      },
    }),
    removeDefaultAcl: method('removeDefaultAcl', {
      target: ({ view }) => view ?? '',
      run: ({ view }, signal, call) => accounts.removeDefaultAcl(view ?? null, userOf(call), signal),
    }),
  };
}

function tokens(accounts: Accounts, method: Define): Some<'createToken' | 'revokeToken' | 'listTokens'> {
  return {
    // Repeating it without an id would create a second token.
    createToken: method('createToken', {
      check: (request) => {
        const { validMillis, requestId } = request;
        if (requestId !== undefined) validateEventId(requestId, () => 'request_id');
        if (validMillis <= TOKEN_MAX_MILLIS) return { ...request, validMillis: validMillis || TOKEN_MILLIS };
        throw invalidArgument('valid_millis', `is ${validMillis}`, `at most ${TOKEN_MAX_MILLIS}, ten years`);
      },
      target: ({ user }) => user,
      run: async (request, signal, call) => {
        const { secret, token } = await accounts.createToken(request, userOf(call), signal);
        return { secret, token: tokenMessage(token) };
      },
      repeatable: false,
    }),
    revokeToken: method('revokeToken', {
      check: ({ id }) => checkTokenId(id),
      target: String,
      run: (id, signal, call) => accounts.revokeToken(id, userOf(call), signal),
    }),
    listTokens: method('listTokens', {
      read: () => null,
      run: async (_, signal) => ({ tokens: (await accounts.validTokens(signal)).map(tokenMessage) }),
    }),
  };
}

function signIns(accounts: Accounts, method: Define): Some<'signIn' | 'signOut'> {
  const callerOf = ({ admitted }: ServedCall): Caller => {
    if (admitted?.caller) return admitted.caller;
    throw invalidArgument('authorization', 'is not used, because the server requires no authentication');
  };
  return {
    // A repetition leaves a token behind, but nobody has its secret.
    signIn: method('signIn', {
      read: () => null,
      run: async (_, signal, call) => {
        const { secret, token } = await accounts.signIn(callerOf(call), signal);
        return { secret, expiresAt: token.expiresAt };
      },
    }),
    signOut: method('signOut', {
      read: () => null,
      run: (_, signal, call) => accounts.signOut(callerOf(call), signal),
    }),
  };
}

function tokenMessage({ id, user, description, expiresAt }: StoredToken): TokenMessage {
  return { id, user, description, expiresAt };
}

function userOf({ admitted }: ServedCall): string | null {
  return admitted?.caller?.user ?? null;
}
