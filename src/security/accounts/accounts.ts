/**
 * Changes users, roles, tokens and the default ACL: checks each change, appends it to its system
 * stream, and answers when this member has folded it. Only the leader can append, so the API
 * forwards the calls to it.
 *
 * Invariant: a change is decided against everything that was acknowledged before, and takes effect
 * only if the streams have not changed meanwhile. Setting the default ACL is the exception: it
 * replaces whatever was there.
 */
import { hash, randomBytes } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { AppendResult, StreamAppend } from '../../domain/append.ts';
import { isStoreError, notServing } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import { invalidArgument, validateCount, validateText } from '../../domain/validate/validate-text.ts';
import { defined } from '../../lib/assert.ts';
import type { ServerClock } from '../../lib/checked-clock.ts';
import { CLOCKS_DISAGREE, doubtMicros, earliestMicros } from '../../lib/checked-clock.ts';
import { uuidOfName } from '../../lib/text/uuid-of-name.ts';
import type { CallerPipeline } from '../../pipeline/event-pipeline.ts';
import type { SystemStream } from '../../pipeline/system/system-stream.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { ACCESS_STREAMS, encodeChange, streamOf } from '../access-events.ts';
import type { AccessChange, AccessStream, StoredToken, StoredUser } from '../access-events.ts';
import { hashOfToken, TOKEN_PREFIX } from '../authentication/authenticator.ts';
import { isKurrentHash, kurrentHash } from '../authentication/kurrent-hash.ts';
import type { Caller } from '../caller.ts';
import { isView } from '../../domain/access/default-acl.ts';
import { isBuiltIn } from '../directory.ts';
import type { AccessDirectory } from '../directory.ts';
import { checkView, readDefaultAcl } from './default-acl-document.ts';
import { readGrants, refuseLimitedClusterActions } from './check-grants.ts';
import type { GrantRequest } from './check-grants.ts';
import { refuseLockout } from './lockout.ts';
import { isStillToDo } from './seen-version.ts';
import type { SeenVersion } from './seen-version.ts';
import { parentOf, SIGN_IN_MILLIS, SIGN_INS_MAX } from './sign-in.ts';
import type { PasswordHasher } from '../authentication/password-hasher.ts';
import { declarerOf } from '../ownership-records.ts';
import { ADMINISTRATOR } from '../../domain/access/role.ts';
import type { StoredRole } from '../../domain/access/role.ts';

export interface AccountParts {
  readonly pipeline: Pick<CallerPipeline, 'append'>;
  readonly directory: AccessDirectory;
  readonly streams: Readonly<Record<AccessStream, SystemStream>>;
  readonly hasher: PasswordHasher;
  readonly clock: ServerClock;
  readonly logger: Logger;
  readonly stopped: AbortSignal;
}

/** A change of a user. Undefined leaves a part as it is. */
export interface UserChange {
  readonly name: string;
  readonly password: string | undefined;
  readonly roles: readonly string[] | undefined;
  readonly disabled?: boolean | undefined;
  /** Refuses a role that neither exists nor is held by the user already. */
  readonly rolesMustExist?: boolean;
  /** Gets the user as the change finds it, or null. Throws to refuse the change. */
  readonly check?: (known: StoredUser | null) => void;
}

/** A user of KurrentDB, with the salt and the hash of its password in base64. */
export interface ImportedUser extends Pick<StoredUser, 'name' | 'roles'> {
  readonly salt: string;
  readonly hash: string;
  readonly disabled: boolean;
}

/** A role as requested. */
export interface RoleRequest {
  readonly name: string;
  readonly grants: readonly GrantRequest[];
}

/** A part of the default ACL, in the form that KurrentDB keeps. */
export interface DefaultAclRequest {
  /** `$settings`, or a view: `$all`, `$ce-CATEGORY` or `$et-TYPE`. */
  readonly stream: string;
  /** The JSON of an event of `$settings`, or of the metadata of the view. */
  readonly document: Uint8Array;
  /** A validated append that is stored together with the change. A retry changes nothing. */
  readonly copy?: StreamAppend;
}

/** A new token. Its secret is stored nowhere. */
export interface CreatedToken {
  readonly secret: string;
  readonly token: StoredToken;
}

type Decide = (directory: AccessDirectory) => readonly AccessChange[];

