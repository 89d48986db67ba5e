/**
 * The clients of a liveness run, and the judge of their pauses. Each client only appends, only
 * reads or only subscribes, so that progress of one kind cannot hide a pause of another.
 */
import { notLeader } from '../../../../src/domain/errors.ts';
import { defined } from '../../../../src/lib/assert.ts';
import { withDeadline } from '../../../../src/lib/flow/deadline.ts';
import { KiB } from '../../../../src/lib/sizes.ts';
import { RecordingClient } from '../../../support/client/recording-client.ts';
import { Workload } from '../../../support/client/workload.ts';
import type { AppendIntent, Intent } from '../../../support/client/workload.ts';
import type { Answer } from '../../../support/history/history.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';
import { ensure } from '../virtual/violation.ts';
import { appendAt, appendOf, readAt } from '../whole/clients/pipeline-calls.ts';
import { Recorder } from '../whole/clients/recorder.ts';
import { Subscriber } from '../whole/clients/subscribers.ts';
import type { WholeMachine } from '../whole/machine.ts';
import type { NodeProcess } from '../whole/node-process.ts';
import { Caller } from './caller.ts';
import { SECOND } from './world.ts';
import type { LivenessWorld } from './world.ts';

/** How long the API waits for a leader before it refuses an append. */
const REFUSAL_MILLIS = 500;
/** The large append has 3 MiB. At 1 Mbit/s, it travels for longer than any deadline of a peer. */
const BULK = { stream: 'bulk', events: 48, metadata: new Uint8Array(64 * KiB) };

/** A client whose pauses are judged. */
interface Watched {
  readonly name: string;
  readonly caller: Caller;
  /** Identifies what the client waits for, and changes with each progress. Null: nothing. */
  readonly awaited: () => number | null;
  last: number | null;
  since: number;
}

export class LivenessClients {
  readonly recorder: Recorder;
  readonly #world: LivenessWorld;
  readonly #random: SeededRandom;
  readonly #workload: Workload;
  readonly #watched: Watched[] = [];
  #isStopped = false;

  constructor(world: LivenessWorld, random: SeededRandom) {
    this.#world = world;
    this.#random = random;
    this.#workload = new Workload(random.fork('workload'), world.profile.streams);
    this.recorder = new Recorder(world);
  }

  /** Whether every call has ended, and every subscriber has all events. */
  get areIdle(): boolean {
    return this.#watched.every(({ awaited }) => awaited() === null);
  }

