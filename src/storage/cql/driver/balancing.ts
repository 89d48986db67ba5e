/**
 * Chooses the database node that coordinates a statement. The driver's own policy keeps choosing a
 * node that is frozen, slow or cut off from the others, as long as its connection is open. Here, a
 * node that has just failed goes to the end of the driver's order. No node is ever left out.
 */
import { policies } from 'cassandra-driver';
import type { ExecutionOptions, Host, PlanCallback } from 'cassandra-driver';
import type { Clock } from '../../../lib/clock.ts';

/**
 * How long statements avoid a node after its failure. Reads and plain writes return early and so
 * test the node, because a second node soon gets them too. A conditional write, or the preparation
 * of a statement, would wait for the whole timeout.
 */
const AVOIDED_MILLIS = { idempotent: 5_000, other: 60_000 };

/** Remembers when each node failed last. */
export class FailedNodes {
  readonly #clock: Clock;
  readonly #failedAt = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Notes that the node failed a statement, or that a node that was asked later answered first. */
  add(address: string): void {
    this.#failedAt.set(address, this.#clock.monotonicMillis());
  }

  /** Yields the hosts of a plan. Avoided hosts come last, with the newest failure at the end. */
  *order<T extends Pick<Host, 'address'>>(plan: Iterable<T>, isIdempotent: boolean): Generator<T> {
    const now = this.#clock.monotonicMillis();
    for (const [address, at] of this.#failedAt) if (now - at >= AVOIDED_MILLIS.other) this.#failedAt.delete(address);
    const avoided: { readonly host: T; readonly at: number }[] = [];
    for (const host of plan) {
      const at = this.#failedAt.get(host.address);
      if (at === undefined || (isIdempotent && now - at >= AVOIDED_MILLIS.idempotent)) yield host;
      else avoided.push({ host, at });
    }
    for (const { host } of avoided.sort((a, b) => a.at - b.at)) yield host;
  }
}

export class Balancing extends policies.loadBalancing.DefaultLoadBalancingPolicy {
  /** Aborted if the data centre is wrong. The policy detects that, but the driver then hangs. */
  readonly failure = new AbortController();
  readonly #failed: FailedNodes;

  constructor(failed: FailedNodes) {
    super();
    this.#failed = failed;
  }

  override init(client: unknown, hosts: unknown, done: (error?: Error) => void): void {
    super.init(client, hosts, (error) => {
      if (error !== undefined) this.failure.abort(error);
      done(error);
    });
  }

  override newQueryPlan(keyspace: unknown, options: ExecutionOptions | null, done: PlanCallback): void {
    super.newQueryPlan(keyspace, options, (error, plan) => {
      done(error, this.#failed.order(plan, options?.isIdempotent() === true));
    });
  }
}
