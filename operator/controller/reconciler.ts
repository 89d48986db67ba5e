/**
 * Reconciles one cluster: observe, plan, apply. It remembers only the last failures, which affect
 * messages and the order of steps.
 *
 * The status is written first, with the observed resourceVersion. If that fails, the plan is
 * dropped: bootstrapping relies on the status. A status that only reports log progress is written
 * last.
 * A step is carried out only if a plan from a live list contains it, not just one from the caches.
 * The lease is checked before every write. Nothing starts once the operator is stopping.
 */
import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../src/lib/clock.ts';
import type { Logger } from '../../src/runtime/telemetry/logger.ts';
import { InvalidCluster } from '../api/graveyar-cluster.ts';
import type { ClusterStatus } from '../api/cluster-status.ts';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { applyAction } from '../apply/apply-action.ts';
import type { EventRecorder } from '../kubernetes/event-recorder.ts';
import type { KubernetesApi } from '../kubernetes/kubernetes-api.ts';
import { time } from '../kubernetes/micro-time.ts';
import type { ObjectRef } from '../kubernetes/object.ts';
import type { PodAddress } from '../observe/members/query-members.ts';
import type { ClusterCaches } from '../observe/cluster-caches.ts';
import { listLive } from '../observe/cluster-objects.ts';
import type { ClusterSecrets } from '../observe/cluster-secrets.ts';
import type { ClusterObjects } from '../observe/cluster-objects.ts';
import { findUnlabelled } from '../observe/find-unlabelled.ts';
import { GrowthProbes } from '../observe/growth-probes.ts';
import { readAuthorities } from '../observe/members/member-authorities.ts';
import { fetchMemberStatuses } from '../observe/members/member-statuses.ts';
import { readZones } from '../observe/members/member-zones.ts';
import { clusterKind } from '../observe/kinds.ts';
import type { MemberPool, MemberTarget } from '../observe/members/member-pool.ts';
import type { MemberTlsSource } from '../observe/members/member-tls.ts';
import type { MissingPods } from '../observe/missing-pods.ts';
import { observeCluster } from '../observe/observe-cluster.ts';
import { observeCql } from '../observe/observe-cql.ts';
import { observeFailure } from '../observe/observe-failure.ts';
import type { OptionalSecrets } from '../observe/optional-secrets.ts';
import type { Plan, Step, Maintenance } from '../plan/action.ts';
import { planCql } from '../plan/cql/cql-plan.ts';
import { planForInvalid } from '../plan/invalid-object.ts';
import type { ObservedFailure } from '../plan/observed.ts';
import { plan } from '../plan/plan.ts';
import { validCluster, withLastValidSpec } from '../resources/additions/valid-spec.ts';

/** Called after each action. */
export interface ReconcileObserver {
  /** `status`, or the kind of the action. */
  acted(kind: string, outcome: 'done' | 'failed'): void;
}

/** How far the store follows the GraveyarUsers of its cluster. */
export interface AppliedAccess {
  /** The value of `status.accessHash`, or null if it is not set. */
  readonly hash: string | null;
  /** Why a change that may take access away is overdue, or null if no such change is overdue. */
  readonly overdue: string | null;
}

export interface ReconcilerOptions {
  readonly api: KubernetesApi;
  readonly caches: ClusterCaches;
  readonly pool: MemberPool;
  readonly tls: MemberTlsSource;
  readonly secrets: ClusterSecrets;
  readonly optionalSecrets: OptionalSecrets;
  readonly accessOf: (key: string, cluster: GraveyarCluster) => AppliedAccess;
  readonly missingPods: MissingPods;
  readonly recorder: EventRecorder;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly observer: ReconcileObserver;
  /** Throws if this process no longer holds the lease. */
  readonly assertLeading: () => void;
  readonly addressOf: PodAddress;
  /** The deadline of a status query. */
  readonly statusMillis: number;
  /** The deadline of a membership change. */
  readonly changeMillis: number;
  /** Called after each successful action. Tests kill the operator there. */
  readonly afterAction?: (kind: string) => void;
}

/** Signals of the two ways to stop. */
export interface ReconcileSignals {
  /** Aborts running calls. */
  readonly signal: AbortSignal;
  /** Prevents new actions. */
  readonly stopping: AbortSignal;
}

/** The result of a reconciliation. */
export type ReconcileResult =
  /** If `stepped` is true, a step has succeeded, and the cluster is requeued at once. */
  | { readonly kind: 'done'; readonly stepped: boolean; readonly requeueAfterMillis: number }
  /** Something failed; reconcile again after a backoff. */
  | { readonly kind: 'failed' }
  /** The cluster does not exist. */
  | { readonly kind: 'gone' };

