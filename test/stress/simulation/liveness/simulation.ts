/**
 * One liveness run: whole members form a cluster over slow links, and then a minority gets faults
 * that never end. No client may pause for long, and the healthy members must end with the same
 * events. The idea is that of the liveness mode of TigerBeetle's simulator.
 *
 * Invariant: the seed determines everything, and a run can stop at any event.
 */
import type { Beginning } from '../../../../src/cluster/member-options.ts';
import { defined } from '../../../../src/lib/assert.ts';
import type { ClusterStatus } from '../../../../src/storage/ports/cluster-admin.ts';
import { Network } from '../virtual/network.ts';
import { Simulation } from '../virtual/simulation.ts';
import type { RunOptions, RunResult, RunTotals } from '../virtual/simulation.ts';
import { ensure } from '../virtual/violation.ts';
import { Ledger } from '../whole/clients/ledger.ts';
import { LifeRecord } from '../whole/life/record.ts';
import { WholeMachine } from '../whole/machine.ts';
import { addressOf, describeMachines, highestTerm } from '../whole/world.ts';
import { LivenessClients } from './clients.ts';
import { strike } from './lasting-faults.ts';
import type { LastingFault } from './lasting-faults.ts';
import { livenessProfileOf } from './profile.ts';
import type { LivenessProfile } from './profile.ts';
import { Tcp } from './tcp.ts';
import { SECOND } from './world.ts';
import type { LivenessWorld } from './world.ts';

const CHECK_MICROS = SECOND / 10;
/** How long the clients go on under the faults. */
const SICK_MICROS = 30 * SECOND;
/** The deadline of each step of a run. The large append alone needs 26 s. */
const STEP_MICROS = 90 * SECOND;

export function runLivenessSeed(options: RunOptions): Promise<RunResult> {
  const simulation = new LivenessSimulation(options);
  return simulation.tcp.during(() => simulation.run());
}

class LivenessSimulation extends Simulation<LivenessProfile> implements LivenessWorld {
  readonly seed: number;
  readonly lifeProfile = null;
  readonly groupProfile = null;
  readonly record = new LifeRecord();
  readonly ledger = new Ledger(this.record);
  readonly machines = new Map<number, WholeMachine>();
  readonly network = new Network(this.profile.network, this.scheduler, this.random.fork('wire'));
  readonly tcp: Tcp = new Tcp(this, this.random.fork('tcp'));
  readonly #clients: LivenessClients = new LivenessClients(this, this.random.fork('clients'));
  /** The faults so far, for reports. */
  readonly #faults: string[] = [];
  readonly #partlyLinked: WholeMachine[] = [];
  #nextCheck = 0;
  #done = false;

  constructor(options: RunOptions) {
    super(options, livenessProfileOf(options.seed), 'liveness simulation');
    this.seed = options.seed;
  }

  sleep(micros: number): Promise<void> {
    return new Promise((resolve) => this.scheduler.after(micros, resolve));
  }

  isLeftOut(machine: WholeMachine): boolean {
    return this.#partlyLinked.some((other) => other.leads && this.tcp.link(other, machine).isCut);
  }

  protected begin(): void {
    this.#play().catch((error: unknown) => this.violated(error));
  }

  protected afterEvent(): void {
    if (this.scheduler.now < this.#nextCheck) return;
    this.#nextCheck = this.scheduler.now + CHECK_MICROS;
    this.#clients.judgePauses(() => this.#describe());
  }

  protected isDone(): boolean {
    return this.#done;
  }

  protected totals(): RunTotals {
    return { leaderTerms: highestTerm(this), committed: this.#clients.recorder.acknowledged, orphaned: false };
  }

  get #all(): WholeMachine[] {
    return [...this.machines.values()];
  }

  async #play(): Promise<void> {
    const { trial, secondFault, strikesLeader, hasLearner } = this.profile;
    const leader = await this.#formCluster();
    const followers = this.random.shuffled(this.#all.filter((machine) => machine !== leader));
    if (hasLearner) await this.#addLearner(leader);
    const first = strikesLeader ? leader : defined(followers.pop(), 'a follower');
    const second = secondFault === null ? undefined : followers.pop();
    const healthy = this.#all.filter((machine) => machine !== first && machine !== second);
    this.#clients.start(healthy);
    await this.sleep(this.random.between(4 * SECOND, 7 * SECOND));
    this.#clients.restartPauses();

    if (second !== undefined && secondFault !== null) this.#strike(second, secondFault);
    if (trial === 'bulkByLog' || trial === 'bulkBySnapshot') await this.#sendBulk(leader, first);
    else {
      this.#strike(first, trial);
      await this.sleep(SICK_MICROS);
    }

    this.#clients.stop();
    const judged = healthy.filter((machine) => !this.isLeftOut(machine));
    const isLevel = (machine: WholeMachine): boolean =>
      isReady(machine) && statusOf(machine).appliedIndex >= this.#commitIndex;
    await this.#until(
      'healthy members and subscribers get all events',
      () => this.#clients.areIdle && judged.every(isLevel),
    );
    await this.#clients.recorder.judge(judged);
    this.#done = true;
  }

