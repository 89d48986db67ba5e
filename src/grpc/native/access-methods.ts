/**
 * The methods of the Access service: their requests, actions and responses. The leader answers all
 * of them.
 */
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import type { AccessControl } from '../../security/access-control.ts';
import { checkTokenId } from '../../security/accounts/accounts.ts';
import type { Accounts } from '../../security/accounts/accounts.ts';
import type { StoredToken } from '../../security/access-events.ts';
import { changePassword } from '../../security/accounts/change-password.ts';
import type { Caller } from '../../security/caller.ts';
import { listsOf } from '../../security/default-acl.ts';
import { isBuiltIn } from '../../security/directory.ts';
import {
  AccessService,
  ChangePasswordRequest,
  CreateTokenRequest,
  CreateTokenResponse,
  ListRolesResponse,
  ListTokensResponse,
  ListUsersResponse,
  RemoveDefaultAclRequest,
  RemoveRoleRequest,
  RemoveUserRequest,
  RevokeTokenRequest,
  SetDefaultAclRequest,
  SetRoleRequest,
  SetUserRequest,
  SignInResponse,
  SwitchUserRequest,
} from '../../wire/gen/graveyar/v1/access.ts';
import type { Token as TokenMessage } from '../../wire/gen/graveyar/v1/access.ts';
import { decodeRequest } from '../../wire/request-reader.ts';
import { leaderCalls } from '../calls/forwarded-method.ts';
import type { Forwarder } from '../calls/forwarder.ts';
import type { ServedCall } from '../calls/identified-call.ts';
import type { CallFactory, UnaryMethod } from '../calls/unary-call.ts';

const DAY_MILLIS = 24 * 3600 * 1000;
/** How long a token is valid: the default and the maximum. */
const TOKEN_MILLIS = 90 * DAY_MILLIS;
export const TOKEN_MAX_MILLIS = 3650 * DAY_MILLIS;

const nothing = (): Uint8Array => new Uint8Array(0);

/** Creates the calls of each method. */
export function accessMethods(
  access: AccessControl,
  forwarder: Forwarder | null,
): Record<keyof typeof AccessService, CallFactory> {
  const { accounts } = access;
  const method: Define = (key, definition, repeatable = true) =>
    leaderCalls(definition, AccessService[key].path, forwarder, repeatable);
  return {
    ...users(access, method),
    // After a change has succeeded, a repetition would be refused, because it carries the old
    // password.
    changePassword: method(
      'changePassword',
      {
        read: (message) => decodeRequest(ChangePasswordRequest, message),
        target: ({ name }) => name,
        run: ({ name, currentPassword: current, newPassword: next }, signal, call) =>
          changePassword(access, { name, current, next }, call.admitted?.caller ?? null, signal),
        encode: nothing,
      },
      false,
    ),
    ...roles(accounts, method),
    ...defaultAcl(accounts, method),
    ...tokens(accounts, method),
    ...signIns(accounts, method),
  };
}

/** `repeatable`: a call whose outcome is unknown may be sent again. Default: true. */
type Define = <Request, Response>(
  key: keyof typeof AccessService,
  definition: UnaryMethod<Request, Response>,
  repeatable?: boolean,
) => CallFactory;
type Some<Key extends keyof typeof AccessService> = Record<Key, CallFactory>;

function users(
  { accounts, required }: AccessControl,
  method: Define,
): Some<'setUser' | 'disableUser' | 'enableUser' | 'removeUser' | 'listUsers'> {
  const switching = (disabled: boolean): UnaryMethod<string, void> => ({
    read: (message) => decodeRequest(SwitchUserRequest, message).name,
    target: String,
    run: (name, signal, call) => accounts.setDisabled({ name, disabled }, userOf(call), signal),
    encode: nothing,
  });
  return {
    disableUser: method('disableUser', switching(true)),
    enableUser: method('enableUser', switching(false)),
    setUser: method('setUser', {
      read: (message) => decodeRequest(SetUserRequest, message),
      target: ({ name }) => name,
      run: ({ name, password, roles: names, imported }, signal, call) => {
        const by = userOf(call);
        if (imported === undefined)
          return accounts.setUser({ name, password, roles: names?.names, rolesMustExist: true }, by, signal);
        if (password !== undefined) throw invalidArgument('password', 'is set together with imported', 'one of them');
        return accounts.importUser({ ...imported, name, roles: names?.names ?? [] }, by, signal);
      },
      encode: nothing,
    }),
    removeUser: method('removeUser', {
      read: (message) => decodeRequest(RemoveUserRequest, message).name,
      target: String,
      run: (name, signal, call) => accounts.removeUser(name, userOf(call), signal),
      encode: nothing,
    }),
    listUsers: method('listUsers', {
      read: () => null,
      run: (_, signal) => accounts.current(signal),
      encode: ({ users: all }) => {
        const found = all.map(({ name, roles: names, password, disabled, imported }) => {
          return { name, roles: [...names], hasPassword: password !== null, disabled, imported };
        });
        found.sort((a, b) => (a.name < b.name ? -1 : 1));
        return ListUsersResponse.encode({ users: found, authenticationOff: required ? undefined : true }).finish();
      },
    }),
  };
}