  /** Starts the clients at the sites of the healthy members. Each member gets a subscriber. */
  start(healthy: readonly WholeMachine[]): void {
    const world = this.#world;
    const all = [...world.machines.values()];
    const callerFrom = (...first: WholeMachine[]): Caller => {
      const members = new Set([...first, ...this.#random.shuffled(all)]);
      return new Caller(world, defined(this.#random.pick(healthy), 'a site'), [...members]);
    };
    const isAppend = ({ kind }: Intent): boolean => kind !== 'read';
    const isDefaultRead = (intent: Intent): boolean => intent.kind === 'read' && intent.consistency === 'linearizable';
    void this.#run('the plain writer', callerFrom(), () => this.#workload.plain());
    void this.#run('the writer', callerFrom(), () => this.#draw(isAppend));
    void this.#run('the reader', callerFrom(), () => this.#draw(isDefaultRead));
    for (const machine of healthy) {
      const caller = new Caller(world, machine, [machine]);
      void this.#run(`the reader at ${machine.name}`, caller, () => this.#draw(isDefaultRead));
    }
    for (const machine of all) void this.#subscribe(`the subscriber from ${machine.name}`, callerFrom(machine));
  }

  /**
   * Makes the current waits count from now, because distance alone can take 4 s of a call: five
   * round trips for a new connection, and five more after a redirect. The writer of seed 5189
   * spends them before a failover of 5.9 s. Later calls open connections too, as the reader of seed
   * 207354452 does for 2 s before the fault.
   */
  restartPauses(): void {
    for (const client of this.#watched) client.since = this.#world.scheduler.now;
  }

  /** No new call begins. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Makes one large append. Resolves when it is acknowledged. */
  async appendBulk(site: WholeMachine): Promise<void> {
    const ids = Array.from({ length: BULK.events }, (_, i) => `${10_000_000 + i}-0000-4000-9000-000000000000`);
    const perform = this.#client('the bulk writer', new Caller(this.#world, site, [...this.#world.machines.values()]));
    await perform({ kind: 'append', parts: [{ stream: BULK.stream, expected: 'any', ids }], condition: null });
  }

  /** Throws if a client has waited for too long. Must be called many times a second. */
  judgePauses(describe: () => string): void {
    const { now } = this.#world.scheduler;
    const { pauseSecondsMax } = this.#world.profile;
    for (const client of this.#watched) {
      const awaited = client.awaited();
      if (awaited === null || awaited !== client.last) client.since = now;
      client.last = awaited;
      ensure(
        now - client.since <= pauseSecondsMax * SECOND,
        `no client pauses for more than ${pauseSecondsMax} s`,
        () => {
          const attempts = client.caller.attempts.slice(-24).join(', ');
          return `${client.name} waits since ${(client.since / SECOND).toFixed(1)} s (${attempts}); ${describe()}`;
        },
      );
    }
  }

  #draw(isWanted: (intent: Intent) => boolean): Intent {
    for (;;) {
      const intent = this.#workload.next();
      if (isWanted(intent)) return intent;
    }
  }

  async #run(name: string, caller: Caller, next: () => Intent): Promise<void> {
    const perform = this.#client(name, caller);
    while (!this.#isStopped) {
      await perform(next());
      await this.#world.sleep(this.#random.between(1, 2 * this.#world.profile.restMicros));
    }
  }

  /** Creates a watched client, and returns the function that performs its operations. */
  #client(name: string, caller: Caller): (intent: Intent) => Promise<void> {
    const { profile, scheduler } = this.#world;
    const client = new RecordingClient(
      {
        append: (intent) => caller.call('append', (process, signal) => this.#append(process, intent, signal)),
        read: (intent) =>
          caller.call('read', ({ pipeline }, signal) =>
            readAt(defined(pipeline, 'a pipeline'), intent, profile.dataBytesMax, signal),
          ),
      },
      this.#workload,
      this.recorder,
    );
    let calledAt: number | null = null;
    const awaited = (): number | null => (caller.members.every((one) => this.#world.isLeftOut(one)) ? null : calledAt);
    this.#watched.push({ name, caller, awaited, last: null, since: 0 });
    return async (intent) => {
      calledAt = scheduler.now;
      await client.perform(intent);
      calledAt = null;
    };
  }

  /** Serves an append as the API does for a client that requires the leader. */
  async #append({ node, pipeline, clock }: NodeProcess, intent: AppendIntent, signal: AbortSignal): Promise<Answer> {
    const { admin } = defined(node, 'a node');
    const refusal = (): Error => notLeader(admin.leader());
    if (!admin.leader().self) {
      const leader = await withDeadline(clock, REFUSAL_MILLIS, signal, refusal, (own) => admin.waitForLeader(own));
      if (!leader.self) throw refusal();
    }
    const metadata = intent.parts.some(({ stream }) => stream === BULK.stream) ? BULK.metadata : undefined;
    const append = appendOf(intent, this.#world.profile.dataBytesMax, metadata);
    return appendAt(defined(pipeline, 'a pipeline'), append, intent, signal);
  }

  async #subscribe(name: string, caller: Caller): Promise<void> {
    const world = this.#world;
    const subscriber = new Subscriber(name, null, world, this.#random.fork(name), this.recorder.lines);
    const awaited = (): number | null => (subscriber.next < world.ledger.plainEnd ? subscriber.next : null);
    this.#watched.push({ name, caller, awaited, last: null, since: 0 });
    await caller.call('read', (process, signal, isOpen) => subscriber.consume(process, signal, isOpen));
  }
}
