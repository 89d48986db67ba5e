/**
 * The composition root of the operator: connection, caches, lease, controller, and the port for
 * metrics and health. Independent of the process: it neither exits nor handles signals.
 */
import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import type { Clock } from '../src/lib/clock.ts';
import { onAbort, whenAborted } from '../src/lib/flow/abort.ts';
import { randomFraction } from '../src/lib/random.ts';
import { createHttpServer } from '../src/runtime/telemetry/http-server.ts';
import type { Logger } from '../src/runtime/telemetry/logger.ts';
import { Controller } from './controller/controller.ts';
import { Reconciler } from './controller/reconciler.ts';
import { ApiClient } from './kubernetes/api-client.ts';
import { ApiConnection, loadKubeConfig, namespaceOf } from './kubernetes/api-connection.ts';
import { checkedClock } from './kubernetes/checked-clock.ts';
import { EventRecorder } from './kubernetes/event-recorder.ts';
import { LeaseElection } from './kubernetes/lease-election.ts';
import { podAddress } from './observe/members/query-members.ts';
import type { PodAddress } from './observe/members/query-members.ts';
import { ClusterSecrets } from './observe/cluster-secrets.ts';
import { ClusterCaches } from './observe/cluster-caches.ts';
import type { ClusterCachesOptions } from './observe/cluster-caches.ts';
import { MemberPool } from './observe/members/member-pool.ts';
import { MemberTlsSource } from './observe/members/member-tls.ts';
import { OptionalSecrets } from './observe/optional-secrets.ts';
import { MissingPods } from './observe/missing-pods.ts';
import { OperatorMetrics } from './operator-metrics.ts';
import { FIELD_MANAGER } from './resources/names.ts';
import type { OperatorSettings } from './settings.ts';
import { UserCaches } from './declared/user-caches.ts';
import { UserReconciler } from './declared/user-reconciler.ts';

/** What the process provides. */
export interface OperatorEnvironment {
  readonly logger: Logger;
  readonly clock: Clock;
  readonly version: string;
  /** Aborted when the operator must stop. */
  readonly stopping: AbortSignal;
  /** Default: the address of the pod. */
  readonly addressOf?: PodAddress;
  /** Called after each successful action. Tests kill the operator there. */
  readonly afterAction?: (kind: string) => void;
}

/**
 * Fractions of the lease duration: how long the lease counts as held after a renewal, and how often
 * it is renewed.
 */
const RENEW_DEADLINE = 2 / 3;
const RETRY = 2 / 15;
const RELEASE_MILLIS = 3_000;

/**
 * Runs until `stopping` is aborted, then releases the lease. Rejects if the configuration is
 * unusable or the port is taken, and with LeaseLost: then the process must exit at once, as another
 * operator may be active.
 */
export async function runOperator(settings: OperatorSettings, environment: OperatorEnvironment): Promise<void> {
  const { logger, stopping, version } = environment;
  const ended = new AbortController();
  const parts = assemble(settings, environment, ended.signal);
  const { caches, metrics, recorder } = parts;
  const http = createHttpServer({
    host: settings.metricsHost,
    port: settings.metricsPort,
    metrics: { contentType: metrics.contentType, print: () => metrics.print() },
    notReady: () => (stopping.aborted ? 'stopping' : caches.notSynced),
    logger,
  });
  const { port } = await http.start();
  logger.info('the operator is running', { version, metricsPort: port, namespaces: settings.namespaces ?? 'all' });
  const watching = Promise.all([caches.run(ended.signal), parts.users.caches.run(ended.signal)]);
  try {
    await Promise.race([whenAborted(stopping), caches.synced()]);
    if (!stopping.aborted) await lead(settings, environment, parts);
    await Promise.race([whenAborted(AbortSignal.timeout(RELEASE_MILLIS)), recorder.flushed()]);
  } finally {
    ended.abort(new Error('the operator has ended'));
    parts.pool.close();
    await http.stop();
    await watching;
    parts.connection.close();
  }
}

/** The parts of an operator. */
interface Parts {
  readonly connection: ApiConnection;
  readonly election: LeaseElection;
  readonly pool: MemberPool;
  readonly controller: Controller;
  readonly caches: ClusterCaches;
  readonly metrics: OperatorMetrics;
  readonly recorder: EventRecorder;
  readonly reconciler: Reconciler;
  readonly users: { readonly controller: Controller; readonly caches: UserCaches; readonly reconciler: UserReconciler };
}

