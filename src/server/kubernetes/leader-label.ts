/**
 * Maintains the label `graveyar.dev/role: leader`, by which a Kubernetes Service selects the
 * leader's pod. A member sets the label on its own pod when it becomes the leader and then removes
 * it from all other pods of its cluster (label `graveyar.dev/cluster`). Members do this themselves
 * so that it works while the operator is down.
 *
 * Each look at its own pod also tells the member whether the operator prefers it as the leader,
 * and whether the pod is deleted. No Service leads to a server that has outlived its pod.
 *
 * Invariants:
 * - The member compares the desired with the actual labels periodically, so it corrects failed
 *   calls and manual changes.
 * - An annotation records the term of the leader. A leader removes the label only from pods with a
 *   lower term, and only if the pod has not changed since it was read. A deposed leader that does
 *   not know it yet therefore cannot take the label from its successor.
 * - Only one call is in progress at a time.
 * - If the API server is unavailable, only the label is affected.
 */
import { LOWEST_PRIORITY } from '../../cluster/leadership/successor.ts';
import type { ClusterAdmin, ClusterStatus } from '../../storage/ports/cluster-admin.ts';
import { Backoff } from '../../lib/flow/backoff.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { PodApiError } from './pod-api.ts';
import type { Pod, PodApi, PodChange } from './pod-api.ts';

const ROLE = 'graveyar.dev/role';
const LEADER = 'leader';
const CLUSTER = 'graveyar.dev/cluster';
const PREFERRED = 'graveyar.dev/preferred-leader';
const TERM = 'graveyar.dev/leader-term';
const UNLABELLED: PodChange = { labels: { [ROLE]: null }, annotations: { [TERM]: null } };

/** How often the labels are compared when nothing changes. */
const RESYNC_MILLIS = 10_000;
const BACKOFF = { first: 100, longest: 5_000 };
/** The longest that a stop waits for the removal of the label. */
const STOP_MILLIS = 1_000;
/** A deleted pod's token gets 401. A valid token may get it briefly, so it must repeat so often. */
const REFUSALS = 6;

export type PodState = 'usual' | 'preferred' | 'deleted';

export interface LeaderLabelParts {
  readonly pods: Pick<PodApi, 'get' | 'list' | 'change'>;
  /** The pod of this member. */
  readonly podName: string;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class LeaderLabel {
  readonly #parts: LeaderLabelParts;
  readonly #stop = new AbortController();
  /** The term in which this member leads; null if it does not lead. */
  #leads: number | null = null;
  #wake: () => void = () => undefined;
  #changed = true;
  #failing = false;
  #uid: string | null = null;
  #refusals = 0;
  #state: PodState = 'usual';
  #onState: (state: PodState) => void = () => undefined;
  #running: Promise<void> = Promise.resolve();

  constructor(parts: LeaderLabelParts) {
    this.#parts = parts;
  }

  get #stopping(): boolean {
    return this.#stop.signal.aborted;
  }

  /** Maintains the label until {@link stop}. Calls `onState` whenever the pod's state changes. */
  follow(admin: ClusterAdmin, onState: (state: PodState) => void): void {
    this.#onState = onState;
    this.#note(admin.status());
    void this.#watch(admin);
    this.#running = this.#run();
  }

