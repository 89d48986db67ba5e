/**
 * Producers and consumers of one consumer group on a real cluster. Nothing else appends events.
 */
import type { GraveyarClient } from '../../../src/client/index.ts';
import type { SeededRandom } from '../seeded-random.ts';
import { pause, within } from '../within.ts';
import { ConsumerCrowd } from './consumer-crowd.ts';
import type { CrowdCounts, StreamEnd } from './consumer-crowd.ts';

const GROUP = 'life';
const STREAMS = 20;
/** Producers wait beyond this, so that the consumers can finish soon after them. */
const BACKLOG_MAX = 5_000;

/** Settings of a consumer group whose consumers refuse events and die at random. */
export const CROWD_SETTINGS = { firstRetryMillis: 10, retriesMax: 1000, acknowledgeMillis: 5_000 } as const;

/** Counts of a life so far. */
export interface LifeCounts extends CrowdCounts {
  readonly appended: number;
}

export class GroupLife {
  readonly #crowd: ConsumerCrowd;
  readonly #random: SeededRandom;
  readonly #client: GraveyarClient;
  readonly #stopped = new AbortController();
  #producing: Promise<unknown> = Promise.resolve();
  #appended = 0;

  /** `connect` creates a client for all members, which this closes. */
  constructor(connect: () => GraveyarClient, random: SeededRandom) {
    this.#crowd = new ConsumerCrowd(GROUP, connect, random);
    this.#random = random;
    this.#client = connect();
  }

  get violations(): string[] {
    return this.#crowd.violations;
  }

  get counts(): LifeCounts {
    return { appended: this.#appended, ...this.#crowd.counts };
  }

  /** Creates the consumer group, and begins to append events. */
  async start(): Promise<void> {
    const filter = { kind: 'stream-prefix', prefix: 'order-' } as const;
    await this.#client.groups.create(GROUP, { filter, settings: CROWD_SETTINGS });
    this.#producing = Promise.all(Array.from({ length: STREAMS }, (_, n) => this.#produce(`order-${n}`)));
    this.#producing.catch(() => undefined);
  }

  /** Lets a consumer come, leave or die, after the others have handled some events. */
  disturb(): Promise<void> {
    return this.#crowd.disturb();
  }

  /**
   * Stops appending, waits until all events are handled, and judges. Throws when that takes longer
   * than `millis`.
   */
  async finish(millis: number): Promise<void> {
    this.#stopped.abort();
    await within(millis, 'the producers to stop', this.#producing);
    const ends: StreamEnd[] = [];
    for await (const { streamId, lastRevision } of this.#client.listStreams({ prefix: 'order-' })) {
      ends.push({ stream: streamId, events: lastRevision + 1 });
    }
    await this.#crowd.finish(ends, millis);
    const deadline = performance.now() + millis;
    for (;;) {
      const { lagEvents, parked, ...rest } = await this.#client.groups.get(GROUP);
      if (parked > 0) this.violations.push(`${parked} events are parked`);
      if (lagEvents === 0) break;
      if (performance.now() > deadline) throw new Error(`${lagEvents} events are stuck: ${JSON.stringify(rest)}`);
      await pause(50);
    }
    this.#client.close();
  }

  async #produce(stream: string): Promise<void> {
    while (!this.#stopped.signal.aborted) {
      const { appended, deliveries, repeated } = this.counts;
      if (appended - (deliveries - repeated) < BACKLOG_MAX) {
        await this.#client.append(stream, [{ type: 'lived' }, { type: 'lived' }], { deadlineMillis: 120_000 });
        this.#appended += 2;
      }
      await pause(20 + this.#random.below(40), this.#stopped.signal);
    }
  }
}