function assemble(settings: OperatorSettings, environment: OperatorEnvironment, ended: AbortSignal): Parts {
  const { logger, version, addressOf = podAddress, afterAction } = environment;
  const clock = checkedClock(environment.clock, logger);
  const kubeConfig = loadKubeConfig(settings.kubeconfig);
  const connection = new ApiConnection(kubeConfig, clock, `graveyar-db-operator/${version}`, clock.compare);
  const api = new ApiClient(connection, { fieldManager: FIELD_MANAGER, deadlineMillis: settings.callTimeout });
  const dependencies = { api, clock, random: randomFraction, logger };
  const instance = settings.identity ?? hostname();
  const election = new LeaseElection({
    ...dependencies,
    lease: { namespace: settings.leaseNamespace ?? namespaceOf(kubeConfig) ?? 'default', name: settings.leaseName },
    // A restarted process must have another identity.
    identity: `${instance}_${randomUUID().slice(0, 8)}`,
    durationMillis: settings.leaseDuration,
    renewDeadlineMillis: settings.leaseDuration * RENEW_DEADLINE,
    retryMillis: settings.leaseDuration * RETRY,
  });
  const pool = new MemberPool(settings.memberTimeout);
  const metrics = new OperatorMetrics();
  const { workers, resync, namespaces, relist: relistMillis } = settings;
  const scheduling = { ...dependencies, workers, longestWaitMillis: resync };
  const controller = new Controller({ ...scheduling, observer: metrics });
  const ofUsers = new Controller({ ...scheduling, observer: { reconciled: () => undefined } });
  const watchFor = (...controllers: readonly Controller[]): ClusterCachesOptions => {
    const changed = (key: string): void => {
      if (election.isHeld) for (const one of controllers) one.changed(key);
    };
    return { ...dependencies, namespaces, relistMillis, observer: metrics, changed };
  };
  const caches = new ClusterCaches(watchFor(controller, ofUsers));
  const userCaches = new UserCaches(watchFor(ofUsers));
  const recorder = new EventRecorder({ ...dependencies, component: FIELD_MANAGER, instance }, ended);
  const options = {
    ...dependencies,
    caches,
    pool,
    tls: new MemberTlsSource(api, clock),
    secrets: new ClusterSecrets(api, clock),
    missingPods: new MissingPods(api, clock),
    recorder,
    observer: metrics,
    assertLeading: () => {
      election.assertHeld();
    },
    addressOf,
    statusMillis: settings.memberTimeout,
    changeMillis: settings.changeTimeout,
    ...(afterAction === undefined ? {} : { afterAction }),
  };
  metrics.read({
    clusters: () => caches.clusterKeys().length,
    queued: () => controller.queued,
    connections: () => pool.size,
    isLeading: () => election.isHeld,
    conditions: () => caches.conditions(),
  });
  const users = { controller: ofUsers, caches: userCaches, reconciler: new UserReconciler(options, userCaches) };
  const reconciler = new Reconciler({
    ...options,
    optionalSecrets: new OptionalSecrets(api, clock),
    accessOf: (key, cluster) => users.reconciler.accessOf(key, cluster),
  });
  return { connection, election, pool, controller, caches, metrics, recorder, reconciler, users };
}

/** Acquires the lease, reconciles, and releases it. */
async function lead(
  settings: OperatorSettings,
  environment: OperatorEnvironment,
  { election, controller, reconciler, caches, users }: Parts,
): Promise<void> {
  const { logger, clock, stopping } = environment;
  try {
    await election.acquire(stopping);
  } catch (error) {
    if (stopping.aborted) return;
    throw error;
  }
  logger.info('the operator is active');
  for (const key of caches.clusterKeys()) controller.changed(key);
  for (const key of [...caches.clusterKeys(), ...users.caches.clusterKeys()]) users.controller.changed(key);
  const work = new AbortController();
  const done = new AbortController();
  let cancel = (): void => undefined;
  const forget = onAbort(stopping, () => {
    cancel = clock.setTimer(settings.gracePeriod, () => {
      work.abort(new Error('the grace period is over'));
    });
  });
  const working = Promise.all([
    controller.run(reconciler, stopping, work.signal),
    users.controller.run(users.reconciler, stopping, work.signal),
  ]).finally(() => {
    done.abort(new Error('the work is done'));
  });
  try {
    await Promise.all([working, election.keep(done.signal)]);
  } catch (error) {
    work.abort(error);
    throw error;
  } finally {
    cancel();
    forget();
  }
  await election.release(AbortSignal.timeout(RELEASE_MILLIS));
  logger.info('the operator is no longer active');
}
