/**
 * The operator of a simulated cluster: it changes the members and transfers the leadership, and
 * gives up after a while. Never causes a loss that no store could survive.
 */
import type { ClusterAdmin } from '../../../../src/storage/ports/cluster-admin.ts';
import { isStoreError, StoreError } from '../../../../src/domain/errors.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';
import { Violation } from '../virtual/violation.ts';
import type { WholeMachine } from './machine.ts';
import type { NodeProcess } from './node-process.ts';
import type { PossibleVoters } from './possible-voters.ts';
import type { WholeWorld } from './world.ts';

/** Time between two attempts to promote a learner that has not caught up. */
const CATCH_UP_MICROS = 100_000;
const OPERATION_MILLIS = 1_500;
/** How long an invitation is valid. */
const INVITED_MILLIS = 60_000;

export type Operation = 'transfer' | 'add' | 'promote' | 'remove' | 'replace';

export class Operator {
  readonly #world: WholeWorld;
  readonly #random: SeededRandom;
  readonly #voters: PossibleVoters;
  readonly #addMachine: (token: string) => void;

  constructor(world: WholeWorld, random: SeededRandom, voters: PossibleVoters, addMachine: (token: string) => void) {
    this.#world = world;
    this.#random = random;
    this.#voters = voters;
    this.#addMachine = addMachine;
  }

  get #machines(): WholeMachine[] {
    return [...this.#world.machines.values()];
  }

  /** Begins an operation at the leader, unless it is impossible or unsafe now. */
  begin(what: Operation, leader: WholeMachine): void {
    const { process } = leader;
    if (process?.node == null) return;
    const { admin } = process.node;
    const status = admin.status();
    if (what === 'transfer') {
      this.#run(leader, what, (signal) => admin.transferLeadership(null, signal));
      return;
    }
    if (!this.#voters.settled) return;
    const voters = status.members.filter(({ role }) => role !== 'learner').map(({ id }) => id);
    const present = new Map(this.#machines.flatMap((one) => (one.memberId === null ? [] : [[one.memberId, one]])));
    const learners = status.members.filter(({ id, role }) => role === 'learner' && present.get(id)?.up === true);
    const learner = this.#random.pick(learners)?.id;
    const lost = voters.filter((id) => !present.has(id));
    // Leaders are not removed: an operator transfers their leadership first. Lost members are
    // removed before others.
    const gone = this.#random.pick(lost.length > 0 ? lost : voters.filter((id) => id !== status.memberId));
    if (what === 'add') this.#add(leader, admin, new Set(status.members.map(({ id }) => id)));
    else if (what === 'promote' && learner !== undefined) {
      this.#change(leader, what, [...voters, learner], (signal) =>
        untilCaughtUp(process, signal, () => admin.promote(learner, signal)),
      );
    } else if (what === 'remove' && gone !== undefined) {
      const rest = voters.filter((id) => id !== gone);
      this.#change(leader, what, rest, (signal) => admin.remove(gone, signal));
    } else if (what === 'replace' && gone !== undefined && learner !== undefined) {
      const rest = [...voters.filter((id) => id !== gone), learner];
      this.#change(leader, what, rest, (signal) =>
        untilCaughtUp(process, signal, () => admin.replace(gone, learner, signal)),
      );
    }
  }

  /** Adds a machine that waits for a cluster, or creates one with an invitation. */
  #add(leader: WholeMachine, admin: ClusterAdmin, members: ReadonlySet<number>): void {
    const waiting = this.#machines.filter(
      (one) => one.process?.node != null && one.process.clusterId === null && !members.has(one.memberId ?? 0),
    );
    const machine = this.#random.pick(waiting);
    if (machine !== undefined) this.#run(leader, 'add', (signal) => admin.addLearner(machine.address, signal));
    else if (this.#machines.length < this.#world.profile.machinesMax) {
      this.#run(leader, 'invite', async (signal) => {
        const { token } = await admin.invite(INVITED_MILLIS, signal);
        // Another machine may have been created meanwhile.
        if (this.#machines.length < this.#world.profile.machinesMax) this.#addMachine(token);
      });
    }
  }

  #change(
    leader: WholeMachine,
    what: string,
    voters: readonly number[],
    work: (signal: AbortSignal) => Promise<unknown>,
  ): void {
    if (!this.#voters.survives(null, [voters])) return;
    const { process } = leader;
    const term = process?.node?.admin.status().term ?? 0;
    this.#voters.changing(voters);
    let open = true;
    const ended = (known: boolean): void => {
      if (!open) return;
      open = false;
      this.#voters.changed(term, known);
    };
    // If the leader ends or does not answer, the outcome stays unknown.
    this.#world.scheduler.after(3_000 * OPERATION_MILLIS, () => {
      ended(false);
    });
    leader.onEnd(() => {
      ended(false);
    });
    this.#run(leader, what, work, ended);
  }

  #run(
    leader: WholeMachine,
    what: string,
    work: (signal: AbortSignal) => Promise<unknown>,
    ended: (known: boolean) => void = () => undefined,
  ): void {
    const { process } = leader;
    if (process === null) return;
    const over = new AbortController();
    process.later(OPERATION_MILLIS * 1000, () => {
      over.abort(new StoreError('CANCELLED', 'the operator has given up', { reason: 'patience' }));
    });
    leader.note('operation', what);
    work(over.signal).then(
      () => {
        leader.note('operation done', what);
        ended(true);
      },
      (error: unknown) => {
        const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
        leader.note('operation failed', `${what}: ${text.split('\n')[0] ?? ''}`);
        const refused = isStoreError(error) && ['MEMBERSHIP_REFUSED', 'NOT_LEADER'].includes(error.code);
        ended(refused && !/invalid for the current configuration/.test(text));
        if (error instanceof StoreError) return;
        this.#world.violated(new Violation('operations return only store errors', `${what} at ${leader.run}: ${text}`));
      },
    );
  }
}

/** Repeats a change until the learner has caught up, as an operator would. */
async function untilCaughtUp(process: NodeProcess, signal: AbortSignal, change: () => Promise<void>): Promise<void> {
  for (;;) {
    try {
      await change();
      return;
    } catch (error) {
      if (signal.aborted || !isStoreError(error) || !/has not caught up|does not answer/.test(error.message))
        throw error;
      await new Promise<void>((resolve) => {
        process.later(CATCH_UP_MICROS, resolve);
      });
    }
  }
}
