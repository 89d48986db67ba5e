/**
 * Who may use this member: composes users, roles, tokens, authentication and authorization over one
 * pipeline. Protocols (gRPC) call it for every call of a client.
 */
import { isStoreError, notServing, permissionDenied, StoreError } from '../domain/errors.ts';
import type { Clock } from '../lib/clock.ts';
import { unlessAborted, withDeadline } from '../lib/flow/deadline.ts';
import type { ComposedPipeline } from '../pipeline/create-pipeline.ts';
import type { CallerPipeline, Visibility } from '../pipeline/event-pipeline.ts';
import type { Logger } from '../runtime/telemetry/logger.ts';
import { RepeatedWarnings } from '../runtime/telemetry/repeated-warnings.ts';
import { Accounts } from './accounts/accounts.ts';
import type { AccountParts } from './accounts/accounts.ts';
import { recordRequirement } from './accounts/record-requirement.ts';
import { Audit } from './audit/audit.ts';
import type { AuditScope } from './audit/audit.ts';
import { ALL_STREAMS, AuditedPipeline } from './audit/audited-pipeline.ts';
import { AuditTrail } from './audit/audit-trail.ts';
import type { AuditStreamOptions } from './audit/audit-trail.ts';
import type { Polling } from './audit/polled-reads.ts';
import { Authenticator } from './authentication/authenticator.ts';
import { TrustedProxies } from './authentication/trusted-proxies.ts';
import type { Caller, CallerCredentials } from './caller.ts';
import { mayManage, mayUseProjection, userNamedBy } from '../domain/access/decide.ts';
import type { Rights } from '../domain/access/decide.ts';
import { AccessDirectory } from './directory.ts';
import { FirstAdministrator } from './accounts/first-administrator.ts';
import { ConsumerGroupGuard } from './consumer-group-guard.ts';
import { FollowedUsers } from './followed-users.ts';
import { GuardedPipeline } from './guarded-pipeline.ts';
import type { GuardedCaller } from './guarded-pipeline.ts';
import { IssuerKeys } from './authentication/jwt/issuer-keys.ts';
import { JwtVerifier } from './authentication/jwt/jwt-verifier.ts';
import type { JwtIdentity, JwtRules } from './authentication/jwt/jwt-verifier.ts';
import type { KeySource } from './authentication/jwt/key-source.ts';
import { callerRights, jobRights } from './move-refusals.ts';
import { OpenOperations } from './open-operations.ts';
import type { OperatorToken } from './authentication/operator-token.ts';
import { PasswordHasher } from './authentication/password-hasher.ts';
import { NO_OWNER, ownerOf, rightsOfOwner } from './owner.ts';
import type { Owner } from './owner.ts';
import { targetOf } from '../domain/access/role.ts';
import type { AccessAction, MethodAction, ProjectionAction } from '../domain/access/role.ts';
import { NO_USER_LIMITS, UserLimits } from './user-limits.ts';
import type { ClientConnection } from './user-limits.ts';

export interface AccessControlOptions {
  readonly pipeline: ComposedPipeline;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Receives the audit lines. Default: `logger`. */
  readonly auditLogger?: Logger;
  /** Whether callers must authenticate. If not, every caller may do everything. */
  readonly required: boolean;
  /** Whether this member leads. By default, it does once it belongs to a cluster. */
  readonly leads?: () => boolean;
  /** The password of the first administrator, if there has never been a user. Null: none. */
  readonly adminPassword?: string | null;
  /** In bytes. Default: `limits.passwordBytesMin`. */
  readonly minPasswordLength?: number;
  /**
   * Whether this member waits to be bootstrapped: until then, it needs no cluster to refuse a call
   * that manages it. Other callers may be users of a cluster that it will join. Default: false.
   */
  readonly mayBootstrap?: boolean;
  /** Whether this member may be about to join a cluster that exists. Default: false. */
  readonly joins?: boolean;
  /**
   * Whether this member is still copying the history of its cluster. It then passes through every
   * password and token that was ever valid. By default, this is never the case.
   */
  readonly isCopying?: () => boolean;
  /** Null: there is none. */
  readonly operatorToken?: OperatorToken | null;
  /** Default: administration. */
  readonly auditScope?: AuditScope;
  /** The stream that keeps the audit. Default: null, it is only in the log. */
  readonly auditStream?: AuditStreamOptions | null;
  /** Default: none. */
  readonly limits?: UserLimits;
  /** Which JWTs are accepted, and where their issuer's keys are. Null: none are. */
  readonly jwt?: { readonly rules: JwtRules; readonly keys: KeySource } | null;
  /** By default, the access control creates its own. */
  readonly hasher?: PasswordHasher;
  /** The addresses and subnets whose header `X-Forwarded-For` counts. Default: none. */
  readonly trustedProxies?: readonly string[];
}