  /**
   * Removes the label from this pod, within a second, and stops. Never rejects. Further calls do
   * nothing.
   */
  async stop(): Promise<void> {
    if (this.#stopping) return;
    this.#stop.abort(new Error('stopping'));
    await this.#running;
    const late = new AbortController();
    const cancel = this.#parts.clock.setTimer(STOP_MILLIS, () => {
      late.abort(new Error('stopping'));
    });
    this.#leads = null;
    await this.#reconcile(late.signal).catch(() => undefined);
    cancel();
  }

  async #watch(admin: ClusterAdmin): Promise<void> {
    const { signal } = this.#stop;
    try {
      for await (const status of admin.watch(signal)) this.#note(status);
    } catch (error) {
      if (!signal.aborted) this.#parts.logger.error('leader label updates stopped', { error });
    }
  }

  #note({ role, term }: ClusterStatus): void {
    const leads = role === 'leader' ? term : null;
    if (leads === this.#leads) return;
    this.#leads = leads;
    this.#changed = true;
    this.#wake();
  }

  async #run(): Promise<void> {
    const { signal } = this.#stop;
    const backoff = new Backoff(BACKOFF);
    for (;;) {
      this.#changed = false;
      let wait = RESYNC_MILLIS;
      try {
        await this.#reconcile(signal);
        backoff.reset();
        this.#report(null);
      } catch (error) {
        if (signal.aborted) return;
        this.#report(error);
        wait = backoff.next();
      }
      await this.#sleep(wait, signal);
    }
  }

  /** Compares the desired with the actual labels and patches the pods that differ. */
  async #reconcile(signal: AbortSignal): Promise<void> {
    const { pods, podName } = this.#parts;
    const own = await pods.get(podName, signal).catch((error: unknown) => {
      const status = error instanceof PodApiError ? error.status : null;
      this.#refusals = status === 401 ? this.#refusals + 1 : 0;
      if (status === 404 || this.#refusals >= REFUSALS) this.#become('deleted');
      throw error;
    });
    this.#refusals = 0;
    this.#uid ??= own.uid;
    if (own.uid !== this.#uid || own.deletionTimestamp !== null) this.#become('deleted');
    else this.#become(own.labels[PREFERRED] === undefined ? 'usual' : 'preferred');
    // The labels of a successor with the same name are not this member's.
    if (own.uid !== this.#uid) return;
    const term = this.#leads;
    if (term === null) {
      if (!isLabelled(own)) return;
      await pods.change(podName, UNLABELLED, signal);
      this.#parts.logger.info('removed the leader label from this pod', { pod: podName });
      return;
    }
    if (!isLabelled(own) || own.annotations[TERM] !== String(term)) {
      const labels = { [ROLE]: LEADER };
      await pods.change(podName, { labels, annotations: { [TERM]: String(term) } }, signal);
      this.#parts.logger.info('set the leader label on this pod', { pod: podName, term });
    }
    await this.#unlabelOthers(own, term, signal);
  }

  #become(state: PodState): void {
    if (state === this.#state) return;
    this.#state = state;
    if (state === 'deleted')
      this.#parts.logger.warn('this pod seems to have been deleted, so this member leads only if no other member can');
    this.#onState(state);
  }

  async #unlabelOthers({ name, labels }: Pod, term: number, signal: AbortSignal): Promise<void> {
    const { pods, logger } = this.#parts;
    const cluster = labels[CLUSTER];
    if (cluster === undefined) return;
    for (const pod of await pods.list({ [CLUSTER]: cluster, [ROLE]: LEADER }, signal)) {
      if (pod.name === name || termOf(pod) >= term) continue;
      await pods.change(pod.name, UNLABELLED, signal, pod.resourceVersion);
      logger.info('removed the leader label from another pod', { pod: pod.name, term });
    }
  }

  /** Logs the first failure, and the first success after it. */
  #report(error: unknown): void {
    const { logger, podName } = this.#parts;
    if ((error !== null) === this.#failing) return;
    this.#failing = error !== null;
    if (error === null) logger.info('leader label updates work again', { pod: podName });
    else
      logger.warn('cannot update the leader label; will retry', {
        pod: podName,
        reason: error instanceof Error ? error.message : error,
      });
  }

  /** Waits until the role of this member changes or `signal` is aborted, for at most `millis`. */
  #sleep(millis: number, signal: AbortSignal): Promise<void> {
    if (this.#changed || signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const end = (): void => {
        cancel();
        signal.removeEventListener('abort', end);
        this.#wake = () => undefined;
        resolve();
      };
      const cancel = this.#parts.clock.setTimer(millis, end);
      signal.addEventListener('abort', end, { once: true });
      this.#wake = end;
    });
  }
}

/** Returns the priority for leadership. It must stay a 32-bit integer. */
export function priorityOf(configured: number, state: PodState): number {
  if (state === 'deleted') return LOWEST_PRIORITY;
  return state === 'preferred' ? Math.min(configured + 1, 2 ** 31 - 1) : configured;
}

function isLabelled({ labels }: Pod): boolean {
  return labels[ROLE] === LEADER;
}

/**
 * Returns the term in which a pod got the label; 0 if it has no term, for example because somebody
 * set the label by hand.
 */
function termOf({ annotations }: Pod): number {
  const term = Number(annotations[TERM]);
  return Number.isSafeInteger(term) ? term : 0;
}