export const NAME = /^[A-Za-z0-9][A-Za-z0-9._@-]{0,127}$/;
const NAME_RULE = '1 to 128 letters, digits and . _ @ -, the first a letter or digit';
const ROLES_LISTED_MAX = 10;
export const TOKEN_ID = /^[0-9a-f]{16}$/;

export class Accounts {
  /** The minimum length of a new password, in bytes. */
  readonly minPasswordLength: number;
  readonly #parts: AccountParts;

  constructor(parts: AccountParts, minPasswordLength: number = limits.passwordBytesMin) {
    this.minPasswordLength = minPasswordLength;
    this.#parts = parts;
  }

  /** See {@link declarerOf}. */
  declarerOf(projection: string): string {
    return declarerOf(projection, this.#parts.directory);
  }

  /** Everything that was acknowledged before the call. */
  async current(signal: AbortSignal): Promise<AccessDirectory> {
    const { streams, directory } = this.#parts;
    await streams.$users.current(signal);
    await Promise.all(ACCESS_STREAMS.map((name) => streams[name].settled()));
    return directory;
  }

  /** Creates or changes a user. `by`: who does it, if known. */
  async setUser(change: UserChange, by: string | null, signal: AbortSignal, seen?: SeenVersion): Promise<void> {
    const { name, password, roles, check } = change;
    checkUserChange(change, this.minPasswordLength);
    const hashed = password === undefined ? undefined : await this.#parts.hasher.hash(password);
    const decide: Decide = (directory) => {
      const known = directory.user(name);
      check?.(known);
      if (change.rolesMustExist === true) checkRoles(roles ?? [], known, directory);
      return userChanges(directory, {
        name,
        roles: [...new Set(roles ?? known?.roles)],
        password: hashed ?? known?.password ?? null,
        ...((change.disabled ?? known?.disabled) === true && { disabled: true }),
      });
    };
    await this.#change(by, signal, decide, seen);
  }

  /** Creates a user, or replaces one that was imported and not changed since. */
  async importUser(user: ImportedUser, by: string | null, signal: AbortSignal): Promise<void> {
    const { name, disabled } = user;
    const roles = [...new Set(user.roles)];
    checkUserChange({ name, roles, password: undefined }, 0);
    const given = kurrentHash(user.salt, user.hash);
    await this.#change(by, signal, (directory) => {
      const known = directory.user(name);
      if (known !== null && known.imported !== true) {
        throw invalidArgument('name', `user "${name}" was created or changed in this store, so no import replaces it`);
      }
      const password = known?.password?.salt === given.salt ? known.password : given;
      const value: StoredUser = { name, roles, password, imported: true, ...(disabled && { disabled }) };
      return isDeepStrictEqual(value, known) ? [] : userChanges(directory, value);
    });
  }

  /** Whether the caller has signed in with a password that still has KurrentDB's hash. */
  needsRehash({ user, by }: Caller): boolean {
    return by === 'password' && isKurrentHash(this.#parts.directory.user(user)?.password);
  }

  /** Gives the password with which the caller has signed in our hash. Running calls go on. */
  async rehash({ user, proof: salt }: Caller, text: string, signal: AbortSignal): Promise<void> {
    const password = await this.#parts.hasher.hash(text, Buffer.from(salt, 'base64url'));
    await this.#change(user, signal, (directory) => {
      const known = directory.user(user);
      const isDue = known?.password?.salt === salt && isKurrentHash(known.password);
      return isDue ? [{ kind: 'user', value: { ...known, password } }] : [];
    });
  }

  /** Disables or enables a user. `check` is as in {@link UserChange}. */
  setDisabled(
    { name, disabled, check }: Pick<UserChange, 'name' | 'check'> & { readonly disabled: boolean },
    by: string | null,
    signal: AbortSignal,
  ): Promise<void> {
    return this.#change(by, signal, (directory) => {
      const known = directory.user(name);
      check?.(known);
      if (known === null) throw invalidArgument('name', `there is no user "${name}"`);
      const { disabled: was = false, roles, password } = known;
      return was === disabled
        ? []
        : [{ kind: 'user', value: { name, roles, password, ...(disabled && { disabled }) } }];
    });
  }

  /**
   * Gives a user, who may be new, this hashed password and the role `admin`. `check` gets the time
   * at which the present password was set, and throws to refuse the change. Without `disabled`, the
   * user is enabled.
   */
  resetAdmin(
    { name, password, disabled }: Omit<StoredUser, 'roles'>,
    check: (passwordSetAt: number) => void,
    signal: AbortSignal,
  ): Promise<void> {
    return this.#change(null, signal, (directory) => {
      check(directory.passwordSetAt(name));
      const roles = [...new Set([ADMINISTRATOR, ...(directory.user(name)?.roles ?? [])])];
      return userChanges(directory, { name, roles, password, ...(disabled && { disabled }) });
    });
  }

  /** Removes a user with its tokens. */
  removeUser(name: string, by: string | null, signal: AbortSignal, seen?: SeenVersion): Promise<void> {
    const decide: Decide = (directory) =>
      directory.user(name) === null ? [] : [{ kind: 'user-removed', value: { name } }, ...revocations(directory, name)];
    return this.#change(by, signal, decide, seen);
  }

  /** Creates or replaces a role. */
  async setRole(
    { name, grants }: RoleRequest,
    by: string | null,
    signal: AbortSignal,
    seen?: SeenVersion,
  ): Promise<void> {
    checkName(name, 'name');
    checkNotBuiltIn(name);
    const value: StoredRole = { name, grants: readGrants(grants) };
    const decide: Decide = (directory) => {
      const known = directory.role(name);
      if (known === null) checkRoom(directory.roles.length, limits.roles, 'roles');
      refuseLimitedClusterActions(value, known);
      return [{ kind: 'role', value }];
    };
    await this.#change(by, signal, decide, seen);
  }

  /** Removes a role. */
  async removeRole(name: string, by: string | null, signal: AbortSignal, seen?: SeenVersion): Promise<void> {
    checkNotBuiltIn(name);
    const decide: Decide = (directory) =>
      directory.role(name) === null ? [] : [{ kind: 'role-removed', value: { name } }];
    await this.#change(by, signal, decide, seen);
  }

  /**
   * Replaces a part of the default ACL. Calls the pipeline before it returns, so that changes keep
   * their order. Resolves when this member has folded the change. The result of `copy` comes first.
   */
  async setDefaultAcl(
    { stream, document, copy }: DefaultAclRequest,
    by: string | null,
    signal: AbortSignal,
  ): Promise<readonly AppendResult[]> {
    const { pipeline, directory, streams } = this.#parts;
    const event = encodeChange({ kind: 'role-defaults', value: readDefaultAcl(stream, document) }, by);
    if (isView(stream) && !directory.defaults.has(stream)) {
      checkRoom([...directory.defaults.keys()].filter(isView).length, limits.roles, 'views with an ACL');
    }
    const id = copy === undefined ? event.id : uuidOfName(`${copy.events.at(-1)?.id ?? ''} ${stream}`);
    const change = { streamId: '$roles', events: [{ ...event, id }], expectedVersion: ANY };
    const append = { streams: copy === undefined ? [change] : [copy, change], condition: null };
    const results = await pipeline.append(append, signal);
    await streams.$roles.folded(defined(results.at(-1), 'a result for the change').lastRevision, signal);
    return results;
  }

  /** Removes the ACL of one view, or with null the whole default ACL. */
  async removeDefaultAcl(view: string | null, by: string | null, signal: AbortSignal): Promise<void> {
    if (view !== null) checkView(view);
    const value = { entries: view === null ? {} : { [view]: null }, isComplete: view === null };
    await this.#change(by, signal, ({ defaults }) => {
      return (view === null ? defaults.size > 0 : defaults.has(view)) ? [{ kind: 'role-defaults', value }] : [];
    });
  }

  /** Creates a token for a user, valid for `validMillis`. */
  async createToken(
    request: Pick<StoredToken, 'user' | 'description'> & {
      readonly validMillis: number;
      readonly requestId?: string | undefined;
    },
    by: string | null,
    signal: AbortSignal,
  ): Promise<CreatedToken> {
    const { user, description, validMillis } = request;
    validateText(description, 0, limits.tokenDescriptionBytes, () => 'description');
    const now = this.#timeOfIssue(0);
    const id = request.requestId && hash('sha256', `${user} ${request.requestId}`).slice(0, 16);
    const created = newToken({ user, description, expiresAt: now + validMillis * 1000, ...(id && { id }) });
    await this.#change(by, signal, (directory) => {
      if (directory.user(user) === null) throw invalidArgument('user', `there is no user "${user}"`);
      const all = directory.tokens.filter((token) => token.user === user && token.parent === undefined);
      const { own = [], replaced = [] } = Object.groupBy(all, (token) => (token.id === id ? 'replaced' : 'own'));
      const count = own.filter(({ expiresAt }) => expiresAt > now).length;
      checkRoom(count, limits.tokensPerUser, `valid tokens of user "${user}"`);
      const gone = [...replaced, ...surplusOf(own, limits.tokensPerUser, now)];
      return [...gone.map(revocation), { kind: 'token', value: created.token }];
    });
    void this.#correctExpiry(created.token.id);
    return created;
  }

  /** Creates a sign-in token for a caller who has a password or a token. */
  async signIn(caller: Caller, signal: AbortSignal): Promise<CreatedToken> {
    const { user } = caller;
    // A sign-in that ends too early does no harm, unless it has ended already.
    const now = this.#timeOfIssue(SIGN_IN_MILLIS * 1000);
    const expiresAt = Math.min(caller.expiresAt, now + SIGN_IN_MILLIS * 1000);
    const created = newToken({ user, description: 'sign-in', expiresAt });
    await this.#change(user, signal, (directory) => {
      const value = { ...created.token, parent: parentOf(caller, directory) };
      const own = directory.tokens.filter((token) => token.user === user && token.parent !== undefined);
      return [{ kind: 'token', value }, ...surplusOf(own, SIGN_INS_MAX, now).map(revocation)];
    });
    void this.#correctExpiry(created.token.id);
    return created;
  }

  /** Revokes the caller's token if it is a sign-in token. */
  signOut({ user, by, proof: id }: Caller, signal: AbortSignal): Promise<void> {
    return this.#change(user, signal, (directory) => {
      return by === 'token' && directory.token(id)?.parent !== undefined ? [revocation({ id })] : [];
    });
  }

  /** Throws if the clocks of the voters leave the time open by more than `toleranceMicros`. */
  #timeOfIssue(toleranceMicros: number): number {
    const { clock } = this.#parts;
    if (doubtMicros(clock) <= toleranceMicros) return earliestMicros(clock);
    throw notServing(`a new token would get a wrong expiry, because ${CLOCKS_DISAGREE}`);
  }

  /** Gives a token that was issued during a jump its true expiry when the clock returns. */
  async #correctExpiry(id: string): Promise<void> {
    const { clock, logger, stopped } = this.#parts;
    const shift = await clock.openJump?.undone.promise;
    if (shift === undefined) return;
    await this.#change(null, stopped, (directory) => {
      const token = directory.token(id);
      // A longer sign-in could outlive the token behind it.
      if (token === null || (shift > 0 && token.parent !== undefined)) return [];
      return [{ kind: 'token', value: { ...token, expiresAt: token.expiresAt + shift } }];
    }).catch((error: unknown) =>
      logger.warn(
        'a token got its expiry time from a wrong clock, and the time could not be corrected; revoke the token',
        { id, error },
      ),
    );
  }

  /** The tokens that have not expired, sorted by user, without sign-in tokens. */
  async validTokens(signal: AbortSignal): Promise<readonly StoredToken[]> {
    const { tokens } = await this.current(signal);
    const now = this.#parts.clock.nowMicros();
    const keyOf = ({ user, id }: StoredToken): string => `${user} ${id}`;
    return tokens
      .filter(({ expiresAt, parent }) => expiresAt > now && parent === undefined)
      .sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
  }

  /** Revokes a token, and the sign-in tokens that it was exchanged for. */
  revokeToken(id: string, by: string | null, signal: AbortSignal): Promise<void> {
    return this.#change(by, signal, (directory) => {
      return directory.tokens.filter((token) => token.id === id || token.parent === id).map(revocation);
    });
  }

  /** Appends the changes that `decide` returns, and waits until this member has folded them. */
  async #change(by: string | null, signal: AbortSignal, decide: Decide, seen?: SeenVersion): Promise<void> {
    const { pipeline, streams } = this.#parts;
    for (;;) {
      const directory = await this.current(signal);
      const revisions = new Map(ACCESS_STREAMS.map((name) => [name, streams[name].nextRevision]));
      if (seen !== undefined && !isStillToDo(directory, seen)) return;
      const decided = decide(directory);
      for (const change of decided) refuseLockout(directory, change, by);
      const changes = Map.groupBy(decided, streamOf);
      if (changes.size === 0) return;
      const parts = [...changes].map(([streamId, some]) => {
        const next = revisions.get(streamId) ?? 0;
        const events = some.map((change) => {
          const event = encodeChange(change, by);
          return change.kind === seen?.kind ? { ...event, id: seen.next ?? event.id } : event;
        });
        const expectedVersion = next === 0 ? NO_STREAM : ({ kind: 'revision', revision: next - 1 } as const);
        return { streamId, events, expectedVersion };
      });
      const append = { streams: parts, condition: null };
      try {
        const results = await pipeline.append(append, signal);
        await Promise.all(
          parts.map(({ streamId }, i) => streams[streamId].folded(results[i]?.lastRevision ?? 0, signal)),
        );
        return;
      } catch (error) {
        // Another change was faster. Decide again.
        if (!isStoreError(error) || !error.is('WRONG_EXPECTED_VERSION')) throw error;
      }
    }
  }
}

