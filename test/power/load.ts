/**
 * The clients that work while the power fails: writers and a subscriber, and for a busy store also
 * removers, an eraser, a consumer and a watcher of the archive. Only outages may fail a call.
 */
import type { GraveyarClient } from '../../src/client/index.ts';
import { nth } from '../support/nth.ts';
import type { SeededRandom } from '../support/seeded-random.ts';
import { pause } from '../support/within.ts';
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
  #failure: Error | undefined;

  constructor(isBusy: boolean, random: SeededRandom, counts: Counts) {
    this.writes = new Writes(this.knowledge, counts, isBusy ? 12 : 1);
    this.#isBusy = isBusy;
    this.#random = random;
    this.#counts = counts;
  }

  start(members: readonly Member[]): void {
    this.#stopping = new AbortController();
    const { signal } = this.#stopping;
    const client = connect(members, 120_000);
    this.#client = client;
    const repeat = (step: (caller: Caller) => Promise<unknown>): void => {
      const caller = { client, signal, random: this.#random.fork('caller') };
      const loop = async (): Promise<void> => {
        while (!signal.aborted) await this.#bearOutage(step(caller));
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
      for await (const event of client.subscribe({ after }, { signal })) {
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
