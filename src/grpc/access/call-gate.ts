/**
 * Admits calls: authenticates the caller and checks the rule of the method, before a request is
 * read. Exists only if callers must authenticate.
 */
import { status as Code } from '@grpc/grpc-js';
import { isStoreError, permissionDenied, unauthenticated } from '../../domain/errors.ts';
import type { GroupSource } from '../../domain/consumer-group.ts';
import { assert } from '../../lib/assert.ts';
import type { Selection } from '../../pipeline/erase/find-targets.ts';
import type { CallerPipeline, Visibility } from '../../pipeline/event-pipeline.ts';
import type { AccessControl, CallInfo, ProjectionGuard } from '../../security/access-control.ts';
import { AuditedPipeline } from '../../security/audit/audited-pipeline.ts';
import type { Caller } from '../../security/caller.ts';
import type { ConsumerGroupGuard } from '../../security/consumer-group-guard.ts';
import type { StreamNeed } from '../../domain/access/decide.ts';
import { GuardedPipeline } from '../../security/guarded-pipeline.ts';
import type { AccessAction, MethodAction } from '../../domain/access/role.ts';
import type { ClientConnection } from '../../security/user-limits.ts';
import type { CallFacts } from '../../wire/call-facts.ts';
import { callerOf } from '../calls/call.ts';
import type { CallConnection } from '../calls/call-stream.ts';
import { certificateNames, whyNamesAreIgnored } from './certificate-names.ts';
import type { MethodRule } from './method-rules.ts';
import type { Rehashes } from './rehashes.ts';
import type { Call } from '../calls/call.ts';

/** A call whose caller may call the method. */
export class AdmittedCall {
  /** Null: the method needs no authentication. */
  readonly caller: Caller | null;
  readonly #access: AccessControl;
  readonly #rule: MethodRule;
  readonly #call: CallInfo;
  #pipeline: CallerPipeline | null = null;
  #groups: ConsumerGroupGuard | null = null;
  readonly #stops: (() => void)[] = [];
  #hasEnded = false;

  constructor(access: AccessControl, caller: Caller | null, rule: MethodRule, call: CallInfo) {
    this.#access = access;
    this.caller = caller;
    this.#rule = rule;
    this.#call = call;
  }