/** A call, for the audit. */
export interface CallInfo {
  /** The full name of the method. */
  readonly method: string;
  readonly forwarded: boolean;
  /** See `AuditEntry`. */
  readonly client: string | null;
  /** Whether the method's end is in the audit, so that its appends need not be. */
  readonly audited: boolean;
  /** What the client says that it keeps repeating. */
  readonly polls?: Polling | undefined;
  /** Whether a refusal of the call is in the log already. */
  isLogged: boolean;
}

/**
 * The store as an owner may use it, with the owner's rights at each moment. Everything fails with
 * PERMISSION_DENIED when the owner lacks a right or is gone, and with NOT_SERVING when this member
 * cannot tell. Nothing is audited, or counted against the user's limits.
 */
export interface OwnerAccess {
  readonly rights: () => Promise<Rights>;
  readonly pipeline: GuardedPipeline;
  readonly groups: ConsumerGroupGuard;
}

/** Server projections as one caller may use them. */
export interface ProjectionGuard {
  readonly may: (action: ProjectionAction, name: string) => boolean;
  /** Throws PERMISSION_DENIED, whether or not the projection exists. */
  readonly check: (action: ProjectionAction, name: string) => void;
  readonly owner: () => Owner;
}

/** How long a call waits until this member has read the users, or has learned the newest ones. */
const CATCH_UP_MILLIS = 5_000;

export class AccessControl {
  readonly required: boolean;
  readonly accounts: Accounts;
  readonly audit: Audit;
  readonly trail: AuditTrail;
  readonly proxies: TrustedProxies;
  readonly #pipeline: ComposedPipeline;
  readonly #directory = new AccessDirectory();
  readonly #users: FollowedUsers;
  /** The JWT issuer's keys. Null: no JWTs are accepted. */
  readonly #keys: IssuerKeys | null;
  readonly #jwtRules: JwtRules | null;
  readonly #authenticator: Authenticator;
  readonly #operatorToken: OperatorToken | null;
  readonly #operations: OpenOperations;
  readonly #first: FirstAdministrator;
  /** Resolves when this member no longer tries to create the first administrator. */
  #firstCreated = Promise.resolve();
  readonly #mayBootstrap: boolean;
  readonly #isCopying: () => boolean;
  readonly #limits: UserLimits;
  readonly #clock: Clock;
  readonly #stopped = new AbortController();

