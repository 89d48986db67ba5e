/**
 * Protects a folded state from the code that gets it: `evolve`, `decide` and the caller may all
 * change theirs. Changes to a plain state are undone. Any other state is folded twice.
 *
 * Invariant: changes are undone before anything else runs, so plain states may share objects.
 */
import { assert, defined } from '../../../lib/assert.ts';
import { isMutable } from './contents.ts';
import { changedIn, StateImage, undoChanges } from './state-image.ts';

/** A state that is kept for later. */
export interface HeldState<State> {
  /**
   * If false, only one `lend` is possible, and then one `after` or `take`. Load the state again to
   * retry.
   */
  readonly isReusable: boolean;
  /** Calls `use` with the state, and discards what it changes. `use` may be called twice. */
  lend<T>(use: (state: State) => T): T;
  /** Returns the state that `fold` makes of this one. `fold` may be called several times. */
  after(fold: (state: State) => State): HeldState<State>;
  /** Returns the state for the caller to keep and change. */
  take(): State;
}

/** Holds a state. `foldAgain` makes an equal one, and is called only if no copy can be made. */
export function hold<State>(state: State, foldAgain: (() => State) | null = null): HeldState<State> {
  const image = new StateImage(state);
  return image.isComplete ? new PlainState(image) : new OpaqueState(state, foldAgain);
}

/** What JavaScript engines say when code changes a frozen object. */
const FROZEN = /^TypeError: .*(?:read ?only property|not extensible|delete property)/u;

/** The decider gets its own objects rather than copies, because it may compare them with `===`. */
class PlainState<State> implements HeldState<State> {
  readonly isReusable = true;
  #image: StateImage<State>;

  constructor(image: StateImage<State>) {
    this.#image = image;
  }

  lend<T>(use: (state: State) => T): T {
    // Undoing the changes to an earlier state has also changed the objects that this one shares.
    const changed = changedIn(this.#image.objects);
    if (changed.length > 0) this.#image = new StateImage(this.#image.copy(changed));
    try {
      return this.#thawing(use, this.#image.state);
    } finally {
      undoChanges(this.#image.objects);
    }
  }

  after(fold: (state: State) => State): HeldState<State> {
    const next = this.lend((state) => new StateImage(fold(state)));
    if (next.isComplete) return new PlainState(next);
    // Changes to the new state cannot be undone, so it must share nothing that can change.
    const { objects } = this.#image;
    const unshared = [...objects.keys().filter(isMutable), ...changedIn(objects)];
    const image = this.#image;
    const foldCopy = (): State => this.#thawing(fold, image.copy(unshared));
    return new OpaqueState(foldCopy(), foldCopy);
  }

  take(): State {
    return this.#image.copy();
  }

  /** A decider may change its state even if it began with a frozen one. Copies are not frozen. */
  #thawing<T>(use: (state: State) => T, state: State): T {
    try {
      return use(state);
    } catch (error) {
      if ((error as Partial<Error> | null)?.name !== 'TypeError' || !FROZEN.test(String(error))) throw error;
      return use(this.take());
    }
  }
}

/** A state with instances or functions. A second state, for `lend`, is folded one step behind. */
class OpaqueState<State> implements HeldState<State> {
  readonly isReusable = false;
  readonly #state: State;
  #foldAgain: (() => State) | null;
  #isTaken = false;

  constructor(state: State, foldAgain: (() => State) | null) {
    this.#state = state;
    this.#foldAgain = foldAgain;
  }

  lend<T>(use: (state: State) => T): T {
    const foldAgain = defined(this.#foldAgain, 'a state that was not lent before');
    this.#foldAgain = null;
    return use(foldAgain());
  }

  after(fold: (state: State) => State): HeldState<State> {
    const next = fold(this.take());
    if (this.#foldAgain === null) return hold(next);
    return this.lend((second) => hold(next, () => fold(second)));
  }

  take(): State {
    assert(!this.#isTaken, 'a state that cannot be copied is used once');
    this.#isTaken = true;
    return this.#state;
  }
}
