/**
 * All machines of a run, and what is known about them together: who leads, which configurations are
 * in use, and which disks can be lost for ever without losing committed data.
 */
import type { ConfState } from '../../../../src/raft/messages.ts';
import type { History } from './checks/history.ts';
import type { CoreMachine } from './machine.ts';

/** Whether the members that are `present` are a majority of both halves of the configuration. */
export function hasQuorum(configuration: ConfState, present: (id: number) => boolean): boolean {
  return [configuration.voters, configuration.votersOutgoing].every((half) => {
    return half.length === 0 || half.filter(present).length > half.length / 2;
  });
}

/** Ids of all members of a configuration, sorted. */
export function memberIds(configuration: ConfState): number[] {
  const { voters, votersOutgoing, learners, learnersNext } = configuration;
  return [...new Set([...voters, ...votersOutgoing, ...learners, ...learnersNext])].sort((a, b) => a - b);
}

export class Cluster {
  readonly machines = new Map<number, CoreMachine>();
  readonly #history: History;

  constructor(history: History) {
    this.#history = history;
  }

  get all(): CoreMachine[] {
    return [...this.machines.values()];
  }

  get up(): CoreMachine[] {
    return this.all.filter((machine) => machine.up);
  }

  /** Machines whose process takes input now. */
  get serving(): CoreMachine[] {
    return this.all.filter((machine) => machine.process?.driver != null && !machine.paused);
  }

  /** Machines whose process considers itself the leader. */
  get leaders(): CoreMachine[] {
    return this.serving.filter((machine) => machine.process?.leading === true);
  }

  isLost(id: number): boolean {
    const machine = this.machines.get(id);
    return machine === undefined || machine.lost || machine.retired;
  }

  /** The newest configuration, and those that machines with intact disks use. */
  configurations(): ConfState[] {
    const held = this.all.filter(({ id }) => !this.isLost(id)).map((machine) => machine.state.current.confState);
    return [this.#history.latestConfiguration, ...held.filter((configuration) => configuration.voters.length > 0)];
  }

  /** Whether every configuration in use keeps a quorum if this machine's disk is lost for ever. */
  mayLose(machine: CoreMachine): boolean {
    if (this.isLost(machine.id) || this.#history.changePending) return false;
    const survives = (id: number): boolean => id !== machine.id && !this.isLost(id);
    return this.configurations().every((configuration) => hasQuorum(configuration, survives));
  }

  /** Whether no configuration in use contains this machine. */
  isForgotten(machine: CoreMachine): boolean {
    if (this.#history.changePending) return false;
    return this.configurations().every((configuration) => !memberIds(configuration).includes(machine.id));
  }
}
