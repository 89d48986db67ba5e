/**
 * A decider may compare its constants with `===`, but JSON has only copies. So a snapshot names the
 * constants of the initial state, which every process can put back. No other constant can be found
 * again, so a state that has one gets no snapshot.
 */
import { invalid } from '../../arguments.ts';
import { fill } from './contents.ts';
import { hold } from './held-state.ts';
import type { HeldState } from './held-state.ts';
import { StateImage } from './state-image.ts';

/**
 * Maps the number of an object in a state, counted breadth first, to its index among the initial
 * constants.
 */
export type ConstantIndexes = Readonly<Record<number, number>>;

/** The constants of one decider. */
export class Constants {
  readonly #initial: readonly object[];
  readonly #others = new WeakSet<object>();

  constructor(initial: readonly object[]) {
    this.#initial = initial;
  }

  /**
   * Records the objects that two separate folds of the same events share. Such objects can only be
   * constants.
   */
  learn(one: HeldState<unknown>, other: HeldState<unknown>): void {
    const objects = new Set(objectsOf(one));
    for (const object of this.#initial) objects.delete(object);
    for (const object of objectsOf(other)) if (objects.has(object)) this.#others.add(object);
  }

  /** Throws InvalidArgumentError if the state has a known constant that cannot be put back. */
  check(held: HeldState<unknown>): void {
    if (!objectsOf(held).some((object) => this.#others.has(object))) return;
    const problem =
      'has a shared constant object that is not part of the initial state, so a snapshot cannot preserve its identity';
    throw invalid('state', problem, 'a string in place of the constant, or a copy such as structuredClone(constant)');
  }

  /** Returns where the state has constants of the initial state. */
  placesIn(held: HeldState<unknown>): ConstantIndexes {
    const indexes = new Map(this.#initial.map((object, index) => [object, index]));
    const places: Record<number, number> = {};
    for (const [number, object] of objectsOf(held).entries()) {
      const index = indexes.get(object);
      if (index !== undefined) places[number] = index;
    }
    return places;
  }

  /** Replaces the copies in a parsed state. Returns null if the decider now has other constants. */
  putBack<State>(state: State, places: ConstantIndexes): HeldState<State> | null {
    if (Object.keys(places).length === 0) return hold(state);
    const { objects } = new StateImage(state);
    const originals = new Map<unknown, unknown>();
    for (const [number, copy] of [...objects.keys()].entries()) {
      const index = places[number];
      if (index === undefined) continue;
      if (JSON.stringify(copy) !== JSON.stringify(this.#initial[index])) return null;
      originals.set(copy, this.#initial[index]);
    }
    const originalOf = (member: unknown): unknown => originals.get(member) ?? member;
    for (const [object, { items, properties }] of objects) {
      if (!items.concat(properties).some((member) => originals.has(member))) continue;
      fill(object, { items: items.map(originalOf), properties: properties.map(originalOf) });
    }
    return hold(originalOf(state) as State);
  }
}

function objectsOf(held: HeldState<unknown>): object[] {
  return held.lend((state) => [...new StateImage(state).objects.keys()]);
}
