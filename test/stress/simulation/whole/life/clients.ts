/**
 * Clients that append to streams, limit them, delete them and erase their events. A client sends a
 * step again under the same ids while its outcome is unknown, at any member.
 */
import type { AppendResult } from '../../../../../src/domain/append.ts';
import { isStoreError } from '../../../../../src/domain/errors.ts';
import { proposed } from '../../../../support/events.ts';
import type { SeededRandom } from '../../../../support/seeded-random.ts';
import type { Expectation } from '../../../../support/store/life-model.ts';
import { appendOfStep, LIFE_TAG } from '../../../../support/store/life-steps.ts';
import type { LifeStep } from '../../../../support/store/life-steps.ts';
import { callMember, machineAfter } from '../clients/client-call.ts';
import type { WholeMachine } from '../machine.ts';
import type { WholeWorld } from '../world.ts';
import type { LifeProfile } from './profile.ts';
import { LifeRecord } from './record.ts';
import type { PlannedStep } from './record.ts';

const CALL_TIMEOUT_MICROS = 600_000;
const ATTEMPTS = 4;
/** Clients have network numbers from here on. */
const FIRST_CLIENT = 2000;
/** Refusals that end a step. */
const REFUSALS = ['WRONG_EXPECTED_VERSION', 'STREAM_TOMBSTONED', 'STREAM_NOT_FOUND', 'BEYOND_END', 'EVENT_ID_CONFLICT'];

export class LifeClients {
  readonly #world: WholeWorld;
  readonly #profile: LifeProfile;
  readonly #random: SeededRandom;
  readonly #erased: (position: number) => void;
  readonly #earlier: PlannedStep[] = [];
  #busy = 0;
  #attempts = 0;
  #stopped = false;

  /** `erased` gets the position of each acknowledged erasure. */
  constructor(world: WholeWorld, profile: LifeProfile, random: SeededRandom, erased: (position: number) => void) {
    this.#world = world;
    this.#profile = profile;
    this.#random = random;
    this.#erased = erased;
  }

  /** Number of steps that have not ended. */
  get busy(): number {
    return this.#busy;
  }

  start(): void {
    for (let i = 0; i < this.#profile.clients; i++) this.#continue(FIRST_CLIENT + i);
  }

  stop(): void {
    this.#stopped = true;
  }

  #continue(client: number): void {
    this.#world.scheduler.after(this.#random.between(1, 2 * this.#profile.restMicros), () => {
      if (this.#stopped) return;
      this.#busy++;
      this.#perform(client).then(
        () => {
          this.#busy--;
          this.#continue(client);
        },
        (error: unknown) => {
          this.#world.violated(error);
        },
      );
    });
  }

  async #perform(client: number): Promise<void> {
    const repeated = this.#random.chance(0.1) ? this.#random.pick(this.#earlier) : undefined;
    const planned = repeated ?? this.#world.record.plan(this.#step());
    this.#earlier.push(planned);
    const results = await this.#send(client, planned);
    const { kind } = planned.step;
    const last = results?.at(-1);
    if (last !== undefined && (kind === 'erase' || kind === 'erase-stream')) this.#erased(last.lastPosition);
  }

  /** Resolves with null when the step was refused, or its outcome is unknown. */
  async #send(client: number, { step, ids }: PlannedStep): Promise<readonly AppendResult[] | null> {
    const { scheduler } = this.#world;
    let machine = this.#choose();
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      // Each attempt has its own contents, so no other event has those of an erased one.
      const mark = ++this.#attempts;
      const append = appendOfStep(step, ids, (id) =>
        proposed(id, {
          data: new TextEncoder().encode(`<content ${id} of attempt ${mark}>`),
          tags: step.kind === 'append' ? [LIFE_TAG] : [],
        }),
      );
      try {
        return await callMember(this.#world, client, machine, CALL_TIMEOUT_MICROS, (pipeline, signal) =>
          pipeline.append(append, signal),
        );
      } catch (error) {
        if (isStoreError(error) && REFUSALS.includes(error.code)) return null;
        machine = machineAfter(this.#world, error, machine) ?? this.#choose();
      }
      await new Promise<void>((resolve) => {
        scheduler.after(this.#random.between(1_000, 100_000), resolve);
      });
    }
    return null;
  }

  #step(): LifeStep {
    const random = this.#random;
    const name = LifeRecord.streamName(random.below(this.#profile.streams));
    const expected: Expectation =
      random.pick(['any', 'any', 'any', 'none', 'exists', random.below(12)] as const) ?? 'any';
    const kind = random.weighted({ append: 55, metadata: 16, soft: 9, tombstone: 1, erase: 12, 'erase-stream': 4 });
    switch (kind) {
      case 'append':
        return { kind, name, count: random.pick([1, 1, 2, 4]) ?? 1, expected, alone: false };
      case 'metadata': {
        const [maxCount, maxAgeSeconds] = [random.pick([null, 1, 2, 5]), random.pick([null, null, 1, 2])];
        const truncateBefore = random.chance(0.5) ? random.below(30) : null;
        return { kind, name, maxCount: maxCount ?? null, maxAgeSeconds: maxAgeSeconds ?? null, truncateBefore };
      }
      case 'erase':
        return { kind, name, from: random.below(15), count: random.pick([null, 1, 3]) ?? null, expected };
      default:
        return { kind, name, expected };
    }
  }

  #choose(): WholeMachine {
    const machines = [...this.#world.machines.values()];
    const leaders = machines.filter((machine) => machine.leads);
    const chosen = this.#random.pick(this.#random.chance(0.6) && leaders.length > 0 ? leaders : machines);
    if (chosen === undefined) throw new Error('there are no machines');
    return chosen;
  }
}