  /** Follows the store until {@link stop}. The caller owns the pipeline. */
  constructor({ pipeline, clock, logger, auditLogger = logger, required, ...options }: AccessControlOptions) {
    const { adminPassword = null, operatorToken = null, hasher = new PasswordHasher(), jwt = null } = options;
    const directory = this.#directory;
    this.required = required;
    this.#limits = options.limits ?? new UserLimits(NO_USER_LIMITS, clock);
    this.#mayBootstrap = options.mayBootstrap ?? false;
    this.#isCopying = options.isCopying ?? (() => false);
    this.#pipeline = pipeline;
    this.#clock = clock;
    const warnings = new RepeatedWarnings(logger, clock);
    this.proxies = new TrustedProxies(options.trustedProxies ?? [], warnings);
    this.trail = new AuditTrail({ pipeline, clock, logger: auditLogger, stream: options.auditStream ?? null });
    this.audit = new Audit(auditLogger, clock, options.auditScope ?? 'administration', this.trail);
    const first = { password: adminPassword, joins: options.joins ?? false };
    this.#first = new FirstAdministrator({ pipeline, directory, hasher, clock, logger, ...first });
    this.#users = new FollowedUsers({
      pipeline,
      directory,
      warnings,
      required,
      beforeFold: () => this.#first.stepDown(),
    });
    const parts = { pipeline, directory, streams: this.#users.streams, hasher, clock, logger, stopped: this.stopped };
    this.accounts = new Accounts(parts, options.minPasswordLength);
    this.#keys = required && jwt !== null ? new IssuerKeys(jwt.keys, clock, logger) : null;
    const jwts = this.#keys === null || jwt === null ? null : new JwtVerifier(jwt.rules, this.#keys, clock);
    this.#jwtRules = jwt?.rules ?? null;
    this.#authenticator = new Authenticator(directory, hasher, clock, jwts);
    this.#operatorToken = operatorToken;
    const version = (): number => directory.version + pipeline.acls.version + this.#users.problemChanges;
    this.#operations = new OpenOperations(clock, version, this.#users.catchUp);
    this.#start(adminPassword !== null, parts, options.leads);
  }

  /**
   * A password creates the administrator without authentication too, which may come later. A new
   * store records that it needs authentication before it has a user who could store secrets.
   */
  #start(hasPassword: boolean, parts: AccountParts, leads = (): boolean => this.#pipeline.identity !== null): void {
    const recorded = this.required ? recordRequirement(parts, leads) : null;
    if (this.required || hasPassword) this.#firstCreated = this.#first.create(this.#users.streams.$users, recorded);
    if (this.required) this.#pipeline.move.onChange(() => this.#operations.checkNow());
  }

  /**
   * Why this member refuses users because their rights may be outdated, or null if it accepts them.
   */
  get problem(): string | null {
    return this.#users.problem;
  }

  /** Sets what is called when {@link problem} has changed. */
  onProblem(listener: () => void): void {
    this.#users.onProblem(listener);
  }

  /**
   * The caller with these credentials, at once if possible. Throws or rejects with UNAUTHENTICATED,
   * with OVERLOADED, or with NOT_SERVING when this member cannot tell.
   */
  authenticate(credentials: CallerCredentials): Caller | Promise<Caller> {
    const operator = this.#operatorToken?.recognize(credentials) ?? null;
    if (operator !== null) return operator;
    this.#users.assertFollowing();
    const { reading } = this.#users;
    if (reading !== null) return this.#afterReading(reading, credentials);
    this.#first.check();
    if (this.#isCopying() && hasAny(credentials)) {
      return this.#learnNewest().then(() => this.#authenticator.authenticate(credentials));
    }
    const { version } = this.#directory;
    const again = (error: unknown): Promise<Caller> => this.#again(credentials, error, version);
    try {
      const caller = this.#authenticator.authenticate(credentials);
      return caller instanceof Promise ? caller.catch(again) : caller;
    } catch (error) {
      return again(error);
    }
  }

  /** With some of the users, roles and tokens, this member would refuse valid calls. */
  async #afterReading(reading: Promise<unknown>, credentials: CallerCredentials): Promise<Caller> {
    const late = (): Error => notServing('this member has not yet read its users, roles and tokens');
    await withDeadline(this.#clock, CATCH_UP_MILLIS, this.#stopped.signal, late, () => reading);
    return this.authenticate(credentials);
  }

  /**
   * A user or token that was created a moment ago may not have reached this member yet, or it has
   * just started. So it catches up before it refuses credentials, which it did with this `version`
   * of the directory. If it cannot catch up, its error has the refusal as `cause`.
   */
  async #again(credentials: CallerCredentials, error: unknown, version: number): Promise<Caller> {
    const isRefusal = isStoreError(error) && error.is('UNAUTHENTICATED');
    const isFinal = credentials.managesCluster === true && this.#mayBootstrap && this.#pipeline.identity === null;
    if (!isRefusal || !hasAny(credentials) || isFinal) throw error;
    await this.#learnNewest().catch((failure: unknown) => {
      throw isStoreError(failure)
        ? new StoreError(failure.code, failure.message, failure.details, { cause: error })
        : failure;
    });
    if (this.#directory.version === version) throw error;
    return this.#authenticator.authenticate(credentials);
  }

  /** Resolves when this member has the newest users, roles and tokens of its cluster. */
  async #learnNewest(): Promise<void> {
    const late = (): Error => notServing('this member cannot reach its cluster to verify the credentials');
    await withDeadline(this.#clock, CATCH_UP_MILLIS, this.#stopped.signal, late, async (signal) => {
      await this.accounts.current(signal);
      if (!this.#users.streams.$users.isEmpty) return;
      // A new cluster has a leader a moment before it has its administrator.
      await unlessAborted(signal, () => this.#firstCreated);
    });
  }

  /** Aborted by {@link stop}. */
  get stopped(): AbortSignal {
    return this.#stopped.signal;
  }

  /** What the audit names as the target of a failed login. */
  targetOfLogin(authorization: string | null): string {
    const user = this.#authenticator.claimedUser(authorization);
    return user === null ? '' : `user "${user}"`;
  }

  /** Whether the caller may do this to the cluster, or to users. */
  may(caller: Caller, action: AccessAction): boolean {
    return mayManage(this.rightsOf(caller), action);
  }

  /** Throws PERMISSION_DENIED unless the caller may do this to the cluster, or to users. */
  checkAction(caller: Caller, action: MethodAction, call: CallInfo): void {
    if (this.may(caller, action)) return;
    throw this.#refuse(caller, call, action, targetOf(action));
  }

  /** Counts a call of the caller until the returned function is called. See {@link UserLimits}. */
  enter(caller: Caller, connection: ClientConnection): () => void {
    // A cluster under load must remain repairable.
    if (caller.by === 'operator-token') return () => undefined;
    return this.#audited(caller, () => this.#limits.enter(caller.user, connection));
  }

  /** Runs `spend`. If it throws, the caller has reached a limit, and the audit counts that. */
  #audited<T>(caller: Caller, spend: () => T): T {
    try {
      return spend();
    } catch (error) {
      this.audit.limited(caller, caller.address);
      throw error;
    }
  }

  /**
   * Calls `end` with the error when the caller may no longer do this to the cluster. Returns a
   * function that stops this.
   */
  follow(caller: Caller, action: MethodAction, call: CallInfo, end: (error: unknown) => void): () => void {
    const check = (): void => {
      this.checkAction(caller, action, call);
    };
    return this.#operations.follow({ check, end, expiresAt: caller.expiresAt });
  }

  /** The pipeline, restricted to the caller's rights. One for each call. */
  pipelineFor(caller: Caller, call: CallInfo): CallerPipeline {
    const guarded = this.#guarded(this.#identify(caller, call));
    if (call.audited) return guarded;
    const { method, forwarded, client } = call;
    const { address } = caller;
    return new AuditedPipeline(guarded, this.audit.coversUse, (use, used, outcome) => {
      const target = call.polls === 'lookups' ? ALL_STREAMS : used;
      this.audit.used(use, { caller, address, method, target, outcome, forwarded, client }, call.polls !== undefined);
    });
  }

  /** Consumer groups with the caller's rights. */
  groupsFor(caller: Caller, call: CallInfo): ConsumerGroupGuard {
    return this.#groupGuard(this.#identify(caller, call));
  }

  /** Server projections with the caller's rights. */
  projectionsFor(caller: Caller, call: CallInfo): ProjectionGuard {
    const { rights } = this.#identify(caller, call);
    const may: ProjectionGuard['may'] = (action, name) => mayUseProjection(rights(), action, name);
    const check: ProjectionGuard['check'] = (action, name) => {
      if (!may(action, name)) throw this.#refuse(caller, call, action, `server projection "${name}"`);
    };
    return { may, check, owner: () => this.ownerOf(caller) };
  }

  /** Returns the owner of what the caller creates. The caller is null without authentication. */
  ownerOf(caller: Caller | null): Owner {
    if (caller === null) return NO_OWNER;
    // This throws if the user was replaced by another of the same name during the call.
    this.rightsOf(caller);
    return ownerOf(caller, this.#directory, this.#jwtRules);
  }

  /** Returns null without authentication, where every owner may do everything. */
  actingFor(owner: Owner): OwnerAccess | null {
    if (!this.required) return null;
    const refuse: GuardedCaller['refuse'] = (...refused) => permissionDenied(owner.user, ...refused);
    const current = (): Rights => {
      this.#users.assertFollowing();
      const rights = rightsOfOwner(owner, this.#directory, this.#jwtRules);
      if (typeof rights !== 'string') return jobRights(rights, this.#pipeline.move.state);
      throw new StoreError('PERMISSION_DENIED', rights, permissionDenied(owner.user, 'read', 'any stream').details);
    };
    const caller = { expiresAt: Infinity, rights: current, spend: () => undefined, refuse };
    const rights = async (): Promise<Rights> => {
      await this.#users.catchUp(this.#stopped.signal);
      return current();
    };
    return { rights, pipeline: this.#guarded(caller), groups: this.#groupGuard(caller) };
  }

  /** Grows with each change of users, roles and tokens. */
  get version(): number {
    return this.#directory.version;
  }

  /** What the user who had these names in ACLs may read now. The store knows no roles of a JWT. */
  visibleTo(aclNames: readonly string[]): Visibility {
    const user = userNamedBy(aclNames);
    return {
      hidden: async (streamIds) => {
        await this.#users.catchUp(this.stopped);
        if (this.required && this.#directory.enabledUser(user) === null) return new Set(streamIds());
        const creator = this.actingFor({ user, account: this.#directory.accountOf(user) ?? '' });
        return (await creator?.pipeline.visibility.hidden(streamIds)) ?? new Set();
      },
    };
  }

  #groupGuard(caller: GuardedCaller): ConsumerGroupGuard {
    const { visibility } = this.#guarded(caller);
    const caughtUp = (): Promise<void> | null => this.#users.catchUp(this.#stopped.signal);
    const parts = { acls: this.#pipeline.acls, operations: this.#operations, visibility, caughtUp };
    return new ConsumerGroupGuard(parts, caller);
  }

  #guarded(caller: GuardedCaller): GuardedPipeline {
    const pipeline = this.#pipeline;
    const operations = this.#operations;
    const caughtUp = this.#users.catchUp;
    return new GuardedPipeline({ pipeline, acls: pipeline.acls, operations, caughtUp }, caller);
  }

  #identify(caller: Caller, call: CallInfo): GuardedCaller {
    return {
      expiresAt: caller.expiresAt,
      rights: () => callerRights(this.rightsOf(caller), this.#pipeline.move.state),
      spend: (append) => this.#audited(caller, () => this.#limits.append(caller.user, append)),
      refuse: (...refused) => this.#refuse(caller, call, ...refused),
    };
  }

  /** Stops following the store. */
  readonly stop = (): void => {
    this.#stopped.abort(notServing('the server is stopping'));
    this.#first.stop();
    this.audit.stop();
    this.trail.stop();
    this.#keys?.stop();
    this.#users.stop();
  };

  /** What the caller may do now. Throws when its credentials have expired or were revoked. */
  rightsOf(caller: Caller): Rights {
    const { user, by, jwt } = caller;
    if (by === 'operator-token' && this.#operatorToken !== null) return this.#operatorToken.rights;
    this.#users.assertFollowing();
    if (this.#authenticator.isValid(caller)) {
      const rights = jwt === undefined ? this.#directory.rightsOf(user) : this.#directory.rightsWith(jwt);
      if (rights !== null) return rights;
    }
    // Not UNAUTHENTICATED: the client may have new credentials, and then repeats the call.
    throw notServing('the credentials of the call are no longer valid; retry with new ones');
  }

  #refuse(caller: Caller, call: CallInfo, action: AccessAction, target: string, streamId?: string): StoreError {
    const { method, forwarded, client } = call;
    call.isLogged = true;
    this.audit.refused({ caller, address: caller.address, method, target, forwarded, client });
    const denied = permissionDenied(caller.user, action, target, streamId);
    const cause = caller.jwt === undefined ? null : this.#whyNoRole(caller.jwt);
    if (cause === null) return denied;
    return new StoreError(denied.code, `${denied.message}; the JWT maps to no role: ${cause}`, denied.details);
  }

  #whyNoRole({ roles, whyNoRole }: JwtIdentity): string | null {
    if (whyNoRole !== null || this.#directory.roles.some(({ name }) => roles.includes(name))) return whyNoRole;
    return `--jwt-roles names "${roles.join('", "')}", which the store does not have`;
  }
}

function hasAny(credentials: CallerCredentials): boolean {
  return credentials.authorization !== null || credentials.certificateNames().length > 0;
}