  /** The pipeline with the caller's rights. Throws UNAUTHENTICATED if there is no caller. */
  get pipeline(): CallerPipeline {
    if (this.caller === null) throw unauthenticated('the call has no credentials');
    return (this.#pipeline ??= this.#access.pipelineFor(this.caller, this.#call));
  }

  /**
   * Counts the call until it has ended. Throws OVERLOADED if the caller has too many.
   * `connection`: null when it has closed.
   */
  enter(connection: ClientConnection | null): void {
    // Access must stay revocable, also by the operator, which shares the user admin with people.
    if (this.#rule.needs === 'users') return;
    if (this.caller !== null && connection !== null) this.#stops.push(this.#access.enter(this.caller, connection));
  }

  /** Whether the caller may do this too. A refusal is not audited. */
  may(action: AccessAction): boolean {
    return this.caller !== null && this.#access.may(this.caller, action);
  }

  /**
   * Runs `work` at once if the caller has the action, and audits its outcome. This is for a request
   * that administers the store through a method that usually does not.
   */
  async administer<T>(action: MethodAction, target: string, work: () => Promise<T>): Promise<T> {
    const { caller } = this;
    if (caller === null) throw unauthenticated('the call has no credentials');
    this.#access.checkAction(caller, action, this.#call);
    const { method, forwarded, client } = this.#call;
    let outcome = 'ok';
    try {
      return await work();
    } catch (error) {
      outcome = isStoreError(error) ? error.code : 'INTERNAL';
      throw error;
    } finally {
      this.#access.audit.called({ caller, address: caller.address, method, forwarded, client, target, outcome });
    }
  }

  /** Rejects unless the caller may erase by this selection. Returns what the caller may read. */
  checkSelection(selection: Selection, signal: AbortSignal): Promise<Visibility> {
    const { pipeline } = this;
    assert(pipeline instanceof GuardedPipeline, 'a method that erases is audited as a whole');
    return pipeline.checkSelection(selection, signal);
  }

  /** Rejects with PERMISSION_DENIED unless the caller may do this to the stream. */
  checkStream(need: StreamNeed, streamId: string): Promise<void> {
    const { pipeline } = this;
    const guarded = pipeline instanceof AuditedPipeline ? pipeline.inner : pipeline;
    assert(guarded instanceof GuardedPipeline, "a caller's pipeline is guarded");
    return guarded.checkStream(need, streamId);
  }

  /** Consumer groups with the caller's rights. Throws UNAUTHENTICATED if there is no caller. */
  get groups(): ConsumerGroupGuard {
    if (this.caller === null) throw unauthenticated('the call has no credentials');
    return (this.#groups ??= this.#access.groupsFor(this.caller, this.#call));
  }

  /** Server projections with the caller's rights. Throws like {@link groups}. */
  get projections(): ProjectionGuard {
    if (this.caller === null) throw unauthenticated('the call has no credentials');
    return this.#access.projectionsFor(this.caller, this.#call);
  }

  /**
   * Rejects unless the caller may consume from the consumer group, or read its events. Calls `end`
   * with the error when it no longer may.
   */
  async usesGroup(
    action: 'group-consume' | 'read',
    { name, source }: { readonly name: string; readonly source: GroupSource },
    end: (error: unknown) => void,
  ): Promise<void> {
    await this.groups.check(action, name, source);
    if (!this.#hasEnded) this.#stops.push(this.groups.follow(action, name, source, end));
  }

  /** Calls `end` with the error when the caller may no longer call the method. */
  follow(end: (error: unknown) => void): void {
    const action = actionOf(this.#rule);
    if (this.caller !== null && action !== null) {
      this.#stops.push(this.#access.follow(this.caller, action, this.#call, end));
    }
  }

  /** Records the end of the call. `target`: what it was about. */
  ended(code: number, target: string): void {
    this.#hasEnded = true;
    for (const stop of this.#stops) stop();
    const { caller } = this;
    const { method, forwarded, client, isLogged } = this.#call;
    const entry = { caller, address: caller?.address ?? '', method, forwarded, client, target };
    if (code === (Code.PERMISSION_DENIED as number) || code === (Code.UNAUTHENTICATED as number)) {
      // The leader may have refused a forwarded call. Its log has this member's address.
      if (!isLogged) this.#access.audit.refused(entry);
    } else if (this.#rule.audited) {
      this.#access.audit.called({ ...entry, outcome: code === (Code.OK as number) ? 'ok' : (Code[code] ?? '') });
    }
  }
}

interface NewCall extends CallFacts {
  readonly rule: MethodRule | null;
  /** The header `X-Forwarded-For`, which anybody may have sent. */
  readonly forwardedFor: string | null;
  /** The gate sets it as soon as it knows the caller. */
  caller: Caller | null;
}

export class CallGate {
  readonly #access: AccessControl;
  readonly #authenticated: (session: CallConnection) => void;
  readonly #rehashes: Rehashes;
  /** A session's socket is a proxy, which is too slow to ask for each call. */
  readonly #addresses = new WeakMap<CallConnection, string>();

  /** `authenticated` gets the connection of each call with valid credentials. */
  constructor(access: AccessControl, authenticated: (session: CallConnection) => void, rehashes: Rehashes) {
    this.#rehashes = rehashes;
    this.#authenticated = authenticated;
    this.#access = access;
  }

  /**
   * Admits a call, at once unless a password must be verified. Throws or rejects with
   * UNAUTHENTICATED, PERMISSION_DENIED or OVERLOADED.
   */
  admit(asking: NewCall, method: string, base: Call): AdmittedCall | Promise<AdmittedCall> {
    const { rule, authorization, forwarded, forwardedFor, client } = asking;
    const call = { method, forwarded, client, audited: rule?.audited ?? false, polls: base.polls, isLogged: false };
    if (rule === null) throw permissionDenied('', method, 'the server');
    if (rule.needs === 'nothing') return new AdmittedCall(this.#access, null, rule, call);
    const peer = this.#addressOf(base);
    const address = this.#access.proxies.clientOf(peer, forwardedFor);
    const refuse = (error: unknown): never => {
      // A member without a leader reports a refusal as temporary, but it still reveals a bad guess.
      const errors = [error, error instanceof Error ? error.cause : null];
      if (errors.some((one) => isStoreError(one) && one.is('UNAUTHENTICATED'))) {
        const target = this.#access.targetOfLogin(authorization);
        this.#access.audit.refused({ method, forwarded, client, caller: null, address, target });
        this.#access.proxies.noteFailure(peer, forwardedFor);
      } else if (isStoreError(error) && error.is('OVERLOADED')) {
        this.#access.audit.limited(null, address);
      }
      throw error;
    };
    const admit = (caller: Caller): AdmittedCall => {
      asking.caller = caller;
      const { session } = base.stream;
      if (session !== undefined) this.#authenticated(session);
      this.#rehashes.signedIn(caller, authorization);
      const action = actionOf(rule);
      if (action !== null) this.#access.checkAction(caller, action, call);
      return new AdmittedCall(this.#access, caller, rule, call);
    };
    try {
      // The certificate of a forwarded call is that of the member.
      const names = (): readonly string[] => (forwarded ? [] : certificateNames(base));
      const managesCluster = rule.needs === 'cluster-read' || rule.needs === 'cluster-admin';
      // A proxy's connection has many clients, so an earlier login on it vouches for nobody.
      const connection = address === peer ? callerOf(base) : base;
      const ignoredNames = (): readonly string[] => whyNamesAreIgnored(base);
      const certificateEnd = (): number => 1000 * Date.parse(base.certificate?.valid_to ?? '');
      const certificate = { certificateNames: names, certificateEnd, ignoredNames };
      const caller = this.#access.authenticate({ authorization, address, connection, managesCluster, ...certificate });
      return caller instanceof Promise ? caller.catch(refuse).then(admit) : admit(caller);
    } catch (error) {
      return refuse(error);
    }
  }

  #addressOf(base: Call): string {
    const { session } = base.stream;
    if (session === undefined) return '';
    return this.#addresses.getOrInsertComputed(session, () => session.socket.remoteAddress ?? '');
  }
}

/** The action that the rule demands; null: none. */
function actionOf({ needs }: MethodRule): MethodAction | null {
  return needs === 'nothing' || needs === 'user' || needs === 'streams' ? null : needs;
}