function roles(accounts: Accounts, method: Define): Some<'setRole' | 'removeRole' | 'listRoles'> {
  return {
    setRole: method('setRole', {
      read: (message) => decodeRequest(SetRoleRequest, message),
      target: ({ name }) => name,
      run: (role, signal, call) => accounts.setRole(role, userOf(call), signal),
      encode: nothing,
    }),
    removeRole: method('removeRole', {
      read: (message) => decodeRequest(RemoveRoleRequest, message).name,
      target: String,
      run: (name, signal, call) => accounts.removeRole(name, userOf(call), signal),
      encode: nothing,
    }),
    listRoles: method('listRoles', {
      read: () => null,
      run: (_, signal) => accounts.current(signal),
      encode: ({ roles: all, defaults }) => {
        const found = all.map(({ name, grants }) => ({
          name,
          grants: grants.map(({ actions, streams }) => ({ actions: [...actions], streams })),
          builtIn: isBuiltIn(name),
        }));
        const lists = [...defaults.keys()].flatMap((streams) =>
          Object.entries(listsOf(defaults, streams)).map(([access, names]) => ({
            streams,
            access,
            names: [...(names ?? [])],
          })),
        );
        return ListRolesResponse.encode({ roles: found, defaultAcl: lists }).finish();
      },
    }),
  };
}

function defaultAcl(accounts: Accounts, method: Define): Some<'setDefaultAcl' | 'removeDefaultAcl'> {
  return {
    setDefaultAcl: method('setDefaultAcl', {
      read: (message) => decodeRequest(SetDefaultAclRequest, message),
      target: ({ stream }) => stream,
      run: ({ stream, document }, signal, call) =>
        accounts.setDefaultAcl({ stream, document: Buffer.from(document) }, userOf(call), signal),
      encode: nothing,
    }),
    removeDefaultAcl: method('removeDefaultAcl', {
      read: (message) => decodeRequest(RemoveDefaultAclRequest, message),
      target: ({ view }) => view ?? '',
      run: ({ view }, signal, call) => accounts.removeDefaultAcl(view ?? null, userOf(call), signal),
      encode: nothing,
    }),
  };
}

function tokens(accounts: Accounts, method: Define): Some<'createToken' | 'revokeToken' | 'listTokens'> {
  return {
    // Repeating it would create a second token.
    createToken: method(
      'createToken',
      {
        read: (message) => {
          const request = decodeRequest(CreateTokenRequest, message);
          const { validMillis } = request;
          if (validMillis <= TOKEN_MAX_MILLIS) return { ...request, validMillis: validMillis || TOKEN_MILLIS };
          throw invalidArgument('valid_millis', `is ${validMillis}`, `at most ${TOKEN_MAX_MILLIS}, ten years`);
        },
        target: ({ user }) => user,
        run: (request, signal, call) => accounts.createToken(request, userOf(call), signal),
        encode: ({ secret, token }) => CreateTokenResponse.encode({ secret, token: tokenMessage(token) }).finish(),
      },
      false,
    ),
    revokeToken: method('revokeToken', {
      read: (message) => checkTokenId(decodeRequest(RevokeTokenRequest, message).id),
      target: String,
      run: (id, signal, call) => accounts.revokeToken(id, userOf(call), signal),
      encode: nothing,
    }),
    listTokens: method('listTokens', {
      read: () => null,
      run: (_, signal) => accounts.validTokens(signal),
      encode: (valid) => ListTokensResponse.encode({ tokens: valid.map(tokenMessage) }).finish(),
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
      run: (_, signal, call) => accounts.signIn(callerOf(call), signal),
      encode: ({ secret, token: { expiresAt } }) => SignInResponse.encode({ secret, expiresAt }).finish(),
    }),
    signOut: method('signOut', {
      read: () => null,
      run: (_, signal, call) => accounts.signOut(callerOf(call), signal),
      encode: nothing,
    }),
  };
}

function tokenMessage({ id, user, description, expiresAt }: StoredToken): TokenMessage {
  return { id, user, description, expiresAt };
}

function userOf({ admitted }: ServedCall): string | null {
  return admitted?.caller?.user ?? null;
}
