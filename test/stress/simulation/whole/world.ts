/**
 * What all machines and clients of a run share, and the addresses and states of machines.
 */
import type { Tcp } from '../liveness/tcp.ts';
import type { Scheduler } from '../virtual/scheduler.ts';
import type { Trace } from '../virtual/trace.ts';
import type { GroupProfile } from './consumer-groups/profile.ts';
import type { Ledger } from './clients/ledger.ts';
import type { LifeProfile } from './life/profile.ts';
import type { LifeRecord } from './life/record.ts';
import type { WholeMachine } from './machine.ts';
import type { WholeProfile } from './profile.ts';
import type { Network } from '../virtual/network.ts';

export interface WholeWorld {
  readonly seed: number;
  readonly profile: WholeProfile;
  /** Null: nothing is ever removed in this run. */
  readonly lifeProfile: LifeProfile | null;
  /** Null: this run has no consumer group. */
  readonly groupProfile: GroupProfile | null;
  readonly scheduler: Scheduler;
  readonly trace: Trace;
  readonly network: Network;
  /** Carries the product's own transport. Null: members send their messages over `network`. */
  readonly tcp: Tcp | null;
  readonly ledger: Ledger;
  /** What was removed and erased. */
  readonly record: LifeRecord;
  readonly machines: ReadonlyMap<number, WholeMachine>;
  /** Reports a violation, which ends the run. */
  violated(error: unknown): void;
}

/** An IP address, so that the product's transport looks up no name. */
export function hostOf(machine: number): string {
  return `127.0.0.${machine}`;
}

/** `host:port` at which members reach a machine. */
export function addressOf(machine: number): string {
  return `${hostOf(machine)}:1`;
}

/** The machine at an address; null: none. */
export function machineAt(world: WholeWorld, address: string): WholeMachine | null {
  const number = /^127\.0\.0\.(\d+):/.exec(address)?.[1];
  return number === undefined ? null : (world.machines.get(Number(number)) ?? null);
}

/** The highest term that a running member knows. */
export function highestTerm({ machines }: WholeWorld): number {
  return Math.max(0, ...[...machines.values()].map(({ process }) => process?.node?.admin.status().term ?? 0));
}

/** The state of each machine, for the report of a violation. */
export function describeMachines({ machines }: WholeWorld): string {
  const describe = ({ process, run, up, memberId }: WholeMachine): string => {
    if (process?.node == null) return `${run}: ${up ? 'opening' : 'down'}`;
    const { role, term, leaderId, lastIndex, commitIndex, appliedIndex, appliedEnd } = process.node.admin.status();
    const place = `last ${lastIndex} commit ${commitIndex} applied ${appliedIndex} end ${appliedEnd}`;
    const readiness = process.readiness.notReady ?? 'ready';
    return `${run} (member ${memberId ?? 0}): ${role} term ${term} leader ${leaderId ?? 0} ${place}, ${readiness}`;
  };
  return [...machines.values()].map(describe).join('; ');
}
