/**
 * All users, roles and tokens, and the default ACL, in memory. The same on every member, because
 * each folds the same events.
 */
import type { AccessChange, StoredToken, StoredUser } from './access-events.ts';
import type { Rights } from '../domain/access/decide.ts';
import { changedDefaults } from '../domain/access/default-acl.ts';
import type { DefaultAcl } from '../domain/access/default-acl.ts';
import { BUILT_IN_ROLES } from '../domain/access/role.ts';
import type { StoredRole } from '../domain/access/role.ts';

/** A user, defined in the store or externally. */
export type RoleHolder = Pick<StoredUser, 'name' | 'roles'>;

export class AccessDirectory {
  readonly #users = new Map<string, StoredUser>();
  readonly #passwordTimes = new Map<string, number>();
  readonly #accounts = new Map<string, string>();
  readonly #versions = { user: new Map<string, string>(), role: new Map<string, string>() };
  readonly #roles = new Map<string, StoredRole>(BUILT_IN_ROLES.map((role) => [role.name, role]));
  readonly #tokens = new Map<string, StoredToken>();
  readonly #tokensByHash = new Map<string, StoredToken>();
  #defaults: DefaultAcl = new Map();
  #rights = new WeakMap<RoleHolder, Rights>();
  #version = 0;
  #needsAuthentication = false;

  /** Whether the store has had a leader that required authentication. */
  get needsAuthentication(): boolean {
    return this.#needsAuthentication;
  }

  /** Increases with each change. */
  get version(): number {
    return this.#version;
  }

  get users(): readonly StoredUser[] {
    return [...this.#users.values()];
  }

  get roles(): readonly StoredRole[] {
    return [...this.#roles.values()];
  }

  role(name: string): StoredRole | null {
    return this.#roles.get(name) ?? null;
  }

  /** The default ACL. It is empty if the store has none. */
  get defaults(): DefaultAcl {
    return this.#defaults;
  }

  /** Includes expired tokens. */
  get tokens(): readonly StoredToken[] {
    return [...this.#tokens.values()];
  }

  user(name: string): StoredUser | null {
    return this.#users.get(name) ?? null;
  }

  /** The user, unless it is disabled. Only such a user has valid credentials, and rights. */
  enabledUser(name: string): StoredUser | null {
    const user = this.user(name);
    return user?.disabled === true ? null : user;
  }

  /** When the user's password was set, in microseconds since the epoch, or 0 if it never was. */
  passwordSetAt(name: string): number {
    return this.#passwordTimes.get(name) ?? 0;
  }

  /** The id of the event that created the user. It tells apart users who had the same name. */
  accountOf(name: string): string | null {
    return this.#accounts.get(name) ?? null;
  }

  /** The id of the event that last set the user or role, if that exists and is not built in. */
  versionOf(kind: 'user' | 'role', name: string): string | undefined {
    return this.#versions[kind].get(name);
  }

  token(id: string): StoredToken | null {
    return this.#tokens.get(id) ?? null;
  }

  tokenByHash(hash: string): StoredToken | null {
    return this.#tokensByHash.get(hash) ?? null;
  }

  /** What the user may do; null: there is no such user, or it is disabled. */
  rightsOf(name: string): Rights | null {
    const user = this.enabledUser(name);
    return user === null ? null : this.rightsWith(user);
  }

  /** What the holder of these roles may do. */
  rightsWith(holder: RoleHolder): Rights {
    const known = this.#rights.get(holder);
    if (known !== undefined) return known;
    const roles = new Set(holder.roles);
    const grants = holder.roles.flatMap((role) => this.#roles.get(role)?.grants ?? []);
    const rights = { user: holder.name, roles, grants, ...(this.#defaults.size > 0 && { defaults: this.#defaults }) };
    this.#rights.set(holder, rights);
    return rights;
  }

  /** Takes the next change, and the time and id of its event. */
  fold({ kind, value }: AccessChange, createdAt = 0, eventId = ''): void {
    this.#version += 1;
    this.#rights = new WeakMap();
    switch (kind) {
      case 'user':
        if (value.password?.hash !== this.user(value.name)?.password?.hash)
          this.#passwordTimes.set(value.name, createdAt);
        if (!this.#users.has(value.name)) this.#accounts.set(value.name, eventId);
        this.#users.set(value.name, value);
        this.#versions.user.set(value.name, eventId);
        break;
      case 'user-removed':
        this.#users.delete(value.name);
        this.#versions.user.delete(value.name);
        this.#accounts.delete(value.name);
        this.#passwordTimes.delete(value.name);
        break;
      case 'role':
        if (isBuiltIn(value.name)) break;
        this.#roles.set(value.name, value);
        this.#versions.role.set(value.name, eventId);
        break;
      case 'role-removed':
        if (!isBuiltIn(value.name)) this.#roles.delete(value.name);
        this.#versions.role.delete(value.name);
        break;
      case 'role-defaults':
        this.#defaults = changedDefaults(this.#defaults, value);
        break;
      case 'roles-enforced':
        this.#needsAuthentication = true;
        break;
      case 'token':
        this.#tokens.set(value.id, value);
        this.#tokensByHash.set(value.hash, value);
        break;
      case 'token-revoked':
        this.#tokensByHash.delete(this.#tokens.get(value.id)?.hash ?? '');
        this.#tokens.delete(value.id);
        break;
    }
  }
}

/** Whether the role is built in. */
export function isBuiltIn(role: string): boolean {
  return BUILT_IN_ROLES.some(({ name }) => name === role);
}