const ANY = { kind: 'any' } as const;
const NO_STREAM = { kind: 'no-stream' } as const;

/** Throws INVALID_ARGUMENT for a name, a password or roles that no user can have. */
export function checkUserChange({ name, password, roles = [] }: UserChange, minPasswordLength: number): void {
  checkName(name, 'name');
  validateCount(roles.length, 0, limits.rolesPerUser, 'roles', () => 'roles');
  for (const [i, role] of roles.entries()) checkName(role, `roles[${i}]`);
  if (password !== undefined) validateText(password, minPasswordLength, limits.passwordBytes, () => 'password');
}

function checkRoles(roles: readonly string[], known: StoredUser | null, directory: AccessDirectory): void {
  const names = directory.roles.map(({ name }) => name);
  const existing = new Set(names);
  const at = roles.findIndex((role) => !existing.has(role) && known?.roles.includes(role) !== true);
  if (at < 0) return;
  const listed = names.length > ROLES_LISTED_MAX ? [...names.slice(0, ROLES_LISTED_MAX), '…'] : names;
  const allowed = `${listed.join(', ')}; create other roles first (graveyar roles set)`;
  throw invalidArgument(`roles[${at}]`, `there is no role "${roles[at] ?? ''}"`, allowed);
}

function userChanges(directory: AccessDirectory, value: StoredUser): readonly AccessChange[] {
  const known = directory.user(value.name);
  if (known !== null) {
    const replaced = known.password?.salt === value.password?.salt ? null : (known.password?.salt ?? null);
    return [{ kind: 'user', value }, ...directory.tokens.filter(({ parent }) => parent === replaced).map(revocation)];
  }
  checkRoom(directory.users.length, limits.users, 'users');
  // A token that was created while an earlier user of this name was removed must not return.
  return [{ kind: 'user', value }, ...revocations(directory, value.name)];
}

