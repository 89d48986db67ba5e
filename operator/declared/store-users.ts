/**
 * The users, roles and tokens that the operator keeps in a store, as one reconciliation has listed
 * them. Every change is safe to repeat.
 *
 * Invariant: a user is the operator's only if it holds the role that is named after it. Several
 * clusters can share a CQL keyspace. There, a user also holds an empty role that names its cluster,
 * and no other cluster removes it.
 */
import { randomBytes } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { AccessClient, Grant, Role, Token, User } from '../../src/client/access-client.ts';
import type { CallOptions } from '../../src/client/client-options.ts';
import {
  DECLARED_ROLE_PREFIX as ROLE_PREFIX,
  DECLARED_USER_PREFIX as USER_PREFIX,
  declaredRoleOf as roleOf,
} from '../../src/security/owner.ts';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import type { GraveyarUser } from '../api/users/graveyar-user.ts';
import { hashOf } from '../resources/template-hash.ts';
import type { HeldToken } from './user-secret.ts';

const CLUSTER_PREFIX = 'k8s-cluster.';
/**
 * Begins the description of the operator's tokens. Operators of all releases read the descriptions
 * that the others have stored, so this text and the next must not change.
 */
const ISSUER = 'GraveyarUser ';
/** The store shows no password, so a token's description says which one was set before it. */
const PASSWORD_NOTE = ', password hash ';
/** Only frequent changes of the lifetime leave more than two tokens valid. */
const HELD_TOKENS_MAX = 8;

/** A token for the Secret. */
export interface IssuedToken extends HeldToken {
  readonly expiresAt: Date;
  /** When to renew the token, in milliseconds since the epoch. */
  readonly renewAt: number;
}

/** Returns the name in the store. It is unique, because namespaces have no dots. */
export function userName({ metadata: { namespace, name } }: GraveyarUser): string {
  return `${USER_PREFIX}${namespace}.${name}`;
}

/** Returns the namespace in the name of a user of the store, or null if it has none. */
export function namespaceOfUser(name: string): string | null {
  return name.startsWith(USER_PREFIX) ? (name.split('.')[1] ?? null) : null;
}

/** The accounts of one store. Methods reject with the errors of the SDK. */
export class StoreUsers {
  readonly #access: AccessClient;
  readonly #call: () => CallOptions;
  /**
   * The role that marks the users of this cluster, or null if no other cluster can share its store.
   */
  readonly #ownerRole: string | null;
  readonly #users: ReadonlyMap<string, User>;
  readonly #roles: ReadonlyMap<string, Role>;
  readonly #tokens: ReadonlyMap<string, readonly Token[]>;

  /** `call` returns the options of each call, and throws if the operator may no longer act. */
  static async list(access: AccessClient, cluster: GraveyarCluster, call: () => CallOptions): Promise<StoreUsers> {
    // The calls run one after the other, so that a wrong password is tried once.
    const listed = [await access.users(call()), await access.roles(call()), await access.tokens(call())] as const;
    return new StoreUsers(access, cluster, call, listed);
  }

  private constructor(
    access: AccessClient,
    { metadata, spec }: GraveyarCluster,
    call: () => CallOptions,
    [users, roles, tokens]: readonly [readonly User[], readonly Role[], readonly Token[]],
  ) {
    this.#access = access;
    this.#call = call;
    this.#ownerRole = spec.storage.cql === undefined ? null : `${CLUSTER_PREFIX}${metadata.namespace}.${metadata.name}`;
    this.#users = new Map(users.map((user) => [user.name, user]));
    this.#roles = new Map(roles.map((role) => [role.name, role]));
    this.#tokens = Map.groupBy(tokens, ({ user }) => user);
  }

