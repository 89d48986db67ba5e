/**
 * The sets of voters that may be in force, as far as an outside observer can know. They show which
 * faults no store could survive: the loss of a majority's disks.
 */
import type { WholeMachine } from './machine.ts';

type Voters = readonly number[];

export class PossibleVoters {
  #sets: readonly Voters[] = [];
  /** A change is in progress. */
  #changing = false;
  /**
   * Term of the last change whose outcome is unknown, until a leader of a later term shows it; 0:
   * none.
   */
  #unknownSince = 0;
  /**
   * Term of the newest leader seen. A leader of an older term may not know yet that it was deposed,
   * and may report outdated voters.
   */
  #newestTerm = 0;
  readonly #machines: () => readonly WholeMachine[];

  constructor(machines: () => readonly WholeMachine[]) {
    this.#machines = machines;
  }

  /** Whether the voters are known for certain. They are not before the first leader. */
  get settled(): boolean {
    this.#refresh();
    return !this.#changing && this.#unknownSince === 0 && this.#sets.length > 0;
  }

  /** The voters in force, by ascending id. Null: they are not known for certain. */
  get known(): Voters | null {
    const [only, ...others] = this.settled ? this.#sets : [];
    return only === undefined || others.length > 0 ? null : only.toSorted((a, b) => a - b);
  }

  /**
   * Whether a majority of each possible set has its disks if `lost` loses its own. A disk that was
   * set back counts as lost.
   */
  survives(lost: number | null, sets: readonly Voters[] = this.#sets): boolean {
    this.#refresh();
    const intact = this.#machines().filter(({ forgetful }) => !forgetful);
    const there = new Set(intact.map(({ memberId }) => memberId));
    there.delete(lost);
    return sets.length > 0 && sets.every((set) => set.filter((id) => there.has(id)).length > set.length / 2);
  }

  /** A change begins that may lead to `voters`. */
  changing(voters: Voters): void {
    this.#sets = [...this.#sets, voters];
    this.#changing = true;
  }

  /**
   * The change of the leader of `term` has ended. `known`: the leader's status shows its result.
   */
  changed(term: number, known: boolean): void {
    this.#changing = false;
    this.#newestTerm = Math.max(this.#newestTerm, term);
    if (!known) this.#unknownSince = term;
  }

  #refresh(): void {
    if (this.#changing) return;
    for (const machine of this.#machines()) {
      const status = machine.process?.node?.admin.status();
      if (status === undefined || !machine.leads || status.term <= this.#unknownSince || status.changing) continue;
      if (status.term < this.#newestTerm) continue;
      this.#newestTerm = status.term;
      this.#sets = [status.members.filter(({ role }) => role !== 'learner').map(({ id }) => id)];
      this.#unknownSince = 0;
    }
  }
}