  /** Resolves with the leader. */
  async #formCluster(): Promise<WholeMachine> {
    const members = Array.from({ length: this.profile.voters }, (_, i) => ({
      name: `node-${i + 1}`,
      address: addressOf(i + 1),
    }));
    while (this.machines.size < members.length) this.#newMachine({ kind: 'initial-members', members });
    const leader = (): WholeMachine | undefined => this.#all.find(({ leads }) => leads);
    await this.#until('a new cluster becomes ready', () => this.#all.every(isReady) && leader() !== undefined);
    return defined(leader(), 'a leader');
  }

  async #addLearner(leader: WholeMachine): Promise<void> {
    const { admin } = defined(leader.process?.node, 'a node that leads');
    const addresses = this.#all.map(({ address }) => address);
    leader.process?.later(0, () => {
      void admin.invite(STEP_MICROS / 1_000, new AbortController().signal).then(({ token }) => {
        this.#newMachine({ kind: 'join', addresses, token });
      });
    });
    await this.#until('a learner joins', () => this.machines.size > addresses.length && this.#all.every(isReady));
  }

  #newMachine(beginning: Beginning): void {
    const number = this.machines.size + 1;
    const machine = new WholeMachine(number, this, this.random.fork(`machine ${number}`), beginning);
    this.machines.set(number, machine);
    machine.start();
  }

  #strike(machine: WholeMachine, fault: LastingFault): void {
    this.#noteFault(machine, fault);
    if (fault === 'partialLinks') this.#partlyLinked.push(machine);
    strike(this, machine, fault, this.random.fork(`fault ${machine.number}`));
  }

  /** Puts a follower behind links of 1 Mbit/s, over which a large append must reach it. */
  async #sendBulk(leader: WholeMachine, far: WholeMachine): Promise<void> {
    const { trial, settings } = this.profile;
    const { term } = statusOf(leader);
    this.#noteFault(far, trial);
    for (const link of this.#all.flatMap((other) => [this.tcp.link(far, other), this.tcp.link(other, far)])) {
      link.quality = { ...link.quality, megabits: 1 };
    }
    if (trial === 'bulkBySnapshot') far.crash();
    await this.#clients.appendBulk(leader);
    if (trial === 'bulkBySnapshot') {
      const index = statusOf(leader).lastIndex + 2 * settings.keepEntries;
      await this.#until('the log grows', () => statusOf(leader).appliedIndex > index);
      far.start();
    }
    const committed = this.#commitIndex;
    await this.#until(
      'a large append crosses a thin link',
      () => isReady(far) && statusOf(far).appliedIndex >= committed,
    );
    ensure(statusOf(leader).term === term, 'bulk data causes no election', () => this.#describe());
  }

  /** Covers every acknowledged append, also one that no member has applied yet. */
  get #commitIndex(): number {
    return Math.max(...this.#all.map(({ process }) => process?.node?.admin.status().commitIndex ?? 0));
  }

  async #until(invariant: string, holds: () => boolean): Promise<void> {
    const deadline = this.scheduler.now + STEP_MICROS;
    while (!holds()) {
      ensure(
        this.scheduler.now < deadline,
        invariant,
        () => `not within ${STEP_MICROS / SECOND} s; ${this.#describe()}`,
      );
      await this.sleep(CHECK_MICROS);
    }
  }

  #noteFault(machine: WholeMachine, fault: string): void {
    const role = machine.leads ? 'leader' : 'follower';
    machine.note(`fault ${fault}`, role);
    this.#faults.push(`${fault} at ${role} ${machine.number} since ${(this.scheduler.now / SECOND).toFixed(1)} s`);
  }

  #describe(): string {
    const delays = this.#all.flatMap((one) => this.#all.map((other) => this.tcp.link(one, other).quality.delayMicros));
    return [...this.#faults, `round trips of up to ${Math.max(...delays) / 500} ms`, describeMachines(this)].join('; ');
  }
}

function isReady({ process }: WholeMachine): boolean {
  return process?.readiness.notReady === null;
}

function statusOf({ process }: WholeMachine): ClusterStatus {
  return defined(process?.node, 'a node').admin.status();
}
