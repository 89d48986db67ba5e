/**
 * What the parts of a liveness run share.
 */
import type { WholeMachine } from '../whole/machine.ts';
import type { WholeWorld } from '../whole/world.ts';
import type { LivenessProfile } from './profile.ts';
import type { Tcp } from './tcp.ts';

/** In microseconds, the unit of virtual time. */
export const SECOND = 1_000_000;

export interface LivenessWorld extends WholeWorld {
  readonly profile: LivenessProfile;
  readonly tcp: Tcp;
  /**
   * Whether a leader with partial links does not reach this machine. Such a leader has a connected
   * majority of its own and may stay, so the machine only has to let its clients go.
   */
  isLeftOut(machine: WholeMachine): boolean;
  /** Resolves after this much virtual time. */
  sleep(micros: number): Promise<void>;
}
