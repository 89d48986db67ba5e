/**
 * Subscriptions that last from the beginning to the end of a run, whatever faults occur, and record
 * each batch that they receive.
 */
import { GraveyarClient } from '../../../src/client/index.ts';
import type { SubscriptionTarget } from '../../../src/client/index.ts';
import { isPlain } from '../../stress/simulation/whole/life/record.ts';
import { pause } from '../within.ts';
import type { HistoryRecorder } from './recording-client.ts';

/** One subscription, to the whole store (`stream` null) or to one stream. */
export class SdkSubscriber {
  readonly name: string;
  readonly #client: GraveyarClient;
  readonly #stream: string | null;
  readonly #recorder: HistoryRecorder;
  readonly #ended = new AbortController();
  #next = 0;
  /** Rejects when the subscription failed; resolves after {@link stop}. */
  readonly done: Promise<void>;

  constructor(name: string, addresses: readonly string[], stream: string | null, recorder: HistoryRecorder) {
    this.name = name;
    this.#client = new GraveyarClient(addresses);
    this.#stream = stream;
    this.#recorder = recorder;
    this.done = this.#run();
    // It is awaited at the end. Until then, a rejection must not count as unhandled.
    this.done.catch(() => undefined);
  }

  /**
   * Waits until everything before a revision (or position) has arrived. Throws when that takes
   * longer than `millis`.
   */
  async reach(end: number, millis: number): Promise<void> {
    const deadline = performance.now() + millis;
    while (this.#next < end) {
      if (performance.now() > deadline) throw new Error(`${this.name} is at ${this.#next}, but the store is at ${end}`);
      await Promise.race([pause(20), this.done]);
    }
  }

  async stop(): Promise<void> {
    this.#ended.abort(new Error('the run is over'));
    await this.done;
    this.#client.close();
  }

  async #run(): Promise<void> {
    const call = this.#recorder.now();
    const target: SubscriptionTarget = this.#stream === null ? {} : { stream: this.#stream };
    const { signal } = this.#ended;
    try {
      for await (const message of this.#client.subscribe(target, { signal }).messages()) {
        if (message.kind !== 'events') continue;
        const places = message.events.map(({ position, revision }) => (this.#stream === null ? position : revision));
        const from = places[message.events.findIndex(({ streamId }) => isPlain(streamId))];
        const ids = message.events.flatMap(({ id, streamId }) => (isPlain(streamId) ? id : []));
        const what = {
          client: this.name,
          call,
          ret: this.#recorder.now(),
          op: 'deliver',
          stream: this.#stream,
        } as const;
        if (from !== undefined) this.#recorder.add({ ...what, from, ids });
        // Events of system streams leave gaps within a batch.
        this.#next = (places.at(-1) ?? -1) + 1;
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }
}
