/**
 * Users, roles and tokens. Any member can answer. All methods but `changePassword` need the action
 * `users`.
 */
import { randomUUID } from 'node:crypto';
import { AccessService } from '../wire/gen/graveyar/v1/access.ts';
import type {
  ChangePasswordRequest,
  CreateTokenRequest,
  ListUsersResponse,
  SetUserRequest,
  Token as TokenMessage,
} from '../wire/gen/graveyar/v1/access.ts';
import { callOf, checkKeys, checkList, checkOptionalWhole, checkSecret, checkText } from './arguments.ts';
import type { RpcCaller } from './connection/caller.ts';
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
  /** See {@link VersionOptions}. */
  readonly version?: string | undefined;
}

/** Allows actions on streams. */
export interface Grant {
  /**
   * read, append, delete, erase, metadata, backup, match-hidden, match-hidden-fields,
   * group-consume, group-admin, group-push, projection-read, projection-admin, cluster-read,
   * cluster-admin, users, full-backup.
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
  /** See {@link VersionOptions}. A built-in role has none. */
  readonly version?: string | undefined;
}

/** A list of the default ACL. */
export interface DefaultAclList {
  /** `$userStreamAcl`, `$systemStreamAcl`, or a view. */
  readonly streams: string;
  /** What the list allows: read, write, delete, metadataRead or metadataWrite. */
  readonly access: string;
  /** Users and roles. `$all` stands for every user. */
  readonly names: readonly string[];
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

/** Options of the changes of users and roles. */
export interface VersionOptions extends CallOptions {
  /**
   * The `version` of the user or role as you have listed it, or `none` to create one. If it has
   * another, the call changes nothing, and rejects with WrongExpectedVersionError.
   */
  readonly expectedVersion?: string | undefined;
}

/** Options of {@link AccessClient.setUser}. What is missing stays as it is. */
export interface SetUserOptions extends VersionOptions {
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

/** Manages who may use the store. Use {@link GraveyarClient.access}. */
export class AccessClient {
  readonly #caller: RpcCaller;

  constructor(caller: RpcCaller) {
    this.#caller = caller;
  }

  /** Creates a user, or changes its password and roles. New roles must exist. */
  async setUser(name: string, options: SetUserOptions = {}): Promise<void> {
    const [call, seen] = versioned(name, options, ['password', 'roles']);
    const request: SetUserRequest = {
      name: checkText(name, 'name'),
      password: options.password === undefined ? undefined : checkSecret(options.password, 'password'),
      roles: options.roles === undefined ? undefined : { names: checkList(options.roles, 'roles', checkText) },
    };
    if (seen === null) await this.#caller.call(AccessService.setUser, request, call);
    else await this.#caller.call(AccessService.changeUser, { ...request, ...seen }, call);
  }

  /**
   * Changes the caller's own password, and needs no right. From then on, the store refuses every
   * client that signs in with the old password, including this client. Tokens stay valid. The
   * change may have taken effect after an error with an unknown outcome, or after an
   * UnauthenticatedError although the old password was right. Try the new password then.
   */
  async changePassword(
    current: string,
    next: string,
    options: CallOptions & { readonly user?: string } = {},
  ): Promise<void> {
    const call = callOf(options, ['user']);
    const request: ChangePasswordRequest = {
      name: checkText(options.user ?? '', 'user'),
      currentPassword: checkSecret(current, 'current'),
      newPassword: checkSecret(next, 'next'),
    };
    await this.#caller.call(AccessService.changePassword, request, call);
  }

  /** Refuses all credentials of a user, and ends its running calls. */
  disableUser(name: string, options: VersionOptions = {}): Promise<void> {
    return this.#changeUser(AccessService.disableUser, name, { disabled: true }, options);
  }

  /** Lets a disabled user work again, with the password, roles and tokens that it has kept. */
  enableUser(name: string, options: VersionOptions = {}): Promise<void> {
    return this.#changeUser(AccessService.enableUser, name, { disabled: false }, options);
  }

  /** Removes a user, and revokes its tokens. */
  removeUser(name: string, options: VersionOptions = {}): Promise<void> {
    return this.#changeUser(AccessService.removeUser, name, { remove: true }, options);
  }

  async #changeUser(
    plain: (typeof AccessService)['disableUser' | 'enableUser' | 'removeUser'],
    name: string,
    change: { readonly disabled: boolean } | { readonly remove: true },
    options: VersionOptions,
  ): Promise<void> {
    const [call, seen] = versioned(name, options);
    if (seen === null) await this.#caller.call(plain, { name: checkText(name, 'name') }, call);
    else await this.#caller.call(AccessService.changeUser, { ...seen, ...change, roles: undefined }, call);
  }

