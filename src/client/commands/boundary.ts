/**
 * A consistency boundary: the events that one command is decided on, and the append that fails if
 * they have changed. The command loop knows streams and queries only through it. Only types.
 */
import type { AppendResult } from '../../domain/append.ts';
import type { Query } from '../../domain/query/query.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import type { CallOptions } from '../client-options.ts';
import type { NewEvent } from '../new-event.ts';
import type { HeldState } from './state/held-state.ts';
import type { TurnKeys } from './turns.ts';

/** The options for the next call of a command. Throws when its deadline has passed. */
export type NextCall = () => CallOptions;

/** Recognizes a stored event. */
export interface EventRef {
  readonly id: string;
  readonly revision: number;
  readonly position: number;
  readonly erased: boolean;
}

/** A state, and the last event that was folded into it. `last` is null if there is none. */
export interface FoldedState<State> {
  readonly held: HeldState<State>;
  readonly last: EventRef | null;
  /** The store that the events came from, or null if that is unknown. */
  readonly store: StoreIdentity | null;
}

/** The boundary of one command. It keeps the state between the command's attempts. */
export interface Boundary<State> {
  /** The stream that gets the new events. */
  readonly streamId: string;
  /** Whether the state is folded from one stream, and so has a revision. */
  readonly isStream: boolean;
  /** The query of the append's condition. A stream has none. */
  readonly query?: Query;
  readonly keys: TurnKeys;
  /** Returns a state that needs no call, and may be stale. Returns null if there is none. */
  cached(): FoldedState<State> | null;
  /**
   * Returns a state that includes every event acknowledged before the call, or before the given
   * conflict.
   */
  load(conflict?: Error): Promise<FoldedState<State>>;
  /** Returns whether a load would fold this new event. */
  includes(event: NewEvent): boolean;
  /** Appends unless the state that was returned last is stale. `next` is the state afterwards. */
  append(events: readonly (NewEvent & { readonly id: string })[], next: HeldState<State>): Promise<AppendResult>;
}
