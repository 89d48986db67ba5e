/**
 * A simulated consumer. It joins the group at some member, handles events, and refuses, forgets or
 * delays some. It leaves and comes back at random, and whenever its connection breaks.
 */
import { isStoreError } from '../../../../../src/domain/errors.ts';
import type { Dispatched } from '../../../../../src/jobs/consumer-groups/dispatch/delivery.ts';
import type { GroupConsumer } from '../../../../../src/jobs/consumer-groups/group-consumer.ts';
import { readEvent } from '../../../../../src/storage/record/read-event.ts';
import type { SeededRandom } from '../../../../support/seeded-random.ts';
import { machineAfter } from '../clients/client-call.ts';
import type { WholeMachine } from '../machine.ts';
import type { NodeProcess } from '../node-process.ts';
import type { WholeWorld } from '../world.ts';
import type { DeliveryRecord, HeldDelivery } from './delivery-record.ts';
import type { GroupProfile } from './profile.ts';

/** The name of the consumer group. */
export const GROUP = 'simulated';
const CREDITS = 5;

export class SimulatedConsumer {
  readonly #name: string;
  readonly #world: WholeWorld;
  readonly #profile: GroupProfile;
  readonly #random: SeededRandom;
  readonly #record: DeliveryRecord;
  /** It makes no more mistakes. */
  isHealthy = false;
  /** It never forgets so many events that it has no credit left. */
  keepsCredit = false;
  /** The events that it has forgotten since it joined. Each has cost a credit. */
  #forgotten = 0;

  constructor(name: string, world: WholeWorld, profile: GroupProfile, random: SeededRandom, record: DeliveryRecord) {
    this.#name = name;
    this.#world = world;
    this.#profile = profile;
    this.#random = random;
    this.#record = record;
  }

  /** Joins after a random time, and again whenever it is out. */
  start(): void {
    this.#world.scheduler.after(this.#random.between(1_000, 50_000), () => {
      const serving = [...this.#world.machines.values()].filter((one) => one.serving);
      const leaders = serving.filter(({ leads }) => leads);
      const machine = this.#random.pick(leaders.length > 0 ? leaders : serving);
      const process = machine?.process ?? null;
      if (machine === undefined || process === null) this.start();
      else this.#join(machine, process);
    });
  }

  #join(machine: WholeMachine, process: NodeProcess): void {
    let consumer: GroupConsumer | null = null;
    const held = new Set<HeldDelivery>();
    let isOut = false;
    const out = (how: string): void => {
      if (isOut) return;
      isOut = true;
      machine.note('consumer leaves', `${this.#name} ${how}`);
      forget();
      for (const one of held) this.#record.release(one);
      this.start();
    };
    const forget = machine.onEnd(() => {
      out('because the process has ended');
    });
    const leave = (clean: boolean): void => {
      if (isOut) return;
      out(clean ? 'by itself' : 'without a word');
      consumer?.leave(clean);
    };
    machine.perform(process, () => {
      const groups = process.groups;
      if (groups === null) {
        out('because there are no groups');
        return;
      }
      groups
        .join(GROUP, this.#name)
        .then(async (joined) => {
          consumer = joined;
          this.#forgotten = 0;
          machine.note('consumer joins', this.#name);
          joined.request(CREDITS);
          for (;;) {
            for (const one of await joined.next()) this.#take(machine, process, joined, one, held, leave);
          }
        })
        .catch((error: unknown) => {
          if (!isOut && !(isStoreError(error) && error.is('GROUP_NOT_FOUND'))) this.#check(error, machine);
          out(`because of ${isStoreError(error) ? error.code : 'an error'}`);
        });
    });
  }

  /** Members may return only errors after which a consumer can join again. */
  #check(error: unknown, machine: WholeMachine): void {
    try {
      machineAfter(this.#world, error, machine);
    } catch (violation) {
      this.#world.violated(violation);
    }
  }

  #take(
    machine: WholeMachine,
    process: NodeProcess,
    consumer: GroupConsumer,
    { content, delivery, dueAt, attempt }: Dispatched,
    all: Set<HeldDelivery>,
    leave: (clean: boolean) => void,
  ): void {
    const event = readEvent(content, 0, content.length);
    const now = (): number => process.clock.monotonicMillis();
    const held = this.#record.deliver(event, consumer.instance, dueAt, now());
    all.add(held);
    const { trace } = this.#world;
    trace.note('consume', event.position, delivery, attempt);
    if (trace.verbose) machine.note('delivers', `${event.position} to ${this.#name}, attempt ${attempt}`);
    const chosen = this.#random.weighted({ handle: 88, refuse: 8, forget: 2, leave: 1, die: 1 });
    const savesCredit = chosen === 'forget' && this.keepsCredit && this.#forgotten === CREDITS - 1;
    const action = this.isHealthy || savesCredit ? 'handle' : chosen;
    if (action === 'forget') {
      this.#forgotten += 1;
      return;
    }
    process.later(this.#random.between(100, this.#profile.handleMicros), () => {
      if (!all.delete(held)) return;
      if (action === 'leave' || action === 'die') {
        all.add(held);
        leave(action === 'leave');
        return;
      }
      if (action === 'refuse') {
        this.#record.release(held);
        consumer.refuse(delivery, { kind: 'retry', delayMillis: null }, 'simulated');
      } else {
        this.#record.settle(held, now());
        consumer.acknowledge([delivery]);
      }
      consumer.request(1);
    });
  }
}
