/**
 * One run: a cluster of the production core and log on simulated machines.
 */
import type { Message } from '../../../../src/raft/messages.ts';
import { MessageType } from '../../../../src/raft/messages.ts';
import { Clients } from './clients.ts';
import { Cluster } from './cluster.ts';
import { History } from './checks/history.ts';
import type { Witness } from './checks/history.ts';
import { CoreMachine } from './machine.ts';
import { CoreNemesis } from './nemesis.ts';
import { MessageNetwork } from './message-network.ts';
import { Network } from '../virtual/network.ts';
import { profileOf } from './profile.ts';
import type { Profile } from './profile.ts';
import { RecoveryPhase } from './recovery-phase.ts';
import { bootstrapSnapshot } from './state-machine.ts';
import { Simulation } from '../virtual/simulation.ts';
import type { RunOptions, RunResult, RunTotals } from '../virtual/simulation.ts';
import type { World } from './world.ts';

/** Runs a seed to its end, to `eventsMax`, or to the first violation. */
export function runSeed(options: RunOptions): Promise<RunResult> {
  return new CoreSimulation(options).run();
}

class CoreSimulation extends Simulation<Profile> implements World {
  readonly history = new History();
  readonly #cluster = new Cluster(this.history);
  readonly #network: Network;
  readonly #messages: MessageNetwork;
  readonly #clients: Clients;
  readonly #nemesis: CoreNemesis;
  readonly #recovery: RecoveryPhase;
  #recovering = false;

  constructor(options: RunOptions) {
    super(options, profileOf(options.seed), 'simulation');
    const networkRandom = this.random.fork('network');
    this.#network = new Network(this.profile.network, this.scheduler, networkRandom);
    this.#messages = new MessageNetwork(this.#network, this.scheduler, networkRandom, this.trace, {
      deliver: (message) => this.#cluster.machines.get(message.to)?.receive(message),
      outcome: (message, arrived) => this.#report(message, arrived),
    });
    this.#clients = new Clients(this, this.#cluster, this.random.fork('clients'));
    const joins = (): CoreMachine => this.#newMachine(false);
    this.#nemesis = new CoreNemesis(this, this.#cluster, this.#network, this.random.fork('nemesis'), joins);
    const random = this.random.fork('recovery');
    this.#recovery = new RecoveryPhase(this, this.#cluster, this.#network, this.#clients, random);
  }

  protected begin(): void {
    this.history.begin(this.#bootstrapSnapshot());
    for (let i = 0; i < this.profile.voters; i++) this.#newMachine(true);
    this.#clients.start();
    this.#nemesis.start();
  }

  send(message: Message): void {
    this.#messages.send(message);
  }

  witnesses(): readonly Witness[] {
    return this.#cluster.all;
  }

  #bootstrapSnapshot(): ReturnType<typeof bootstrapSnapshot> {
    return bootstrapSnapshot(Array.from({ length: this.profile.voters }, (_, i) => i + 1));
  }

  #newMachine(first: boolean): CoreMachine {
    const id = this.#cluster.machines.size + 1;
    const machine = new CoreMachine(
      id,
      this,
      this.random.fork(`machine ${id}`),
      first ? this.#bootstrapSnapshot() : null,
    );
    this.#cluster.machines.set(id, machine);
    machine.start();
    return machine;
  }

  #report(message: Message, arrived: boolean): void {
    const sender = this.#cluster.machines.get(message.from);
    const process = sender?.process ?? null;
    if (sender === undefined || process === null) return;
    sender.perform(process, () => {
      if (message.type === MessageType.MsgSnap)
        process.driver?.reportSnapshot(message.to, arrived ? 'finished' : 'failed');
      else process.driver?.reportUnreachable(message.to);
    });
  }

  protected afterEvent(): void {
    if (this.#recovering) this.#recovery.check();
    else if (this.scheduler.events >= this.profile.events) {
      this.#recovering = true;
      this.#nemesis.stop();
      this.#clients.stop();
      this.#recovery.begin();
    }
  }

  protected isDone(): boolean {
    return this.#recovery.done;
  }

  protected totals(): RunTotals {
    const { leaderTerms, committedIndex } = this.history;
    return { leaderTerms, committed: committedIndex, orphaned: this.#recovery.orphaned };
  }
}
