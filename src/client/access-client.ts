/**
 * Users, roles and tokens. Any member can answer. All methods but `changePassword` need the action
 * `users`.
 */
import {
  AccessService,
  ChangePasswordRequest,
  CreateTokenRequest,
  CreateTokenResponse,
  ListRolesResponse,
  ListTokensResponse,
  ListUsersResponse,
  RemoveRoleRequest,
  RemoveUserRequest,
  RevokeTokenRequest,
  SetRoleRequest,
  SetUserRequest,
  SwitchUserRequest,
} from '../wire/gen/graveyar/v1/access.ts';
import type { Token as TokenMessage } from '../wire/gen/graveyar/v1/access.ts';
import { checkList, checkObject, checkOptionalWhole, checkSecret, checkText } from './arguments.ts';
import type { Caller } from './connection/caller.ts';
import type { CallOptions } from './client-options.ts';
import { malformed } from './cluster-state.ts';

/** A user. */
export interface User {
  readonly name: string;
  readonly roles: readonly string[];
  /** Whether the user can sign in with a password. */
  readonly hasPassword: boolean;
  /** It is set only if the user is disabled. */
  readonly disabled?: boolean | undefined;
}

/** Allows actions on streams. */
export interface Grant {
  /**
   * read, append, delete, erase, metadata, backup, match-hidden, group-consume, group-admin,
   * group-push, projection-read, projection-admin, cluster-read, cluster-admin, users, full-backup.
   */
  readonly actions: readonly string[];
  /** A stream id, or the beginning of ids followed by `*`. */
  readonly streams: string;
}

/** A role. */
export interface Role {
  readonly name: string;
  readonly grants: readonly Grant[];
  /** A built-in role cannot be changed. */
  readonly builtIn: boolean;
}

/** A token, without its secret. */
export interface Token {
  readonly id: string;
  readonly user: string;
  readonly description: string;
  readonly expiresAt: Date;
}

/** A new token. Its secret cannot be retrieved later. */
export interface NewToken extends Token {
  readonly secret: string;
}

/** Options of {@link AccessClient.setUser}. What is missing stays as it is. */
export interface SetUserOptions extends CallOptions {
  readonly password?: string;
  readonly roles?: readonly string[];
}

/** Options of {@link AccessClient.createToken}. */
export interface TokenOptions extends CallOptions {
  /** What the token is for. */
  readonly description?: string;
  /** Lifetime in milliseconds. Default: 90 days. */
  readonly validMillis?: number;
}

const nothing = (): Uint8Array => new Uint8Array(0);
const ignored = (): void => undefined;

/** Manages who may use the store. Use {@link GraveyarClient.access}. */
export class AccessClient {
  readonly #caller: Caller;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Creates a user, or changes its password and roles. New roles must exist. */
  setUser(name: string, options: SetUserOptions = {}): Promise<void> {
    const request = (): Uint8Array => {
      const { password, roles } = options;
      return SetUserRequest.encode({
        name: checkText(name, 'name'),
        password: password === undefined ? undefined : checkSecret(password, 'password'),
        roles: roles === undefined ? undefined : { names: checkList(roles, 'roles', checkText) },
      }).finish();
    };
    return this.#caller.unary(AccessService.setUser.path, request, ignored, options);
  }

  /**
   * Changes the caller's own password, and needs no right. From then on, the store refuses every
   * client that signs in with the old password, including this client. Tokens stay valid. The
   * change may have taken effect after an error with an unknown outcome, or after an
   * UnauthenticatedError although the old password was right. Try the new password then.
   */
  changePassword(current: string, next: string, options: CallOptions & { readonly user?: string } = {}): Promise<void> {
    const request = (): Uint8Array =>
      ChangePasswordRequest.encode({
        name: checkText(options.user ?? '', 'user'),
        currentPassword: checkSecret(current, 'current'),
        newPassword: checkSecret(next, 'next'),
      }).finish();
    return this.#caller.unary(AccessService.changePassword.path, request, ignored, options);
  }

