/**
 * Leader election with a Lease (coordination.k8s.io/v1), so that at most one operator is active.
 *
 * Clocks of other machines are not trusted: a Lease counts as expired when this process has seen it
 * unchanged for its duration, by the local monotonic clock.
 * The holder's time starts when it sends a successful renewal, and ends after
 * `renewDeadlineMillis`, which is shorter than the duration. So the holder stops before another
 * process can take over.
 * Every write carries the resourceVersion that was read, so two processes cannot both acquire the
 * Lease.
 * After a loss, {@link LeaseElection.keep} rejects and the process must exit.
 */
import type { Clock } from '../../src/lib/clock.ts';
import { delay } from '../../src/lib/clock.ts';
import type { Logger } from '../../src/runtime/telemetry/logger.ts';
import { isApiError } from './api-error.ts';
import { namespacedKind } from './kind.ts';
import type { KubernetesApi } from './kubernetes-api.ts';
import { microTime } from './micro-time.ts';
import type { KubernetesObject, ObjectRef } from './object.ts';

/** The fields of a Lease that are used. */
export interface Lease extends KubernetesObject {
  readonly spec?: {
    readonly holderIdentity?: string;
    readonly leaseDurationSeconds?: number;
    readonly acquireTime?: string;
    readonly renewTime?: string;
    readonly leaseTransitions?: number;
  };
}

const leaseKind = namespacedKind<Lease>('coordination.k8s.io/v1', 'Lease', 'leases');

export interface LeaseElectionOptions {
  readonly api: KubernetesApi;
  readonly clock: Clock;
  /** A source of random numbers from 0 to 1, exclusive. */
  readonly random: () => number;
  readonly logger: Logger;
  readonly lease: ObjectRef;
  /** Must differ from that of every other process. */
  readonly identity: string;
  /** Whole seconds; more than `renewDeadlineMillis`. */
  readonly durationMillis: number;
  /** More than `retryMillis`. */
  readonly renewDeadlineMillis: number;
  readonly retryMillis: number;
}

/** The Lease was not renewed in time, or another process holds it. */
export class LeaseLost extends Error {
  override readonly name = 'LeaseLost';
}

/** One candidate of the election. */
export class LeaseElection {
  readonly #options: LeaseElectionOptions;
  /** The last version that was read, and when it was first seen, by the local clock. */
  #seen: { readonly version: string; readonly lease: Lease; readonly since: number } | null = null;
  #heldUntil = -Infinity;

  constructor(options: LeaseElectionOptions) {
    if (options.renewDeadlineMillis >= options.durationMillis || options.retryMillis >= options.renewDeadlineMillis) {
      throw new RangeError('a lease needs retry < renew deadline < duration');
    }
    this.#options = options;
  }

  /** Whether this process holds the Lease now. Also correct after the process was suspended. */
  get isHeld(): boolean {
    return this.#now() < this.#heldUntil;
  }

  /** Throws {@link LeaseLost} unless the Lease {@link isHeld}. Call it before every write. */
  assertHeld(): void {
    if (!this.isHeld) throw new LeaseLost('the lease is not held');
  }

  /** The last known holder of the Lease, or null if no holder is known. */
  get holder(): string | null {
    const holder = this.#seen?.lease.spec?.holderIdentity ?? '';
    return holder === '' ? null : holder;
  }

