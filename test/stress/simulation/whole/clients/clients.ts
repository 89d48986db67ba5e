/**
 * Concurrent clients of simulated nodes. Each sends an append again under the same ids while its
 * outcome is unknown, at any member. Members may return only errors after which a client can
 * continue.
 */
import type { Append } from '../../../../../src/domain/append.ts';
import type { ProposedEvent } from '../../../../../src/domain/event.ts';
import { decodeObject } from '../../../../../src/lib/text/raw-members.ts';
import { DUE_AT } from '../consumer-groups/profile.ts';
import { EPOCH_MICROS } from '../node-process.ts';
import { RecordingClient } from '../../../../support/client/recording-client.ts';
import type { StoreAccess } from '../../../../support/client/recording-client.ts';
import { LABELS, Workload } from '../../../../support/client/workload.ts';
import type { AppendIntent, ReadIntent } from '../../../../support/client/workload.ts';
import type { Answer } from '../../../../support/history/history.ts';
import { choosing } from '../../../../support/indexes/indexed-node.ts';
import type { SeededRandom } from '../../../../support/seeded-random.ts';
import { Violation } from '../../virtual/violation.ts';
import { callMember, machineAfter } from './client-call.ts';
import type { WholeMachine } from '../machine.ts';
import { appendAt, appendOf, readAt } from './pipeline-calls.ts';
import { Recorder } from './recorder.ts';
import type { WholeWorld } from '../world.ts';

const CALL_TIMEOUT_MICROS = 600_000;
const ATTEMPTS = 4;
/** Clients have network numbers from here on, machines lower ones. */
const FIRST_CLIENT = 1000;

export class WholeClients {
  readonly recorder: Recorder;
  readonly #world: WholeWorld;
  readonly #random: SeededRandom;
  readonly #workload: Workload;
  #busy = 0;
  #stopped = false;

  constructor(world: WholeWorld, random: SeededRandom) {
    this.#world = world;
    this.#random = random;
    this.recorder = new Recorder(world);
    this.#workload = new Workload(random.fork('workload'), world.profile.streams);
  }

  /** Number of operations that have not ended. */
  get busy(): number {
    return this.#busy;
  }

  start(): void {
    const { restMicros, clients, usesFields } = this.#world.profile;
    if (usesFields) this.#switchIndex().catch((error: unknown) => this.#world.violated(error));
    for (let i = 0; i < clients; i++) {
      const client = new RecordingClient(this.#access(FIRST_CLIENT + i), this.#workload, this.recorder);
      client
        .run(
          () => this.#rest(1, 2 * restMicros),
          () => this.#stopped,
        )
        .catch((error: unknown) => {
          this.#world.violated(error);
        });
    }
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Appends an event without conditions. Resolves with whether it was acknowledged. */
  async probe(): Promise<boolean> {
    const client = new RecordingClient(this.#access(FIRST_CLIENT - 1), this.#workload, this.recorder);
    return (await client.perform(this.#workload.plain())).result === 'ok';
  }

  /** Creates and drops the index of the field, until the clients stop. */
  async #switchIndex(): Promise<void> {
    const index = { name: LABELS, source: 'metadata', paths: [LABELS], types: null } as const;
    for (let id = 1; !this.#stopped; id++) {
      const append = choosing(id, { builtIn: {}, fields: this.#random.chance(0.7) ? [index] : [] });
      const machine = this.#choose();
      this.#busy++;
      await callMember(this.#world, FIRST_CLIENT - 2, machine, CALL_TIMEOUT_MICROS, (pipeline, signal) =>
        pipeline.append(append, signal),
      ).catch((error: unknown) => machineAfter(this.#world, error, machine));
      this.#busy--;
      await this.#rest(1_000, 400_000);
    }
  }

  #access(client: number): StoreAccess {
    const counted = async (operation: Promise<Answer | null>): Promise<Answer | null> => {
      this.#busy++;
      const answer = await operation;
      this.#busy--;
      return answer;
    };
    return {
      append: (intent) => counted(this.#append(client, intent)),
      read: (intent) => counted(this.#read(client, intent)),
    };
  }

  /** The times lie from a little in the past to a few seconds ahead. */
  #withDueTimes(append: Append): Append {
    const { groupProfile, scheduler } = this.#world;
    if (groupProfile?.settings.dueAt === undefined) return append;
    const timed = (event: ProposedEvent): ProposedEvent => {
      const at = new Date((EPOCH_MICROS + scheduler.now) / 1000 + this.#random.between(-500, 5000));
      const metadata = Buffer.from(JSON.stringify({ ...decodeObject(event.metadata), [DUE_AT]: at }));
      return { ...event, metadata };
    };
    return { ...append, streams: append.streams.map((part) => ({ ...part, events: part.events.map(timed) })) };
  }

  async #append(client: number, intent: AppendIntent): Promise<Answer | null> {
    const { dataBytesMax, usesFields } = this.#world.profile;
    const append = this.#withDueTimes(appendOf(intent, dataBytesMax, usesFields ? 'labels' : undefined));
    let machine = this.#choose();
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const ask = (target: WholeMachine): Promise<Answer> =>
        callMember(this.#world, client, target, CALL_TIMEOUT_MICROS, (pipeline, signal) =>
          appendAt(pipeline, append, intent, signal),
        );
      const asking = [ask(machine)];
      // Some requests are sent twice at the same time, as a retrying proxy would do.
      if (this.#random.chance(0.15)) asking.push(ask(this.#random.chance(0.7) ? machine : this.#choose()));
      const ends = asking.map((one) =>
        one.then(
          (answer) => ({ answer }),
          (error: unknown) => ({ error }),
        ),
      );
      for (const end of [await Promise.race(ends), ...(await Promise.all(ends))]) {
        if ('answer' in end) return end.answer;
        machine = machineAfter(this.#world, end.error, machine) ?? this.#choose();
      }
      await this.#rest(1_000, 100_000);
    }
    return null;
  }

  async #read(client: number, intent: ReadIntent): Promise<Answer | null> {
    for (let attempt = 0; attempt < 2; attempt++) {
      const machine = this.#choose();
      try {
        const { dataBytesMax } = this.#world.profile;
        return await callMember(this.#world, client, machine, 2 * CALL_TIMEOUT_MICROS, (pipeline, signal) =>
          readAt(pipeline, intent, dataBytesMax, signal),
        );
      } catch (error) {
        machineAfter(this.#world, error, machine);
        await this.#rest(1_000, 100_000);
      }
    }
    return null;
  }

  #choose(): WholeMachine {
    const machines = [...this.#world.machines.values()];
    const leaders = machines.filter((machine) => machine.leads);
    const chosen = this.#random.pick(this.#random.chance(0.5) && leaders.length > 0 ? leaders : machines);
    if (chosen === undefined) throw new Violation('machines', 'there are none');
    return chosen;
  }

  #rest(low: number, high: number): Promise<void> {
    return new Promise((resolve) => {
      this.#world.scheduler.after(this.#random.between(low, high), resolve);
    });
  }
}
