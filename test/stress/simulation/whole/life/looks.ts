/**
 * Compares what machines answer with the record, at random times and at the end of the run. Reads
 * at a machine itself, so that no time passes between a read and the judgement.
 */
import { isStoreError } from '../../../../../src/domain/errors.ts';
import type { ComposedPipeline } from '../../../../../src/pipeline/create-pipeline.ts';
import type { EventBatch, ReadConsistency } from '../../../../../src/pipeline/event-pipeline.ts';
import { ReadResponse } from '../../../../../src/wire/gen/graveyar/v1/event_store.ts';
import type { RecordedEvent } from '../../../../../src/wire/gen/graveyar/v1/event_store.ts';
import type { SeededRandom } from '../../../../support/seeded-random.ts';
import { LIFE_TAG } from '../../../../support/store/life-steps.ts';
import { Violation } from '../../virtual/violation.ts';
import type { WholeMachine } from '../machine.ts';
import type { NodeProcess } from '../node-process.ts';
import type { WholeWorld } from '../world.ts';
import { judgeRead } from './judge-read.ts';
import type { LifeAnswer, LifeRead } from './judge-read.ts';
import type { LifeProfile } from './profile.ts';
import { LifeRecord } from './record.ts';
import type { Moment } from './record.ts';

const TAGGED = { kind: 'query', query: { items: [{ types: [], tags: [LIFE_TAG] }] } } as const;
/** Errors that are the answer to a read. */
const ANSWERS = ['STREAM_NOT_FOUND', 'STREAM_TOMBSTONED'];

export class LifeLooks {
  readonly #world: WholeWorld;
  readonly #profile: LifeProfile;
  readonly #random: SeededRandom;

  constructor(world: WholeWorld, profile: LifeProfile, random: SeededRandom) {
    this.#world = world;
    this.#profile = profile;
    this.#random = random;
  }

  /** Looks at random machines, again and again. */
  start(): void {
    const { scheduler, machines } = this.#world;
    scheduler.after(this.#random.between(1, 2 * this.#profile.lookMicros), () => {
      const machine = this.#random.pick([...machines.values()].filter(({ serving }) => serving));
      const read = this.#read();
      const kind = this.#random.pick(['local', 'local', 'linearizable'] as const) ?? 'local';
      const { process = null } = machine ?? {};
      if (machine !== undefined && process !== null) {
        machine.perform(process, () => {
          this.#look(machine, process, read, { kind }).catch((error: unknown) => {
            this.#world.violated(error);
          });
        });
      }
      this.start();
    });
  }

  /** Compares everything that the machine answers. Rejects with a {@link Violation}. */
  async lookAtAll(machine: WholeMachine): Promise<void> {
    const { process } = machine;
    if (process === null) return;
    const streams = Array.from({ length: this.#profile.streams }, (_, i) => LifeRecord.streamName(i));
    for (const direction of ['forwards', 'backwards'] as const) {
      for (const stream of [...streams, null]) {
        for (const tagged of stream === null ? [false, true] : [false]) {
          const isAnswered = await this.#look(
            machine,
            process,
            { stream, direction, tagged },
            { kind: 'linearizable' },
          );
          if (!isAnswered) throw new Violation('members answer', `${machine.run} answers no reads at the end`);
        }
      }
    }
  }

  #read(): LifeRead {
    const stream = this.#random.chance(0.6) ? LifeRecord.streamName(this.#random.below(this.#profile.streams)) : null;
    const direction = this.#random.chance(0.6) ? 'forwards' : 'backwards';
    return { stream, direction, tagged: stream === null && this.#random.chance(0.4) };
  }

  /** Resolves with whether the machine answered. */
  async #look(
    machine: WholeMachine,
    process: NodeProcess,
    read: LifeRead,
    consistency: ReadConsistency,
  ): Promise<boolean> {
    const { pipeline, node } = process;
    if (pipeline === null || node === null) return false;
    const moment = (): Moment => ({ position: node.store.appliedEnd, now: node.clock.nowMicros() });
    const begin = moment();
    const answer = await answerOf(pipeline, read, consistency);
    if (answer === null) return false;
    const wrong = judgeRead(this.#world.record, read, answer, [begin, moment()]);
    if (wrong !== null) {
      const text = `${machine.run} at ${begin.position} to ${node.store.appliedEnd}: ${JSON.stringify(read)}: ${wrong}`;
      throw new Violation('members answer as the model does', text);
    }
    machine.note('looked', `${read.stream ?? 'all'}: ${answer.length}`);
    return true;
  }
}

/** Null: the member does not serve now. */
async function answerOf(
  pipeline: ComposedPipeline,
  { stream, direction, tagged }: LifeRead,
  consistency: ReadConsistency,
): Promise<LifeAnswer | null> {
  const { signal } = new AbortController();
  const common = { direction, limit: null, consistency };
  const batches: AsyncIterable<EventBatch> =
    stream === null
      ? pipeline.readAll({ ...common, from: null, filter: tagged ? TAGGED : null, includeSystem: true }, signal)
      : pipeline.readStream({ ...common, streamId: stream, fromRevision: null }, signal);
  const events: RecordedEvent[] = [];
  try {
    for await (const { wire } of batches) events.push(...ReadResponse.decode(wire).events);
    return events;
  } catch (error) {
    if (isStoreError(error) && ANSWERS.includes(error.code)) return error.code;
    const harmless = ['CANCELLED', 'DEADLINE_EXCEEDED', 'STORAGE_IO'];
    if (isStoreError(error) && (error.retryable || harmless.includes(error.code))) return null;
    throw error;
  }
}
