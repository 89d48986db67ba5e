/**
 * Consumers of one consumer group on real servers, which come, leave and die at random, with a
 * record of every delivery. Whatever happens to them and to the members, every event must be
 * handled, and a stream must never skip an event.
 */
import type { GraveyarClient, RecordedEvent, Worker } from '../../../src/client/index.ts';
import { isPlain } from '../../stress/simulation/whole/life/record.ts';
import type { SeededRandom } from '../seeded-random.ts';
import { pause, within } from '../within.ts';

const CONSUMERS_MAX = 5;
const CONCURRENCY = 8;
/** Deliveries between two disturbances, unless there are none for a while. */
const PROGRESS = 40;
const PROGRESS_MILLIS = 1_000;
const LEAVE_MILLIS = 60_000;

interface Consumer {
  readonly client: GraveyarClient;
  readonly worker: Worker;
  /** Its client was closed, so it ends with an error. */
  isDead: boolean;
  readonly ended: Promise<unknown>;
}

/** A stream, and how many events it has. */
export interface StreamEnd {
  readonly stream: string;
  readonly events: number;
}

/** Counts so far. */
export interface CrowdCounts {
  readonly deliveries: number;
  /** Deliveries of events that were delivered before. */
  readonly repeated: number;
  readonly consumers: number;
}

export class ConsumerCrowd {
  /** What must not happen. */
  readonly violations: string[] = [];
  readonly #group: string;
  readonly #connect: () => GraveyarClient;
  readonly #random: SeededRandom;
  readonly #consumers: Consumer[] = [];
  /** By stream: the next revision that was never delivered, and the revisions that were handled. */
  readonly #next = new Map<string, number>();
  readonly #handled = new Map<string, Set<number>>();
  #counts = { deliveries: 0, repeated: 0, consumers: 0 };

  /** `connect` creates a client for all members, which this closes. */
  constructor(group: string, connect: () => GraveyarClient, random: SeededRandom) {
    this.#group = group;
    this.#connect = connect;
    this.#random = random;
  }

  get counts(): CrowdCounts {
    return { ...this.#counts };
  }

  /** Lets a consumer come, leave or die, after the others have handled some events. */
  async disturb(): Promise<void> {
    const { deliveries } = this.#counts;
    const deadline = performance.now() + PROGRESS_MILLIS;
    while (this.#counts.deliveries < deliveries + PROGRESS && performance.now() < deadline) await pause(5);
    const index = this.#random.below(CONSUMERS_MAX);
    const consumer = this.#consumers[index];
    if (consumer === undefined) {
      this.#join();
      return;
    }
    this.#consumers.splice(index, 1);
    if (this.#random.chance(0.5)) await within(LEAVE_MILLIS, 'a consumer to leave', consumer.worker.stop());
    // Otherwise this breaks the connection, with events in flight.
    consumer.isDead = true;
    consumer.client.close();
    await consumer.ended;
  }

  /** Waits until all events of these streams are handled, and judges. Ends all consumers. */
  async finish(ends: readonly StreamEnd[], millis: number): Promise<void> {
    while (this.#consumers.length < 2) this.#join();
    const deadline = performance.now() + millis;
    while (performance.now() < deadline && this.#missing(ends).length > 0) await pause(50);
    this.violations.push(...this.#missing(ends).slice(0, 20));
    for (const { worker, client } of this.#consumers) {
      await within(LEAVE_MILLIS, 'a consumer to leave', worker.stop());
      client.close();
    }
  }

  /** Ends all consumers at once. Otherwise they would keep trying to rejoin forever. */
  close(): void {
    for (const consumer of this.#consumers.splice(0)) {
      consumer.isDead = true;
      consumer.client.close();
    }
  }

  #missing(ends: readonly StreamEnd[]): string[] {
    return ends.flatMap(({ stream, events }) => {
      const handled = this.#handled.get(stream) ?? new Set();
      if (handled.size === events) return [];
      const missing = Array.from({ length: events }, (_, revision) => revision).filter((one) => !handled.has(one));
      return missing.length === 0 ? [] : [`${stream} ${missing.slice(0, 5).join(', ')} was never handled`];
    });
  }

  #join(): void {
    const client = this.#connect();
    const worker = client.consume(this.#group, (event) => this.#handle(event), { concurrency: CONCURRENCY });
    const consumer: Consumer = {
      client,
      worker,
      isDead: false,
      ended: worker.finished.catch((error: unknown) => {
        if (!consumer.isDead) this.violations.push(`a worker ended: ${String(error)}`);
      }),
    };
    this.#consumers.push(consumer);
    this.#counts.consumers += 1;
  }

  async #handle({ streamId, revision }: RecordedEvent): Promise<void> {
    // Streams that live and die may skip events.
    if (!isPlain(streamId)) return;
    this.#counts.deliveries += 1;
    const next = this.#next.get(streamId) ?? 0;
    if (revision > next) this.violations.push(`${streamId} ${revision} was delivered before ${next}`);
    if (revision >= next) this.#next.set(streamId, revision + 1);
    else this.#counts.repeated += 1;
    if (this.#random.chance(0.02)) throw new Error('refused at random');
    if (this.#random.chance(0.2)) await pause(this.#random.below(30));
    const handled = this.#handled.get(streamId) ?? new Set();
    this.#handled.set(streamId, handled.add(revision));
  }
}
