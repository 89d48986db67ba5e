/**
 * What all machines of a run share. Only types, so that machines and processes do not depend on the
 * simulation.
 */
import type { Message } from '../../../../src/raft/messages.ts';
import type { History, Witness } from './checks/history.ts';
import type { Profile } from './profile.ts';
import type { Scheduler } from '../virtual/scheduler.ts';
import type { Trace } from '../virtual/trace.ts';

export interface World {
  readonly profile: Profile;
  readonly scheduler: Scheduler;
  readonly trace: Trace;
  readonly history: History;
  /** Sends a message over the network. */
  send(message: Message): void;
  /** All machines, for checks that need the whole cluster. */
  witnesses(): readonly Witness[];
  /** Reports a violation, which ends the run. */
  violated(error: unknown): void;
}