  /** All roles of the store, as they were listed. */
  get roles(): readonly Role[] {
    return [...this.#roles.values()];
  }

  /** Returns whether the user existed when it was listed. */
  has(name: string): boolean {
    return this.#users.has(name);
  }

  /** Returns whether somebody has disabled the user. No change by the operator enables it. */
  isDisabled(name: string): boolean {
    return this.#users.get(name)?.disabled === true;
  }

  /** Returns whether somebody else has made a user of this name. */
  isTaken(name: string): boolean {
    return this.#users.has(name) && !this.#isOwn(name);
  }

  /** Removes this cluster's users, roles and tokens, except those of these users. */
  async keepOnly(wanted: ReadonlySet<string>): Promise<void> {
    const ofOthers = [...this.#users.values()].filter(({ roles }) => roles.some((role) => this.#isOtherOwner(role)));
    const names = new Set([...wanted, ...ofOthers.map(({ name }) => name)]);
    for (const name of [...this.#users.keys()].filter((one) => one.startsWith(USER_PREFIX) && !names.has(one))) {
      if (this.#isOwn(name)) await this.#access.removeUser(name, this.#call());
      else {
        // Somebody has taken the user over by replacing its roles.
        await this.#revokePassword(name, this.#tokens.get(name));
        await this.#revoke(name, ({ description }) => description.startsWith(ISSUER));
      }
    }
    const kept = new Set(names.values().map(roleOf));
    const isUnused = (role: string): boolean =>
      role.startsWith(CLUSTER_PREFIX)
        ? !this.#isOtherOwner(role) && (role !== this.#ownerRole || wanted.size === 0)
        : role.startsWith(ROLE_PREFIX) && !kept.has(role);
    for (const role of [...this.#roles.keys()].filter(isUnused)) await this.#access.removeRole(role, this.#call());
  }

  /** Returns what the user's role granted when it was listed. */
  grantsOf(name: string): readonly Grant[] {
    return this.#roles.get(roleOf(name))?.grants ?? [];
  }

  /** Makes the user exist and belong to this cluster, with these grants and no others. */
  async grant(name: string, grants: readonly Grant[]): Promise<void> {
    const wanted = new Map<string, readonly Grant[]>(this.#ownerRole === null ? [] : [[this.#ownerRole, []]]);
    for (const [role, given] of wanted.set(roleOf(name), grants)) {
      if (isDeepStrictEqual(this.#roles.get(role)?.grants, given)) continue;
      await this.#access.setRole(role, given, this.#call());
    }
    const roles = [...wanted.keys()];
    if (isDeepStrictEqual(this.#users.get(name)?.roles, roles)) return;
    await this.#access.setUser(name, { ...this.#call(), roles });
  }

  /**
   * Returns the password for the Secret once the store has it, or null if the user is to have none.
   * `kept` is the password in the Secret. This must precede the revocation of tokens.
   */
  async passwordFor(user: GraveyarUser, held: HeldToken | null, kept: string | null): Promise<string | null> {
    const name = userName(user);
    const current = this.#validOf(user, held).find(({ id }) => id === held?.ids[0]);
    if (!user.spec.password) {
      await this.#revokePassword(name, current === undefined ? this.#tokens.get(name) : [current], kept !== null);
      return null;
    }
    const password = kept ?? newPassword();
    // Setting the same password again would end the user's running calls.
    const isSet = current?.description.endsWith(passwordNote(password)) === true;
    if (!isSet) await this.#access.setUser(name, { ...this.#call(), password });
    return password;
  }

  /** Revokes the user's tokens that its Secret does not name, or that an earlier resource got. */
  async revokeOthers(user: GraveyarUser, held: HeldToken | null): Promise<void> {
    const kept = this.#validOf(user, held);
    await this.#revoke(userName(user), (token) => !kept.includes(token));
  }

  /**
   * Returns `held`, or a new token if `held` is unknown to the store or due for renewal. A token is
   * also due if it lasts far too long, because the store's clock was ahead. The store's clock must
   * confirm either finding. `now` is in milliseconds.
   */
  async tokenFor(
    user: GraveyarUser,
    held: HeldToken | null,
    password: string | null,
    now: number,
  ): Promise<IssuedToken> {
    const validMillis = user.spec.tokenLifetimeSeconds * 1000;
    const description = `${issuedTo(user)}, for ${user.spec.tokenLifetimeSeconds} s${passwordNote(password)}`;
    const times = ({ expiresAt }: Token): Omit<IssuedToken, keyof HeldToken> => {
      return { expiresAt, renewAt: expiresAt.getTime() - validMillis / 2 };
    };
    const valid = this.#validOf(user, held);
    const current = valid.find(({ id }) => id === held?.ids[0]);
    const kept = held !== null && current?.description === description ? { ...held, ...times(current) } : null;
    const age = kept === null ? 0 : now + validMillis - kept.expiresAt.getTime();
    if (kept !== null && Math.abs(age) < validMillis / 2) return kept;
    const token = await this.#access.createToken(userName(user), { ...this.#call(), description, validMillis });
    // Only the expiry of a new token shows the store's time, and so the age by the store's clock.
    const ageInStore = token.expiresAt.getTime() - (kept?.expiresAt.getTime() ?? 0);
    if (kept !== null && ageInStore * Math.sign(age) < validMillis / 4) {
      await this.#access.revokeToken(token.id, this.#call());
      return { ...kept, renewAt: now + validMillis / 8 };
    }
    const isTooLong = (one: Token): boolean => one.description === description && one.expiresAt > token.expiresAt;
    const earlier = valid.filter((one) => one === current || !isTooLong(one)).map(({ id }) => id);
    // A store whose clock is ahead does not list tokens that are valid again afterwards.
    const unlisted = (held?.ids ?? []).filter((id) => !valid.some((one) => one.id === id));
    const ids = [token.id, ...earlier, ...unlisted].slice(0, HELD_TOKENS_MAX);
    return { secret: token.secret, ids, ...times(token) };
  }

  /** Returns the user's valid tokens, the newest first. */
  #validOf(user: GraveyarUser, held: HeldToken | null): readonly Token[] {
    const all = this.#tokens.get(userName(user)) ?? [];
    const own = all.filter(({ description }) => description.startsWith(issuedTo(user)));
    return (held?.ids ?? []).flatMap((id) => own.find((token) => token.id === id) ?? []);
  }

  /** The store cannot remove a password, so an issued one is replaced by one that nobody knows. */
  async #revokePassword(name: string, tokens: readonly Token[] = [], isInSecret = false): Promise<void> {
    if (!isInSecret && !tokens.some(({ description }) => description.includes(PASSWORD_NOTE))) return;
    await this.#access.setUser(name, { ...this.#call(), password: newPassword() });
  }

  async #revoke(name: string, isRevoked: (token: Token) => boolean): Promise<void> {
    const tokens = (this.#tokens.get(name) ?? []).filter(isRevoked);
    for (const { id } of tokens) await this.#access.revokeToken(id, this.#call());
  }

  #isOtherOwner(role: string): boolean {
    return this.#ownerRole !== null && role !== this.#ownerRole && role.startsWith(CLUSTER_PREFIX);
  }

  #isOwn(name: string): boolean {
    return this.#users.get(name)?.roles.includes(roleOf(name)) === true;
  }
}

/** Returns 64 random hexadecimal digits. */
export function newPassword(): string {
  return randomBytes(32).toString('hex');
}

function passwordNote(password: string | null): string {
  return password === null ? '' : PASSWORD_NOTE + hashOf(password);
}

function issuedTo({ metadata: { uid } }: GraveyarUser): string {
  return ISSUER + uid;
}