/** A plan, and what it was made from. */
interface PlannedCluster {
  readonly cluster: GraveyarCluster;
  /** The status that the API server has. */
  readonly stored: ClusterStatus;
  readonly objects: ClusterObjects;
  readonly members: ReadonlyMap<string, MemberTarget | null>;
  readonly plan: Plan;
}

/**
 * How often a status is written that only reports log progress, which changes with every append.
 */
const PROGRESS_MILLIS = 10_000;

/** Reconciles clusters, each by one call at a time. */
export class Reconciler {
  readonly #options: ReconcilerOptions;
  /** The failed actions of the last plan, by cluster key. */
  readonly #failures = new Map<string, readonly ObservedFailure[]>();
  /** When the status was last written, by cluster. */
  readonly #written = new Map<string, number>();
  readonly #probes: GrowthProbes;

  constructor(options: ReconcilerOptions) {
    this.#options = options;
    this.#probes = new GrowthProbes(options.api, options.clock);
  }

  /** Rejects if the cluster cannot be observed, with LeaseLost, and with the signal's reason. */
  async reconcile(key: string, ref: ObjectRef, signals: ReconcileSignals): Promise<ReconcileResult> {
    try {
      return await this.#reconcile(key, ref, signals);
    } catch (error) {
      const objects = this.#options.caches.objectsOf(ref);
      if (!(error instanceof InvalidCluster) || objects === null) throw error;
      return this.#reportInvalid(key, objects, error, signals);
    }
  }

