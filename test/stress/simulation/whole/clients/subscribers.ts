/**
 * Subscribers. Each follows a stream or the whole store at some member. It moves to another member
 * when that one ends, and at random times. There it continues after the last event that it
 * received. The events become part of the history.
 */
import { StoreError } from '../../../../../src/domain/errors.ts';
import type { EventBatch, SubscriptionStart, SubscriptionTarget } from '../../../../../src/pipeline/event-pipeline.ts';
import { ReadResponse } from '../../../../../src/wire/gen/graveyar/v1/event_store.ts';
import type { HistoryLine } from '../../../../support/history/history.ts';
import type { SeededRandom } from '../../../../support/seeded-random.ts';
import { Violation } from '../../virtual/violation.ts';
import { eventsOf } from './pipeline-calls.ts';
import { judgeDelivery } from '../life/judge-read.ts';
import type { Moment } from '../life/record.ts';
import type { WholeMachine } from '../machine.ts';
import type { NodeProcess } from '../node-process.ts';
import type { WholeWorld } from '../world.ts';

export class Subscriber {
  /** Position or, for a stream, revision of the next event. */
  next = 0;
  readonly name: string;
  readonly stream: string | null;
  readonly #world: WholeWorld;
  readonly #random: SeededRandom;
  readonly #lines: HistoryLine[];

  constructor(name: string, stream: string | null, world: WholeWorld, random: SeededRandom, lines: HistoryLine[]) {
    this.name = name;
    this.stream = stream;
    this.#world = world;
    this.#random = random;
    this.#lines = lines;
  }

  /**
   * Subscribes at a random machine after a random time, and again whenever the subscription has
   * ended.
   */
  start(): void {
    this.#world.scheduler.after(this.#random.between(1_000, 100_000), () => {
      const serving = [...this.#world.machines.values()].filter((one) => one.serving);
      const leaders = serving.filter(({ leads }) => leads);
      // Removed members do not advance. A subscriber that met only those would never reach the end.
      const machine = this.#random.pick(this.#random.chance(0.3) && leaders.length > 0 ? leaders : serving);
      const process = machine?.process ?? null;
      if (machine === undefined || process === null) {
        this.start();
        return;
      }
      this.#follow(machine, process);
    });
  }

  #follow(machine: WholeMachine, process: NodeProcess): void {
    machine.note('subscriber', `${this.name} from ${this.next}`);
    const over = new AbortController();
    let ended = false;
    const end = (): void => {
      if (ended) return;
      ended = true;
      machine.note('subscriber leaves', `${this.name} at ${this.next}`);
      forget();
      this.start();
    };
    // A process that has ended sends nothing. The broken connection informs the subscriber.
    const forget = machine.onEnd(end);
    this.#world.scheduler.after(this.#random.between(200_000, 2_000_000), () => {
      if (ended) return;
      machine.perform(process, () => {
        over.abort(new StoreError('CANCELLED', 'the subscriber moves to another member', { reason: 'gone' }));
      });
    });
    machine.perform(process, () => {
      this.consume(process, over.signal, () => !ended).then(end, (error: unknown) => {
        if (error instanceof StoreError) end();
        else this.#world.violated(error);
      });
    });
  }

  /** Follows one subscription until it ends, or until `current` returns false. */
  async consume(process: NodeProcess, signal: AbortSignal, current: () => boolean): Promise<void> {
    const { pipeline, node } = process;
    if (pipeline === null || node === null) return;
    const moment = (): Moment => ({ position: node.store.appliedEnd, now: process.clock.nowMicros() });
    let asked = moment();
    for await (const message of pipeline.subscribe(this.#target(), signal)) {
      if (!current()) return;
      const begin = asked;
      asked = moment();
      if (message.kind !== 'events') continue;
      const { batch } = message;
      if (this.stream === null) this.#judge(batch, [begin, asked]);
      const events = eventsOf(batch, this.#world.profile.dataBytesMax);
      const [first] = events;
      const from = (this.stream === null ? first?.position : first?.revision) ?? 0;
      const ids = events.map(({ id }) => id);
      const { now } = this.#world.scheduler;
      const line = { client: this.name, call: now, ret: now, op: 'deliver', stream: this.stream, from, ids } as const;
      if (ids.length > 0) this.#lines.push(line);
      this.#world.trace.note('deliver', from, ids.length, now);
      this.next = (this.stream === null ? batch.lastPosition : batch.lastRevision) + 1;
      // Slow subscribers fall behind sometimes.
      if (this.#random.chance(0.2)) {
        await new Promise<void>((resolve) => {
          process.later(this.#random.between(100, 50_000), resolve);
        });
      }
      asked = moment();
    }
  }

  /** Checks which events are there, also of streams that live and die. */
  #judge({ wire }: EventBatch, moments: readonly [Moment, Moment]): void {
    const wrong = judgeDelivery(this.#world.record, ReadResponse.decode(wire).events, this.next, moments);
    if (wrong !== null) throw new Violation('subscriptions deliver what is visible', `${this.name}: ${wrong}`);
  }

  #target(): SubscriptionTarget {
    const start: SubscriptionStart = this.next === 0 ? { kind: 'beginning' } : { kind: 'after', value: this.next - 1 };
    return this.stream === null
      ? { kind: 'all', filter: null, start }
      : { kind: 'stream', streamId: this.stream, start };
  }
}
