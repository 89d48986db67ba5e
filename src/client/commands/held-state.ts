/**
 * Protects a folded state from the code that gets it: `evolve`, `decide` and the caller may all
 * change theirs.
 */
import { isDeepStrictEqual } from 'node:util';

/** A state that is kept for later. */
export interface Held<State> {
  /** False when it cannot be copied, as with instances of classes. Then load it again to retry. */
  readonly isReusable: boolean;
  /** A copy if it is reusable; otherwise the state itself. */
  readonly take: () => State;
}

/** Keeps a copy of the state, if an equal one can be made. */
export function hold<State>(state: State): Held<State> {
  try {
    const kept = structuredClone(state);
    // A clone silently loses its class and its private fields.
    if (isDeepStrictEqual(kept, state)) return { isReusable: true, take: () => structuredClone(kept) };
  } catch {
    // It contains a function, or something else that has no clone.
  }
  return { isReusable: false, take: () => state };
}