  /** Refuses all credentials of a user, and ends its running calls. */
  disableUser(name: string, options: CallOptions = {}): Promise<void> {
    const request = (): Uint8Array => SwitchUserRequest.encode({ name: checkText(name, 'name') }).finish();
    return this.#caller.unary(AccessService.disableUser.path, request, ignored, options);
  }

  /** Lets a disabled user work again, with the password, roles and tokens that it has kept. */
  enableUser(name: string, options: CallOptions = {}): Promise<void> {
    const request = (): Uint8Array => SwitchUserRequest.encode({ name: checkText(name, 'name') }).finish();
    return this.#caller.unary(AccessService.enableUser.path, request, ignored, options);
  }

  /** Removes a user, and revokes its tokens. */
  removeUser(name: string, options: CallOptions = {}): Promise<void> {
    const request = (): Uint8Array => RemoveUserRequest.encode({ name: checkText(name, 'name') }).finish();
    return this.#caller.unary(AccessService.removeUser.path, request, ignored, options);
  }

  /** All users, sorted by name. */
  users(options: CallOptions = {}): Promise<readonly User[]> {
    const decode = (answer: Uint8Array): readonly User[] => ListUsersResponse.decode(answer).users;
    return this.#caller.unary(AccessService.listUsers.path, nothing, decode, options);
  }

  /** Creates a role, or replaces its grants. */
  setRole(name: string, grants: readonly Grant[], options: CallOptions = {}): Promise<void> {
    const request = (): Uint8Array =>
      SetRoleRequest.encode({
        name: checkText(name, 'name'),
        grants: checkList(grants, 'grants', grantMessage),
      }).finish();
    return this.#caller.unary(AccessService.setRole.path, request, ignored, options);
  }

  /** Removes a role. Its holders lose what it grants. */
  removeRole(name: string, options: CallOptions = {}): Promise<void> {
    const request = (): Uint8Array => RemoveRoleRequest.encode({ name: checkText(name, 'name') }).finish();
    return this.#caller.unary(AccessService.removeRole.path, request, ignored, options);
  }

  /** All roles, the built-in ones first. */
  roles(options: CallOptions = {}): Promise<readonly Role[]> {
    const decode = (answer: Uint8Array): readonly Role[] => ListRolesResponse.decode(answer).roles;
    return this.#caller.unary(AccessService.listRoles.path, nothing, decode, options);
  }

  /** Creates a token that authenticates as the user. */
  createToken(user: string, options: TokenOptions = {}): Promise<NewToken> {
    const request = (): Uint8Array =>
      CreateTokenRequest.encode({
        user: checkText(user, 'user'),
        description: checkText(options.description ?? '', 'description'),
        validMillis: checkOptionalWhole(options.validMillis, 'validMillis', 1) ?? 0,
      }).finish();
    const decode = (answer: Uint8Array): NewToken => {
      const { secret, token } = CreateTokenResponse.decode(answer);
      if (token === undefined) throw malformed();
      return { secret, ...tokenOf(token) };
    };
    return this.#caller.unary(AccessService.createToken.path, request, decode, options);
  }

  /** Revokes a token. */
  revokeToken(id: string, options: CallOptions = {}): Promise<void> {
    const request = (): Uint8Array => RevokeTokenRequest.encode({ id: checkText(id, 'id') }).finish();
    return this.#caller.unary(AccessService.revokeToken.path, request, ignored, options);
  }

  /** The valid tokens of all users. */
  tokens(options: CallOptions = {}): Promise<readonly Token[]> {
    const decode = (answer: Uint8Array): readonly Token[] => ListTokensResponse.decode(answer).tokens.map(tokenOf);
    return this.#caller.unary(AccessService.listTokens.path, nothing, decode, options);
  }
}

function grantMessage(grant: unknown, field: string): { actions: string[]; streams: string } {
  checkObject(grant, field);
  const { actions, streams } = grant as Grant;
  return {
    actions: checkList(actions, `${field}.actions`, checkText),
    streams: checkText(streams, `${field}.streams`),
  };
}

function tokenOf({ id, user, description, expiresAt }: TokenMessage): Token {
  return { id, user, description, expiresAt: new Date(expiresAt / 1000) };
}
