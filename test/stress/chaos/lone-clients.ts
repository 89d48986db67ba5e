/**
 * Three clients that are given the address of one member, and each make only one kind of call. A
 * session appends events, which a consumer and a subscriber must both receive.
 */
import { GraveyarClient } from '../../../src/client/index.ts';
import { onAbort } from '../../../src/lib/flow/abort.ts';
import { isUnknown } from '../../support/client/sdk-clients.ts';
import { eventually } from '../../support/eventually.ts';
import { pause } from '../../support/within.ts';
import type { Pauses } from './pauses/pauses.ts';

/** The checker of histories leaves out streams that begin with `life-`. */
export const LONE_STREAM = 'life-lone';
/** The consumer group of {@link LONE_STREAM}, which must exist. */
export const LONE_GROUP = 'lone';

const REST_MILLIS = 100;
/** This many appends take longer than a client needs to discover the other members. */
const PROGRESS_EVENTS = 5;

export class LoneClients {
  /** The last revision that each client has seen. */
  readonly #seen = { session: -1, consumer: -1, subscriber: -1 };
  readonly #pauses: Pauses;

  constructor(pauses: Pauses) {
    this.#pauses = pauses;
  }

  /** Works until the signal is aborted. Rejects when a client fails or skips an event. */
  async run(address: string, signal: AbortSignal): Promise<void> {
    using writer = new GraveyarClient(address, { deadlineMillis: 5_000 });
    using consumer = new GraveyarClient(address);
    using subscriber = new GraveyarClient(address);
    await Promise.all([
      this.#append(writer, signal),
      this.#consume(consumer, signal),
      this.#subscribe(subscriber, signal),
    ]);
  }

  /** Resolves when every client has seen new events. Rejects after `millis`. */
  async progress(millis: number): Promise<void> {
    for (const name of ['session', 'consumer', 'subscriber'] as const) {
      const wanted = this.#seen.session + PROGRESS_EVENTS;
      await eventually(`the ${name} with one address to go on`, () => this.#seen[name] >= wanted, millis);
    }
  }

  async #append(client: GraveyarClient, signal: AbortSignal): Promise<void> {
    await using session = client.session();
    while (!signal.aborted) {
      try {
        this.#seen.session = (await session.append(LONE_STREAM, [{ type: 'tested' }])).lastRevision;
        this.#pauses.progress('lone session');
      } catch (error) {
        if (!isUnknown(error)) throw error;
      }
      await pause(REST_MILLIS, signal);
    }
  }

  async #consume(client: GraveyarClient, signal: AbortSignal): Promise<void> {
    const deliveries = client.deliveries(LONE_GROUP);
    onAbort(signal, () => deliveries.stop());
    for await (const delivery of deliveries) {
      this.#received('consumer', delivery.event.revision);
      delivery.acknowledge();
    }
  }

  async #subscribe(client: GraveyarClient, signal: AbortSignal): Promise<void> {
    try {
      for await (const { revision } of client.subscribe({ stream: LONE_STREAM }, { signal })) {
        this.#received('subscriber', revision);
      }
    } catch (error) {
      if (error !== signal.reason) throw error;
    }
  }

  #received(name: 'consumer' | 'subscriber', revision: number): void {
    const last = this.#seen[name];
    if (revision > last + 1) throw new Error(`the ${name} with one address got revision ${revision} after ${last}`);
    this.#seen[name] = Math.max(last, revision);
    this.#pauses.progress(`lone ${name}`);
  }
}