  async #reconcile(key: string, ref: ObjectRef, signals: ReconcileSignals): Promise<ReconcileResult> {
    const { caches, api } = this.#options;
    const { signal } = signals;
    const known = caches.objectsOf(ref);
    if (known === null) return this.#forget(key);
    let planned = await this.#observeAndPlan(key, known, signal);
    if (planned.plan.step !== null) {
      const objects = await listLive(api, ref, known.shared, { signal });
      if (objects === null) return this.#forget(key);
      caches.put(objects);
      planned = await this.#observeAndPlan(key, objects, signal);
    }
    return this.#applyPlan(key, planned, signals);
  }

  async #observeAndPlan(key: string, known: ClusterObjects, signal: AbortSignal): Promise<PlannedCluster> {
    const { cluster: valid, specError } = validCluster(known.cluster);
    const { api, clock, missingPods } = this.#options;
    const optional = await this.#options.optionalSecrets.of(valid, { signal });
    const access = this.#options.accessOf(key, valid);
    // The pod template depends on this part of the status.
    const cluster = { ...valid, status: { ...valid.status, ...optional.status } };
    const { objects, unlabelled, strayClaims } = await findUnlabelled(api, cluster, known, { signal });
    const statuses = await fetchMemberStatuses(this.#options, key, cluster, objects, { signal });
    const found = await this.#options.secrets.of(cluster, { signal });
    const podErrors = await missingPods.errors(key, cluster, objects, { signal });
    const observed = observeCluster(cluster, objects, {
      now: time(clock.nowMicros()),
      freshClusterId: randomUUID(),
      answers: statuses.answers,
      secretError: statuses.secretError ?? found.error,
      secrets: found.secrets,
      authorities: await readAuthorities(api, cluster, { signal }),
      zones: await readZones(api, cluster, objects.pods, { signal }),
      unusableSecrets: optional.unusable,
      overdueRevocation: access.overdue,
      specError,
      unlabelled,
      strayClaims,
      podErrors,
      lastFailures: this.#failures.get(key) ?? [],
    });
    const growthRefusal = await this.#probes.refusal(key, cluster.metadata.namespace, observed, { signal });
    const { cql } = cluster.spec.storage;
    const enginePlan =
      cql === undefined
        ? plan({ ...observed, growthRefusal })
        : planCql(observeCql(cluster, cql, objects, observed, podErrors));
    const status = {
      ...withLastValidSpec(enginePlan.status, cluster),
      ...optional.status,
      ...(access.hash === null ? {} : { accessHash: access.hash }),
    };
    return { cluster, stored: valid.status ?? {}, objects, members: statuses.targets, plan: { ...enginePlan, status } };
  }

  async #applyPlan(key: string, planned: PlannedCluster, signals: ReconcileSignals): Promise<ReconcileResult> {
    const { recorder } = this.#options;
    const { stored, plan: now } = planned;
    const isStopping = (): boolean => signals.stopping.aborted;
    const done: ReconcileResult = { kind: 'done', stepped: false, requeueAfterMillis: now.requeueAfterMillis };
    if (isStopping()) return done;
    // False: the status was not written, for example because the object has a newer version.
    const writeStatus = async (): Promise<boolean> => {
      const failure = await this.#attempt(key, 'status', signals.signal, () =>
        this.#writeStatus(key, planned, signals.signal),
      );
      return failure === null;
    };
    const differs = !isDeepStrictEqual(now.status, stored);
    const isSignificant = differs && !isDeepStrictEqual(withoutProgress(now.status), withoutProgress(stored));
    if (isSignificant && !(await writeStatus())) return { kind: 'failed' };
    for (const event of now.events) recorder.record(planned.objects.cluster, event);
    const failures: ObservedFailure[] = [];
    for (const action of [...now.maintenance, ...(now.step === null ? [] : [now.step])]) {
      if (isStopping()) return done;
      const failure = await this.#act(key, planned, action, signals.signal);
      if (failure !== null) failures.push({ ...failure, member: 'member' in action ? action.member : null });
    }
    this.#failures.set(key, failures);
    // A successful step leads to the next one. Failed maintenance is repeated by the next plan.
    const stepped = now.step !== null && !failures.some(({ action }) => action === now.step?.kind);
    if (failures.length > 0 && !stepped) return { kind: 'failed' };
    // Log progress is written only when there is no step.
    const isDue = differs && !isSignificant && now.step === null && this.#isProgressDue(key);
    if (isDue && !(await writeStatus())) return { kind: 'failed' };
    return { ...done, stepped };
  }

  /** Nothing is changed for an object without any valid spec, but its status says why. */
  async #reportInvalid(
    key: string,
    objects: ClusterObjects,
    { message }: InvalidCluster,
    { signal, stopping }: ReconcileSignals,
  ): Promise<ReconcileResult> {
    const { clock, recorder } = this.#options;
    const now = planForInvalid(objects.cluster, message, time(clock.nowMicros()));
    const done: ReconcileResult = { kind: 'done', stepped: false, requeueAfterMillis: now.requeueAfterMillis };
    if (stopping.aborted || isDeepStrictEqual(now.status, objects.cluster.status)) return done;
    const write = (): Promise<void> => this.#writeStatus(key, { objects, plan: now }, signal);
    if ((await this.#attempt(key, 'status', signal, write)) !== null) return { kind: 'failed' };
    for (const event of now.events) recorder.record(objects.cluster, event);
    return done;
  }

  async #writeStatus(
    key: string,
    { objects, plan: { status } }: Pick<PlannedCluster, 'objects' | 'plan'>,
    signal: AbortSignal,
  ): Promise<void> {
    const { api, caches, clock } = this.#options;
    this.#written.set(key, clock.monotonicMillis());
    const cluster = { ...objects.cluster, status };
    caches.put({ cluster: await api.replace(clusterKind, cluster, { signal, subresource: 'status' }) });
  }

  #act(
    key: string,
    { cluster, objects, members }: PlannedCluster,
    action: Step | Maintenance,
    signal: AbortSignal,
  ): Promise<ObservedFailure | null> {
    const { api, caches, pool, secrets, clock, changeMillis, logger } = this.#options;
    const { kind, ...details } = action;
    return this.#attempt(key, kind, signal, async () => {
      logger.info('carrying out an action', { cluster: key, action: kind, ...details });
      await applyAction(
        {
          api,
          cluster,
          objects,
          limits: { signal },
          updateCache: (updateCache) => {
            caches.put(updateCache);
          },
          pool,
          secrets,
          now: clock.nowMicros() / 1000,
          clusterKey: key,
          members,
          memberDeadlineMillis: changeMillis,
        },
        action,
      );
    });
  }

  /**
   * Runs an action, and resolves to its failure, or to null if it succeeds. Rejects only if this
   * process must stop immediately.
   */
  async #attempt(
    key: string,
    kind: string,
    signal: AbortSignal,
    work: () => Promise<void>,
  ): Promise<ObservedFailure | null> {
    const { observer, logger, assertLeading, afterAction } = this.#options;
    assertLeading();
    try {
      await work();
    } catch (error) {
      signal.throwIfAborted();
      observer.acted(kind, 'failed');
      logger.warn('action failed', { cluster: key, action: kind, error });
      return observeFailure(kind, error);
    }
    observer.acted(kind, 'done');
    afterAction?.(kind);
    return null;
  }

  #isProgressDue(key: string): boolean {
    const written = this.#written.get(key) ?? -Infinity;
    return this.#options.clock.monotonicMillis() - written >= PROGRESS_MILLIS;
  }

  #forget(key: string): ReconcileResult {
    this.#failures.delete(key);
    this.#written.delete(key);
    this.#probes.forget(key);
    this.#options.pool.retain(key, new Set());
    this.#options.missingPods.forget(key);
    return { kind: 'gone' };
  }
}

function withoutProgress({ members = [], standby, ...status }: ClusterStatus): object {
  const volume = standby && { ...standby, lagSeconds: null, completeUntil: null };
  return { ...status, volume, members: members.map((member) => ({ ...member, matchIndex: null })) };
}
