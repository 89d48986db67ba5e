/**
 * The clients that work while the power fails: writers and a subscriber, and for a busy store also
 * removers, an eraser, a consumer and a watcher of the archive. Only outages may fail a call.
 */
import type { GraveyarClient } from '../../../src/client/index.ts';
import { nth } from '../../support/nth.ts';
import type { SeededRandom } from '../../support/seeded-random.ts';
import { pause } from '../../support/within.ts';
import type { Counts } from './counts.ts';
import { consume } from './jobs.ts';
import { FED, Knowledge } from './knowledge.ts';
import { connect } from './member.ts';
import type { Member } from './member.ts';
import { isOutage, isViolation, owed } from './violation.ts';
import { Writes } from './writes.ts';
import type { Caller } from './writes.ts';

const STREAMS = ['plain-0', 'plain-1', 'plain-2', 'plain-3', `${FED}0`, `${FED}1`];
const DELETIONS = ['delete', 'tombstone', 'truncate'] as const;
const CALM_MILLIS_MAX = 1000;

/** The load of one store. It is started for each round. */
export class Load implements AsyncDisposable {
  readonly knowledge = new Knowledge();
  readonly writes: Writes;
  readonly #isBusy: boolean;
  readonly #random: SeededRandom;
  readonly #counts: Counts;
  readonly #tasks: Promise<void>[] = [];
  #stopping = new AbortController();
  #client: GraveyarClient | undefined;
  #isCalm = false;
  #failure: Error | undefined;

  constructor(isBusy: boolean, random: SeededRandom, counts: Counts) {
    this.writes = new Writes(this.knowledge, counts, isBusy ? 12 : 1);
    this.#isBusy = isBusy;
    this.#random = random;
    this.#counts = counts;
  }

  start(members: readonly Member[]): void {
    this.#stopping = new AbortController();
    this.#isCalm = false;
    const { signal } = this.#stopping;
    const client = connect(members, 120_000);
    this.#client = client;
    const repeat = (step: (caller: Caller) => Promise<unknown>): void => {
      const caller = { client, signal, random: this.#random.fork('caller') };
      const loop = async (): Promise<void> => {
        while (!signal.aborted) {
          await this.#bearOutage(step(caller));
          if (this.#isCalm) await pause(caller.random.between(0, CALM_MILLIS_MAX), signal);
        }
      };
      this.#tasks.push(loop());
    };
    for (const stream of STREAMS) {
      repeat(async (caller) => {
        await this.writes.append(caller, stream);
        await pause(caller.random.between(0, this.#isBusy ? 20 : 6), signal);
      });
    }
    let after: number | 'end' = 'end';
    repeat(async () => {
      for await (const event of client.subscribe({ after }, { signal, store: 'any' })) {
        this.knowledge.saw(event);
        after = event.position;
      }
    });
    if (!this.#isBusy) return;
    for (let n = 0; n < 2; n++) repeat((caller) => this.writes.remove(caller, nth(DELETIONS, caller.random.below(3))));
    repeat(async (caller) => {
      const fate = await this.writes.remove(caller, caller.random.chance(0.5) ? 'erase-events' : 'erase-stream');
      this.#tasks.push(this.#bearOutage(this.writes.finishErasure(client, fate, signal)));
    });
    repeat(() => consume(client, this.knowledge, signal));
    repeat(async () => {
      const { archive } = await client.cluster.status({ signal });
      this.knowledge.archivedEvents = Math.max(this.knowledge.archivedEvents, archive?.archivedEvents ?? 0);
      await pause(100, signal);
    });
  }

  /** Waits until a count has grown by `more`. So a slow machine does as much as a fast one. */
  async progress(count: 'acknowledged' | 'erasuresDone', more: number): Promise<void> {
    const goal = this.#counts[count] + more;
    await owed(`${more} more of "${count}"`, () => {
      if (this.#failure !== undefined) throw this.#failure;
      return this.#counts[count] >= goal;
    });
  }

  /**
   * Waits until an erasure is reported as done. The clients slow down for the rest of the round,
   * because erasures give way to appends, and take minutes on a machine that has no time to spare.
   */
  async nextErasure(): Promise<void> {
    this.#isCalm = true;
    await this.progress('erasuresDone', 1);
  }

  /** Ends all calls. Throws the first error of a client that no outage explains. */
  async stop(): Promise<void> {
    await this[Symbol.asyncDispose]();
    if (this.#failure !== undefined) throw this.#failure;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopping.abort();
    this.#client?.close();
    while (this.#tasks.length > 0) await this.#tasks.pop();
  }

  async #bearOutage(work: Promise<unknown>): Promise<void> {
    try {
      await work;
    } catch (error) {
      const { signal } = this.#stopping;
      if (isViolation(error) || !(signal.aborted || isOutage(error))) this.#failure ??= error as Error;
      await pause(50, signal);
    }
  }
}