  /** All users, sorted by name. */
  async users(options: CallOptions = {}): Promise<readonly User[]> {
    return (await this.#caller.call(AccessService.listUsers, {}, options)).users;
  }

  /**
   * Returns the users, with what an import must know about them.
   * @internal
   */
  listing(): Promise<ListUsersResponse> {
    return this.#caller.call(AccessService.listUsers, {}, {});
  }

  /**
   * Takes over a user of KurrentDB.
   * @internal
   */
  async importUser(name: string, roles: string[], imported: SetUserRequest['imported']): Promise<void> {
    await this.#caller.call(AccessService.setUser, { name, roles: { names: roles }, imported }, {});
  }

  /** Creates a role, or replaces its grants. */
  async setRole(name: string, grants: readonly Grant[], options: VersionOptions = {}): Promise<void> {
    const [call, seen] = versioned(name, options);
    const request = { name: checkText(name, 'name'), grants: checkList(grants, 'grants', grantMessage) };
    if (seen === null) await this.#caller.call(AccessService.setRole, request, call);
    else
      await this.#caller.call(
        AccessService.changeRole,
        { ...request, ...seen, withoutGrants: grants.length === 0 },
        call,
      );
  }

  /** Removes a role. Its holders lose what it grants. */
  async removeRole(name: string, options: VersionOptions = {}): Promise<void> {
    const [call, seen] = versioned(name, options);
    if (seen === null) await this.#caller.call(AccessService.removeRole, { name: checkText(name, 'name') }, call);
    else await this.#caller.call(AccessService.changeRole, { ...seen, grants: [], remove: true }, call);
  }

  /** All roles, the built-in ones first. */
  async roles(options: CallOptions = {}): Promise<readonly Role[]> {
    return (await this.#caller.call(AccessService.listRoles, {}, options)).roles;
  }

  /**
   * Replaces a part of the default ACL. `stream` is `$settings`, or a view: `$all`, `$ce-CATEGORY`
   * or `$et-TYPE`. `document` is the JSON that KurrentDB keeps in `$settings`, or as the metadata
   * of the view. `$userStreamAcl` needs all five lists.
   */
  async setDefaultAcl(stream: string, document: string, options: CallOptions = {}): Promise<void> {
    const request = { stream: checkText(stream, 'stream'), document: checkText(document, 'document') };
    await this.#caller.call(AccessService.setDefaultAcl, request, options);
  }

  /** Removes the whole default ACL, or only the ACL of `view`. */
  async removeDefaultAcl(options: CallOptions & { readonly view?: string } = {}): Promise<void> {
    const call = callOf(options, ['view']);
    // An undefined variable must not remove the whole default ACL.
    const view = 'view' in options ? checkText(options.view, 'view') : undefined;
    await this.#caller.call(AccessService.removeDefaultAcl, { view }, call);
  }

  /** The lists of the default ACL. There are none if the store has no default ACL. */
  async defaultAcl(options: CallOptions = {}): Promise<readonly DefaultAclList[]> {
    return (await this.#caller.call(AccessService.listRoles, {}, options)).defaultAcl;
  }

  /** Creates a token that authenticates as the user. */
  async createToken(user: string, options: TokenOptions = {}): Promise<NewToken> {
    const call = callOf(options, ['description', 'validMillis']);
    const request: CreateTokenRequest = {
      user: checkText(user, 'user'),
      description: checkText(options.description ?? '', 'description'),
      validMillis: checkOptionalWhole(options.validMillis, 'validMillis', 1) ?? 0,
    };
    const { secret, token } = await this.#caller.call(AccessService.createToken, request, call);
    if (token === undefined) throw malformed();
    return { secret, ...tokenOf(token) };
  }

  /** Revokes a token. */
  async revokeToken(id: string, options: CallOptions = {}): Promise<void> {
    await this.#caller.call(AccessService.revokeToken, { id: checkText(id, 'id') }, options);
  }

  /** The valid tokens of all users. */
  async tokens(options: CallOptions = {}): Promise<readonly Token[]> {
    return (await this.#caller.call(AccessService.listTokens, {}, options)).tokens.map(tokenOf);
  }
}

/** Splits the options into those of the call, and the fields that carry the version, if any. */
function versioned(
  name: string,
  options: SetUserOptions,
  others: readonly ('password' | 'roles')[] = [],
): [CallOptions, { name: string; expectedVersion: string; id: string } | null] {
  const call = callOf(options, [...others, 'expectedVersion']);
  // A leader of 0.8.0 lists no versions, and an undefined one must not switch the check off.
  if (!('expectedVersion' in options)) return [call, null];
  const expectedVersion = checkText(options.expectedVersion, 'expectedVersion');
  return [call, { name: checkText(name, 'name'), expectedVersion, id: randomUUID() }];
}

function grantMessage(grant: unknown, field: string): { actions: string[]; streams: string } {
  checkKeys(grant as Grant, ['actions', 'streams'], field);
  const { actions, streams } = grant as Grant;
  return {
    actions: checkList(actions, `${field}.actions`, checkText),
    streams: checkText(streams, `${field}.streams`),
  };
}

function tokenOf({ id, user, description, expiresAt }: TokenMessage): Token {
  return { id, user, description, expiresAt: new Date(expiresAt / 1000) };
}