  /** Resolves once this process holds the Lease. Rejects only with the signal's reason. */
  async acquire(signal: AbortSignal): Promise<void> {
    const { retryMillis, random, clock, logger, lease } = this.#options;
    let logged: string | null = null;
    for (let failures = 0; ;) {
      signal.throwIfAborted();
      try {
        if (await this.#try(signal)) return;
        failures = 0;
      } catch (error) {
        signal.throwIfAborted();
        failures++;
        if (failures === 3) logger.warn('cannot acquire the lease', { lease: lease.name, error });
      }
      if (this.holder !== null && this.holder !== logged) {
        logged = this.holder;
        logger.info('another operator is active; standing by', { holder: logged });
      }
      await delay(clock, retryMillis * (1 + 0.2 * random()), signal);
    }
  }

  /**
   * Renews the Lease until the signal is aborted, then resolves. Rejects with {@link LeaseLost}.
   */
  async keep(signal: AbortSignal): Promise<void> {
    const { retryMillis, clock, logger } = this.#options;
    const isOver = (): boolean => signal.aborted;
    while (!isOver()) {
      await delay(clock, Math.max(0, Math.min(retryMillis, this.#heldUntil - this.#now())), signal).catch(
        () => undefined,
      );
      if (isOver()) return;
      this.#assertRenewed();
      try {
        if (!(await this.#try(signal)))
          throw new LeaseLost(`another operator has taken the lease: ${this.holder ?? 'unknown'}`);
      } catch (error) {
        if (error instanceof LeaseLost) {
          this.#heldUntil = -Infinity;
          throw error;
        }
        if (isOver()) return;
        logger.warn('cannot renew the lease', { error });
      }
    }
  }

  /**
   * Releases the Lease, so that another operator can take over immediately. Best effort: if it
   * fails, the Lease expires.
   */
  async release(signal: AbortSignal): Promise<void> {
    const { lease, identity, logger } = this.#options;
    this.#heldUntil = -Infinity;
    if (this.#seen?.lease.spec?.holderIdentity !== identity) return;
    try {
      await this.#clearHolder(this.#seen.lease, signal).catch(async (error: unknown) => {
        // An aborted renewal may have taken effect.
        if (!isApiError(error, 'CONFLICT')) throw error;
        const current = await this.#options.api.get(leaseKind, lease, { signal, deadlineMillis: 2_000 });
        if (current.spec?.holderIdentity === identity) await this.#clearHolder(current, signal);
      });
    } catch (error) {
      logger.warn('cannot release the lease; the next operator takes over when it expires', {
        lease: lease.name,
        error,
      });
    }
  }

  async #clearHolder(current: Lease, signal: AbortSignal): Promise<void> {
    const { api, clock } = this.#options;
    const renewTime = microTime(clock.nowMicros());
    const spec = { ...current.spec, holderIdentity: '', leaseDurationSeconds: 1, renewTime };
    await api.replace(leaseKind, { ...current, spec }, { signal, deadlineMillis: 2_000 });
  }

  #assertRenewed(): void {
    if (!this.isHeld) throw new LeaseLost('the lease was not renewed in time');
  }

  /** True: this process holds the Lease now. */
  async #try(signal: AbortSignal): Promise<boolean> {
    const { api, lease, renewDeadlineMillis, retryMillis, identity } = this.#options;
    // A slow call is cancelled early, which leaves time to retry.
    const limits = { signal, deadlineMillis: Math.max(retryMillis, Math.floor(renewDeadlineMillis / 3)) };
    const started = this.#now();
    try {
      const written =
        this.#seen?.lease.spec?.holderIdentity === identity
          ? // Only the holder writes the Lease, so the last written version is usually the current one.
            await api.replace(leaseKind, this.#taken(this.#seen.lease), limits)
          : await this.#take(limits);
      if (written === null) return false;
      this.#see(written);
      this.#heldUntil = started + renewDeadlineMillis;
      return true;
    } catch (error) {
      // Another process was faster, or the response to an earlier write was lost: read it again.
      if (!isApiError(error, 'CONFLICT', 'ALREADY_EXISTS', 'NOT_FOUND')) throw error;
      return this.#readAgain(lease, started, limits);
    }
  }

  async #readAgain(
    lease: ObjectRef,
    started: number,
    limits: { readonly signal: AbortSignal; readonly deadlineMillis: number },
  ): Promise<boolean> {
    const { api, identity, renewDeadlineMillis } = this.#options;
    let current: Lease;
    try {
      current = await api.get(leaseKind, lease, limits);
    } catch (error) {
      if (!isApiError(error, 'NOT_FOUND')) throw error;
      this.#seen = null;
      return false;
    }
    this.#see(current);
    if (current.spec?.holderIdentity !== identity) return false;
    const written = await api.replace(leaseKind, this.#taken(current), limits);
    this.#see(written);
    this.#heldUntil = started + renewDeadlineMillis;
    return true;
  }

  /** Acquires the Lease if it is free or has expired; null otherwise. */
  async #take(limits: { readonly signal: AbortSignal; readonly deadlineMillis: number }): Promise<Lease | null> {
    const { api, lease, clock, identity } = this.#options;
    let current: Lease;
    try {
      current = await api.get(leaseKind, lease, limits);
    } catch (error) {
      if (!isApiError(error, 'NOT_FOUND')) throw error;
      const metadata = { name: lease.name, namespace: lease.namespace ?? 'default' };
      const spec = { ...this.#claim(clock), leaseTransitions: 0 };
      return api.create(leaseKind, { metadata, spec }, limits);
    }
    this.#see(current);
    const { holderIdentity = '', leaseDurationSeconds = 0 } = current.spec ?? {};
    const unchangedFor = this.#now() - (this.#seen?.since ?? this.#now());
    // This process is the holder if the response to its write was lost.
    const isFree = holderIdentity === '' || holderIdentity === identity;
    if (!isFree && unchangedFor <= leaseDurationSeconds * 1000) return null;
    return api.replace(leaseKind, this.#taken(current), limits);
  }

  #taken(current: Lease): Lease {
    const { identity, clock } = this.#options;
    const { spec = {} } = current;
    const claim = this.#claim(clock);
    if (spec.holderIdentity === identity)
      return { ...current, spec: { ...spec, ...claim, acquireTime: spec.acquireTime ?? claim.acquireTime } };
    return { ...current, spec: { ...spec, ...claim, leaseTransitions: (spec.leaseTransitions ?? 0) + 1 } };
  }

  #claim(clock: Clock): {
    holderIdentity: string;
    leaseDurationSeconds: number;
    acquireTime: string;
    renewTime: string;
  } {
    const { identity, durationMillis } = this.#options;
    const now = microTime(clock.nowMicros());
    const leaseDurationSeconds = Math.ceil(durationMillis / 1000);
    return { holderIdentity: identity, leaseDurationSeconds, acquireTime: now, renewTime: now };
  }

  #see(lease: Lease): void {
    const version = lease.metadata?.resourceVersion ?? '';
    const since = this.#seen?.version === version ? this.#seen.since : this.#now();
    this.#seen = { version, lease, since };
  }

  #now(): number {
    return this.#options.clock.monotonicMillis();
  }
}