/** Revokes all tokens of the user. */
function revocations({ tokens }: AccessDirectory, user: string): readonly AccessChange[] {
  return tokens.filter((token) => token.user === user).map(revocation);
}

/**
 * Returns the tokens to delete, so that one more makes at most `max`. Expired tokens go first, but
 * only for room, because the clock may be wrong.
 */
function surplusOf(tokens: readonly StoredToken[], max: number, now: number): readonly StoredToken[] {
  const order = ({ expiresAt }: StoredToken): number => Math.min(expiresAt, now + 1);
  return tokens.toSorted((a, b) => order(a) - order(b)).slice(0, 1 - max);
}

function revocation({ id }: Pick<StoredToken, 'id'>): AccessChange {
  return { kind: 'token-revoked', value: { id } };
}

function newToken(facts: Pick<StoredToken, 'user' | 'description' | 'expiresAt'>): CreatedToken {
  const secret = `${TOKEN_PREFIX}${randomBytes(32).toString('base64url')}`;
  return { secret, token: { id: randomBytes(8).toString('hex'), hash: hashOfToken(secret), ...facts } };
}

/**
 * Returns the id of a token. Throws INVALID_ARGUMENT if it cannot be one, without the text in the
 * error: people confuse the id with the secret.
 */
export function checkTokenId(id: string): string {
  if (TOKEN_ID.test(id)) return id;
  throw invalidArgument('id', 'is not the id of a token', '16 hexadecimal digits, as tokens are listed');
}

function checkName(name: string, field: string): void {
  if (!NAME.test(name)) throw invalidArgument(field, 'is not a valid name', NAME_RULE);
}

function checkNotBuiltIn(name: string): void {
  if (isBuiltIn(name)) throw invalidArgument('name', `"${name}" is a built-in role, which cannot be changed`);
}

function checkRoom(count: number, max: number, what: string): void {
  if (count >= max) throw invalidArgument('name', `there are ${max} ${what} already`, `at most ${max}`);
}
