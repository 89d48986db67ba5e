/**
 * Injects faults into a simulated cluster, and changes its members as an operator would.
 *
 * Invariant: data are lost for ever only where Raft allows it (Cluster.mayLose), so every run must
 * stay safe and be able to continue.
 */
import { EntryType } from '../../../../src/raft/messages.ts';
import { memberIds } from './cluster.ts';
import type { Cluster } from './cluster.ts';
import type { CoreMachine } from './machine.ts';
import { planChange } from './membership-plan.ts';
import { clock } from '../virtual/scheduler.ts';
import type { Network } from '../virtual/network.ts';
import { CORE_FAULTS } from './profile.ts';
import type { CoreFault } from './profile.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';
import { Nemesis } from '../virtual/nemesis.ts';
import type { LinkFault } from '../virtual/nemesis.ts';
import type { World } from './world.ts';

/** Creates and starts a machine with an empty disk and an unused id. It waits to be added. */
export type MachineMaker = () => CoreMachine;

type MemberFault = Exclude<CoreFault, LinkFault | 'retire' | 'membership'>;

const RANGES = { fuseMax: 12, pauseMicrosMax: 1_000_000, stallMicros: [5_000, 600_000], failAfterMax: 5 } as const;

export class CoreNemesis extends Nemesis<CoreFault> {
  readonly #world: World;
  readonly #cluster: Cluster;
  readonly #newMachine: MachineMaker;

  constructor(world: World, cluster: Cluster, network: Network, random: SeededRandom, newMachine: MachineMaker) {
    super(world, network, random, RANGES);
    this.#world = world;
    this.#cluster = cluster;
    this.#newMachine = newMachine;
  }

  protected strike(fault: CoreFault): void {
    this.#note(fault);
    const { random } = this;
    const machine = random.pick(random.chance(0.3) ? this.#cluster.leaders : this.#cluster.up);
    switch (fault) {
      case 'split':
      case 'oneWay':
      case 'cutLink':
      case 'mend':
      case 'weather':
        this.strikeLinks(fault, [...this.#cluster.machines.keys()]);
        break;
      case 'retire':
        this.#retire();
        break;
      case 'membership':
        this.#membership();
        break;
      default:
        if (machine !== undefined) this.#strikeMember(fault, machine);
    }
    this.#restartLater();
  }

  #strikeMember(fault: MemberFault, machine: CoreMachine): void {
    const { random } = this;
    const driver = machine.paused ? null : (machine.process?.driver ?? null);
    if (fault === 'flip') {
      if (this.#cluster.mayLose(machine)) machine.flipBits(random.between(1, 3));
    } else if (fault === 'wipe') {
      if (this.#cluster.mayLose(machine)) machine.wipe();
    } else if (fault === 'transfer') driver?.transferLeadership(random.pick(this.#memberIds()) ?? machine.id);
    else if (fault === 'campaign') driver?.campaign();
    else if (fault === 'forgetLeader') driver?.forgetLeader();
    else if (fault === 'compact') driver?.compact(this.#world.profile.keepEntries);
    else this.strikeMachine(fault, machine);
  }

  #retire(): void {
    for (const machine of this.#cluster.all) {
      if (machine.retired || !this.#cluster.isForgotten(machine) || this.random.chance(0.5)) continue;
      machine.crash();
      machine.retired = true;
    }
  }

  #membership(): void {
    const machine = this.random.pick(this.#cluster.leaders);
    const driver = machine?.process?.driver;
    if (machine === undefined || driver == null) return;
    const configuration = machine.state.current.confState;
    const members = memberIds(configuration);
    let candidates = this.#cluster.all
      .filter(({ id, retired }) => !retired && !members.includes(id))
      .map(({ id }) => id);
    // The id of a removed member is never used again. New members get new ids.
    candidates = candidates.filter((id) => !this.#world.history.wasMember(id));
    if (candidates.length === 0 && this.#cluster.machines.size < this.#world.profile.machinesMax) {
      candidates = [this.#newMachine().id];
    }
    const facts = { isLost: (id: number) => this.#cluster.isLost(id), candidates };
    const change = planChange(configuration, facts, this.random);
    if (change === null) return;
    const single = change.changes.length === 1 && change.transition === 0 && this.random.chance(0.5);
    const result = driver.proposeConfChange(change, single ? EntryType.ConfChange : EntryType.ConfChangeV2);
    this.#note('proposed', `${JSON.stringify(change)} at ${machine.id}: ${JSON.stringify(result)}`);
  }

  #restartLater(): void {
    for (const machine of this.#cluster.all) {
      if (machine.up || machine.retired || !this.random.chance(0.4)) continue;
      this.#world.scheduler.after(this.random.between(100, 100_000), () => {
        if (!this.stopped) machine.start();
      });
    }
  }

  #memberIds(): number[] {
    return memberIds(this.#world.history.latestConfiguration);
  }

  #note(what: string, detail = ''): void {
    const { trace, scheduler } = this.#world;
    trace.note(what, CORE_FAULTS.indexOf(what as CoreFault), scheduler.events);
    if (trace.verbose) trace.line(`${clock(scheduler)} FAULT ${what} ${detail}`);
  }
}
