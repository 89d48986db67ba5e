/**
 * One run of whole nodes: a phase with faults, then a phase without, after which all members must
 * have the same events. Then the history is checked.
 *
 * Invariant: the seed determines everything, and a run can stop at any event. Composes the parts,
 * which contain the logic.
 */
import type { Beginning } from '../../../../src/cluster/member-options.ts';
import { SeededRandom } from '../../../support/seeded-random.ts';
import { Simulation } from '../virtual/simulation.ts';
import type { RunOptions, RunResult, RunTotals } from '../virtual/simulation.ts';
import { Violation } from '../virtual/violation.ts';
import { WholeClients } from './clients/clients.ts';
import { ClockJumps } from './clock-jumps.ts';
import { GroupLife } from './consumer-groups/group-life.ts';
import { groupProfileOf } from './consumer-groups/profile.ts';
import type { GroupProfile } from './consumer-groups/profile.ts';
import { Ledger } from './clients/ledger.ts';
import { Life } from './life/life.ts';
import { ERASURE_PAUSE_MICROS, lifeProfileOf } from './life/profile.ts';
import type { LifeProfile } from './life/profile.ts';
import { LifeRecord } from './life/record.ts';
import { WholeMachine } from './machine.ts';
import { WholeNemesis } from './nemesis.ts';
import { wholeProfileOf } from './profile.ts';
import type { WholeProfile } from './profile.ts';
import { Subscriber } from './clients/subscribers.ts';
import { Network } from '../virtual/network.ts';
import { addressOf, describeMachines, highestTerm } from './world.ts';
import type { WholeWorld } from './world.ts';

/**
 * Time without faults within which all members must have the same events. Members wait longer for
 * absent voters in runs in which disks are set back.
 */
const RECOVERY_MICROS = 20_000_000;
const SET_BACK_RECOVERY_MICROS = 60_000_000;
const PROBE_MICROS = 200_000;
const EVENTS_PER_CHECK = 16;
/** Time between the updates of two members. */
const UPDATE_MICROS = 150_000;

export function runWholeSeed(options: RunOptions): Promise<RunResult> {
  return new WholeSimulation(options).run();
}

class WholeSimulation extends Simulation<WholeProfile> implements WholeWorld {
  readonly network: Network;
  readonly tcp = null;
  readonly lifeProfile: LifeProfile | null;
  readonly groupProfile: GroupProfile | null;
  readonly seed: number;
  readonly record = new LifeRecord();
  readonly ledger = new Ledger(this.record);
  readonly machines = new Map<number, WholeMachine>();
  readonly #clients: WholeClients;
  /** Null: nothing is ever removed. */
  readonly #life: Life | null;
  readonly #group: GroupLife | null;
  readonly #nemesis: WholeNemesis;
  readonly #jumps: ClockJumps | null;
  readonly #subscribers: Subscriber[] = [];
  #recoveryDeadline = Infinity;
  #probed = -1;
  #probing = false;
  #judging = false;
  #done = false;

  constructor(options: RunOptions) {
    super(options, wholeProfileOf(options.seed), 'whole simulation');
    this.seed = options.seed;
    this.lifeProfile = lifeProfileOf(options.seed);
    this.#life = this.lifeProfile === null ? null : new Life(this, this.lifeProfile);
    this.groupProfile = groupProfileOf(options.seed);
    this.#group = this.groupProfile === null ? null : new GroupLife(this, this.groupProfile);
    this.network = new Network(this.profile.network, this.scheduler, this.random.fork('wire'));
    this.#clients = new WholeClients(this, this.random.fork('clients'));
    this.#nemesis = new WholeNemesis(this, this.random.fork('nemesis'), (token) => this.#newMachine(token));
    this.#jumps = this.profile.hasClockJumps ? new ClockJumps(this, new SeededRandom(this.seed, 'clock jumps')) : null;
  }

  protected begin(): void {
    for (let i = 0; i < this.profile.voters; i++) this.#newMachine(null);
    this.#clients.start();
    this.#life?.start();
    this.#group?.start();
    this.#updateMembers();
    this.scheduler.after(this.profile.calmMicros, () => {
      this.#nemesis.start();
      this.#jumps?.start();
      const { setBacks } = this.profile;
      if (setBacks > 0) this.#nemesis.setBack(setBacks, new SeededRandom(this.seed, 'set back'));
    });
    this.#subscribe();
  }

