/**
 * The end of a run: the faults of a healthy quorum end, the other machines stay broken, and the
 * quorum must make progress.
 *
 * Progress means that every healthy member applies an entry that was proposed in this phase, and
 * that no joint configuration with auto-leave remains.
 */
import type { Clients } from './clients.ts';
import { hasQuorum, memberIds } from './cluster.ts';
import type { Cluster } from './cluster.ts';
import type { CoreMachine } from './machine.ts';
import type { Network } from '../virtual/network.ts';
import type { Profile } from './profile.ts';
import { separate } from '../../../support/nemesis/partitions.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';
import { Violation } from '../virtual/violation.ts';
import type { World } from './world.ts';

/** Time limit of the phase, in election timeouts of maximum length. */
const ELECTION_TIMEOUTS = 100;
const PROBE_MICROS = 40_000;

export class RecoveryPhase {
  readonly #world: World;
  readonly #cluster: Cluster;
  readonly #network: Network;
  readonly #clients: Clients;
  readonly #random: SeededRandom;
  #healthy: CoreMachine[] = [];
  #deadline = 0;
  #probedFrom = Infinity;
  done = false;
  /**
   * The phase ended without progress because of an orphaned configuration, which is no violation.
   */
  orphaned = false;

  constructor(world: World, cluster: Cluster, network: Network, clients: Clients, random: SeededRandom) {
    this.#world = world;
    this.#cluster = cluster;
    this.#network = network;
    this.#clients = clients;
    this.#random = random;
  }

  begin(): void {
    const { scheduler, profile } = this.#world;
    const healthy = this.#chooseHealthy();
    this.#healthy = this.#cluster.all.filter(({ id }) => healthy.has(id));
    this.#network.behaviour = { ...profile.network, loss: 0, duplication: 0, straggler: 0, delayMax: 2_000 };
    this.#network.mend();
    for (const machine of this.#cluster.all) {
      if (healthy.has(machine.id)) machine.heal();
      else this.#break(machine, healthy, profile);
    }
    this.#deadline = scheduler.now + ELECTION_TIMEOUTS * 2 * profile.core.electionTick * profile.tickMicros;
    this.#probe();
  }

  /**
   * Called after each event. Sets `done` when the cluster has made progress; throws when the time
   * limit has passed.
   */
  check(): void {
    const { scheduler, history } = this.#world;
    if (history.appliedIndex > this.#probedFrom && !this.done) {
      const { voters, learners, autoLeave } = history.latestConfiguration;
      const members = new Set([...voters, ...learners]);
      const behind = this.#healthy.filter(
        ({ id, state }) => members.has(id) && state.current.index <= this.#probedFrom,
      );
      this.done = behind.length === 0 && !autoLeave;
    }
    if (!this.done && scheduler.now > this.#deadline) {
      if (this.#isOrphaned()) {
        this.done = true;
        this.orphaned = true;
        return;
      }
      throw new Violation('a healthy quorum makes progress', this.#describe());
    }
  }

  /**
   * Whether the configuration is orphaned: of its healthy voters, none that knows it has the
   * longest log. These voters cannot win an election. The others may need the vote of a removed
   * node, which refuses it when its own log is longer. etcd-raft has the same limit. It takes a
   * member that is gone before the change that removes it is durable.
   */
  #isOrphaned(): boolean {
    const { latestConfiguration } = this.#world.history;
    const newest = JSON.stringify(latestConfiguration);
    const voters = this.#healthy.filter(({ id }) => latestConfiguration.voters.includes(id));
    const length = ({ mirror: { issued } }: CoreMachine): number => issued.lastTerm * 1e9 + issued.lastIndex;
    const longest = Math.max(...voters.map(length));
    const informed = voters.filter(({ state }) => JSON.stringify(state.current.confState) === newest);
    return informed.every((machine) => length(machine) < longest);
  }

  #chooseHealthy(): Set<number> {
    const { history } = this.#world;
    const present = this.#cluster.all.filter(({ id }) => !this.#cluster.isLost(id)).map(({ id }) => id);
    const all = new Set(present);
    if (history.changePending) return all;
    for (let attempt = 0; attempt < 4; attempt++) {
      const some = new Set(present.filter(() => this.#random.chance(0.6)));
      if (this.#cluster.configurations().every((configuration) => hasQuorum(configuration, (id) => some.has(id))))
        return some;
    }
    return all;
  }

  #break(machine: CoreMachine, healthy: ReadonlySet<number>, { core }: Profile): void {
    // Without check-quorum and pre-vote, a node that is cut off in one direction may disturb the
    // others for ever.
    const guarded = core.checkQuorum && core.preVote;
    const faults = guarded
      ? (['crash', 'isolate', 'deaf', 'mute', 'pause'] as const)
      : (['crash', 'isolate', 'pause'] as const);
    const fault = this.#random.pick<(typeof faults)[number]>(faults) ?? 'crash';
    if (fault === 'crash') machine.crash();
    else if (fault === 'pause') machine.pause();
    else for (const { from, to } of separate(machine.id, healthy, fault)) this.#network.cut(from, to);
    machine.note('stays broken', fault);
  }

  #probe(): void {
    if (this.done) return;
    const { scheduler, history } = this.#world;
    for (const machine of this.#healthy) {
      if (!machine.up) machine.start();
      if (
        this.#cluster.leaders.includes(machine) &&
        this.#clients.proposeAt(machine) &&
        this.#probedFrom === Infinity
      ) {
        this.#probedFrom = history.committedIndex;
      }
    }
    scheduler.after(PROBE_MICROS, () => this.#probe());
  }

  #describe(): string {
    const { history, scheduler } = this.#world;
    const machines = this.#cluster.all.map((machine) => {
      const status = machine.process?.driver?.node.status();
      const { index } = machine.state.current;
      const role =
        status === undefined ? 'down' : `role ${status.state} term ${status.hardState.term} last ${status.lastIndex}`;
      return `${machine.run}${this.#healthy.includes(machine) ? '' : ' (broken)'}: ${role} applied ${index}`;
    });
    const members = memberIds(history.latestConfiguration).join(', ');
    return `no progress after ${(scheduler.now / 1000).toFixed(0)} ms; committed ${history.committedIndex}; members ${members}; ${machines.join('; ')}`;
  }
}
