/**
 * Protects the constants of a decider: the objects that `initialState` returns every time. If an
 * event changed them, all other streams would begin with that event.
 */
import { invalid } from '../../arguments.ts';
import { Constants } from './constants.ts';
import { contentsOf, isMutable } from './contents.ts';
import type { Contents } from './contents.ts';
import { hold } from './held-state.ts';
import type { HeldState } from './held-state.ts';
import { changedIn, objectsIn, StateImage, undoChanges } from './state-image.ts';

/** Constants with more members are copied for each load, instead of checked after each event. */
const CHECKED_MEMBERS_MAX = 256;
const COPIED = `the constants of an initial state have more than ${CHECKED_MEMBERS_MAX} properties and elements, so the decider gets copies of them, and comparing a copy with its constant by === gives false; freeze all objects in these constants, or let initialState return new objects`;

/** The initial state of one decider. */
export class DeciderInitialState<State> {
  readonly constants: Constants;
  readonly #make: () => State;
  readonly #checked: readonly object[];
  readonly #copied: readonly object[];
  /** Instances within the constants, with the objects in them. No copy can replace them. */
  readonly #uncopyable: readonly object[];

  constructor(make: () => State, warn?: (message: string) => void) {
    const first = new StateImage(make());
    const second = new StateImage(make());
    const shared = [...first.objects].filter(([object]) => second.objects.has(object));
    const instances = shared.flatMap(([, contents]) => objectsIn(contents)).filter((one) => !first.objects.has(one));
    const mutable = shared.filter(([object]) => isMutable(object));
    const members = mutable.reduce((sum, [, { items, properties }]) => sum + items.length + properties.length / 2, 0);
    const constants = mutable.map(([object]) => object);
    const isCopied = first.isComplete && members > CHECKED_MEMBERS_MAX;
    if (isCopied) warn?.(COPIED);
    this.constants = new Constants(shared.map(([object]) => object));
    this.#make = make;
    this.#uncopyable = instances.flatMap((instance) => [...new StateImage(instance).objects.keys()]);
    this.#checked = isCopied ? [] : [...constants, ...this.#uncopyable];
    this.#copied = isCopied ? constants : [];
  }

  /** Returns the state without events. */
  held(): HeldState<State> {
    const state = this.#make();
    return hold(this.#copied.length === 0 ? state : new StateImage(state).copy(this.#copied), this.#make);
  }

  /**
   * Returns the state for the caller. A state that cannot be copied whole gets copies of its
   * constants.
   */
  take(held: HeldState<State>): State {
    const state = held.take();
    if (held.isReusable || this.#checked.length === 0) return state;
    const image = new StateImage(state);
    if (image.objects.get(state as object)?.isPlain !== true) return state;
    return image.copy(this.#checked.filter((object) => image.objects.has(object)));
  }

  /** Calls `work`, and undoes what it has done to the constants. */
  guard<T>(work: (constants: ReadonlyMap<object, Contents>) => T): T {
    const constants = new Map(this.#checked.map((object) => [object, contentsOf(object)]));
    try {
      return work(constants);
    } finally {
      undoChanges(constants);
    }
  }

  /**
   * Folds events. When an event changes a constant, the fold goes on with a copy. Throws
   * InvalidArgumentError if no copy can be made.
   */
  fold<Event>(start: State, events: readonly Event[], evolve: (state: State, event: Event) => State): State {
    return this.guard((constants) =>
      events.reduce((before, event) => {
        const state = evolve(before, event);
        const changed = changedIn(constants);
        if (changed.length === 0) return state;
        const image = new StateImage(state);
        undoChanges(constants);
        const kept = changed.filter((object) => image.objects.has(object));
        const isPlain = kept.length === 0 || image.objects.get(state as object)?.isPlain === true;
        if (isPlain && !changed.some((object) => this.#uncopyable.includes(object))) return image.copy(kept);
        const problem = 'returns the same object each time, but evolve changes that object, and the SDK cannot copy it';
        throw invalid('decider.initialState', problem, 'new objects for each call');
      }, start),
    );
  }
}
