/**
 * What all machines and clients of a run share, and the addresses of machines.
 */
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
  readonly ledger: Ledger;
  /** What was removed and erased. */
  readonly record: LifeRecord;
  readonly machines: ReadonlyMap<number, WholeMachine>;
  /** Ends all current faults and starts all machines that are down. */
  heal(): void;
  /** Reports a violation, which ends the run. */
  violated(error: unknown): void;
}

/** `host:port` at which members reach a machine. */
export function addressOf(machine: number): string {
  return `machine-${machine}:1`;
}

/** The machine at an address; null: none. */
export function machineAt(world: WholeWorld, address: string): WholeMachine | null {
  const number = /^machine-(\d+):/.exec(address)?.[1];
  return number === undefined ? null : (world.machines.get(Number(number)) ?? null);
}
