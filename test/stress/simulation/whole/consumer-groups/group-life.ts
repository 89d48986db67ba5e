/**
 * The consumer group of a run: creates it, lets its consumers come and go, and waits at the end
 * until every event was handled.
 */
import { isStoreError } from '../../../../../src/domain/errors.ts';
import { eventId } from '../../../../support/events.ts';
import { SeededRandom } from '../../../../support/seeded-random.ts';
import type { WholeWorld } from '../world.ts';
import { DeliveryRecord } from './delivery-record.ts';
import { GROUP, SimulatedConsumer } from './group-consumer.ts';
import type { GroupProfile } from './profile.ts';

/** Between two attempts to create the consumer group. */
const CREATE_MICROS = 50_000;
/** No other client uses this id. */
const GROUP_ID = eventId(2 ** 40);

export class GroupLife {
  readonly #world: WholeWorld;
  readonly #profile: GroupProfile;
  readonly #record: DeliveryRecord;
  readonly #consumers: readonly SimulatedConsumer[];
  #isCreated = false;

  constructor(world: WholeWorld, profile: GroupProfile) {
    const random = new SeededRandom(world.seed, 'consumers');
    // An event falls due by an append, which shows the leader's time unless its clock jumps back.
    const latestMicros = (): number => (world.profile.hasClockJumps ? Infinity : world.ledger.newestTime);
    this.#world = world;
    this.#profile = profile;
    this.#record = new DeliveryRecord(profile.settings, latestMicros);
    this.#consumers = Array.from({ length: profile.consumers }, (_, n) => {
      const name = `consumer-${n}`;
      const consumer = new SimulatedConsumer(name, world, profile, random.fork(name), this.#record);
      // If no consumer had credits, a correct server would deliver nothing to the end of the run.
      consumer.keepsCredit = n === 0;
      return consumer;
    });
  }

  start(): void {
    this.#create();
    for (const consumer of this.#consumers) consumer.start();
  }

  /** From now on, consumers handle all events. */
  stop(): void {
    for (const consumer of this.#consumers) consumer.isHealthy = true;
  }

  /** What the end of the run still waits for; null: nothing. */
  get waitingFor(): string | null {
    // Due times need the feature level of every member, which a lost member may never have told.
    if (this.#profile.settings.dueAt !== undefined && !this.#isCreated) return null;
    const left = this.#world.ledger.plainPositions.findLast((position) => !this.#record.hasHandled(position));
    return left === undefined ? null : `no consumer has handled position ${left}`;
  }

  /** Repeats the request at the leader until it is acknowledged. */
  #create(): void {
    if (this.#isCreated) return;
    const leader = [...this.#world.machines.values()].find(({ leads, serving }) => leads && serving);
    const process = leader?.process ?? null;
    if (leader !== undefined && process !== null) {
      leader.perform(process, () => {
        const { settings } = this.#profile;
        // Only the events of this type have due times, and the others would be parked.
        const filter = settings.dueAt === undefined ? null : ({ kind: 'type-prefix', prefix: 'simulated' } as const);
        const source = { kind: 'all', filter, includeSystem: false } as const;
        const group = { name: GROUP, source, start: { kind: 'beginning' }, settings, id: GROUP_ID } as const;
        process.groups?.create(group, new AbortController().signal).then(
          () => {
            this.#isCreated = true;
          },
          (error: unknown) => {
            if (!isStoreError(error)) {
              this.#world.violated(error);
              return;
            }
            leader.note('group not created', error.code);
          },
        );
      });
    }
    this.#world.scheduler.after(CREATE_MICROS, () => {
      this.#create();
    });
  }
}