  /** Creates a machine: an initial one, or one that joins with the token of an invitation. */
  #newMachine(token: string | null): void {
    const first = token === null;
    const number = this.machines.size + 1;
    const numbers = Array.from({ length: this.profile.voters }, (_, i) => i + 1);
    const beginning: Beginning =
      first && numbers.length === 1
        ? { kind: 'alone' }
        : first
          ? {
              kind: 'initial-members',
              members: numbers.map((one) => ({ name: `node-${one}`, address: addressOf(one) })),
            }
          : { kind: 'join', addresses: numbers.map(addressOf), token };
    const machine = new WholeMachine(number, this, this.random.fork(`machine ${number}`), beginning);
    this.machines.set(number, machine);
    machine.start();
  }

  /** Restarts the members of an earlier version one by one, with this version. */
  #updateMembers(): void {
    const { updateMicros = 0 } = this.lifeProfile ?? {};
    for (const machine of updateMicros === 0 ? [] : [...this.machines.values()]) {
      this.scheduler.after(updateMicros + machine.number * UPDATE_MICROS, () => {
        if (!machine.isOutdated || !machine.serving) return;
        machine.note('updated');
        machine.restart();
      });
    }
  }

  #subscribe(): void {
    for (let i = 0; i < this.profile.subscribers; i++) {
      const stream = i % 2 === 0 ? null : 'busy-0';
      const random = this.random.fork(`subscriber ${i}`);
      const subscriber = new Subscriber(`subscriber-${i}`, stream, this, random, this.#clients.recorder.lines);
      this.#subscribers.push(subscriber);
      subscriber.start();
    }
  }

  protected afterEvent(): void {
    const { now } = this.scheduler;
    this.#jumps?.check();
    if (this.#recoveryDeadline === Infinity) {
      if (now >= this.profile.calmMicros + this.profile.phaseMicros) this.#beginRecovery();
      return;
    }
    if (this.#judging && now > this.#recoveryDeadline + RECOVERY_MICROS)
      this.violated(new Violation('members answer', 'a read of the final comparison never ends'));
    if (this.#done || this.#judging) return;
    // Checking for the end costs about as much as an event.
    if (this.scheduler.events % EVENTS_PER_CHECK !== 0 && now <= this.#recoveryDeadline) return;
    const waiting = this.#waitingFor();
    const unfinished = waiting ?? this.#life?.erasing ?? null;
    // A round of erasures may have begun during the faults, so the next one first waits its pause.
    const deadline = this.#recoveryDeadline + (waiting === null ? ERASURE_PAUSE_MICROS : 0);
    if (unfinished === null) {
      this.#judging = true;
      this.#judge().catch((error: unknown) => {
        this.violated(error);
      });
    } else if (now > deadline) {
      this.violated(new Violation('a healthy quorum makes progress', `${unfinished}; ${describeMachines(this)}`));
    }
  }

  #beginRecovery(): void {
    const limit = this.profile.setBacks > 0 ? SET_BACK_RECOVERY_MICROS : RECOVERY_MICROS;
    this.#recoveryDeadline = this.scheduler.now + limit;
    this.#nemesis.stop();
    this.#jumps?.stop();
    this.#clients.stop();
    this.#life?.stop();
    this.#group?.stop();
    this.trace.note('recovery');
    this.network.mend();
    this.network.behaviour = { ...this.profile.network, loss: 0, duplication: 0, straggler: 0, delayMax: 2_000 };
    this.heal();
    this.#probe();
  }

  heal(): void {
    this.network.mend();
    for (const machine of this.machines.values()) machine.heal();
  }

  /** Repeats until an append is acknowledged that began after the faults. */
  #probe(): void {
    if (this.#done || this.#judging) return;
    this.heal();
    if (!this.#probing && this.#probed < 0 && this.#clients.busy === 0) {
      this.#probing = true;
      this.#clients.probe().then(
        (acknowledged) => {
          this.#probing = false;
          if (acknowledged) this.#probed = this.ledger.end;
        },
        (error: unknown) => {
          this.violated(error);
        },
      );
    }
    this.scheduler.after(PROBE_MICROS, () => {
      this.#probe();
    });
  }

  /** What the run still waits for; null: nothing. */
  #waitingFor(): string | null {
    if (this.#clients.busy > 0) return 'operations of clients have not ended';
    if (this.#probed < 0) return 'no append is acknowledged';
    const waiting = this.#life?.waitingFor ?? this.#group?.waitingFor ?? null;
    if (waiting !== null) return waiting;
    const leader = [...this.machines.values()].find(({ leads }) => leads);
    const status = leader?.process?.node?.admin.status();
    if (status === undefined) return 'there is no leader';
    for (const machine of this.#members()) {
      const own = machine.process?.node?.admin.status();
      if (own === undefined || own.appliedIndex < status.lastIndex || own.appliedEnd !== this.ledger.end) {
        return `${machine.run} is behind`;
      }
      // A member that has caught up refuses reads until its next probe has finished.
      if (typeof own.stuck === 'string') return `${machine.run} is stuck: ${own.stuck}`;
    }
    const late = this.#subscribers.find(({ stream, next }) => stream === null && next < this.ledger.plainEnd);
    return late === undefined ? null : `${late.name} is at ${late.next} of ${this.ledger.plainEnd}`;
  }

  /** Machines whose member is in the leader's configuration. */
  #members(): WholeMachine[] {
    const all = [...this.machines.values()];
    const members = all.find(({ leads }) => leads)?.process?.node?.admin.status().members ?? [];
    return all.filter(({ memberId }) => members.some(({ id }) => id === memberId));
  }

  async #judge(): Promise<void> {
    const members = this.#members();
    await this.#clients.recorder.judge(members);
    await this.#life?.judge(members);
    this.#done = true;
  }

  protected isDone(): boolean {
    return this.#done;
  }

  protected totals(): RunTotals {
    return { leaderTerms: highestTerm(this), committed: this.#clients.recorder.acknowledged, orphaned: false };
  }
}
