/**
 * Converts a state to JSON and back, and refuses one that would not come back as it is.
 */
import { invalid } from '../../arguments.ts';
import { checkJson } from '../../typed/exact-value.ts';
import { fill } from './contents.ts';
import type { Contents } from './contents.ts';
import { objectsIn, StateImage } from './state-image.ts';

/** A state as a snapshot stores it. */
export interface StateJson<State> {
  readonly state: State;
  /**
   * All keys of each object that has undefined members, which JSON leaves out. Objects are numbered
   * breadth first, from 0. Snapshots of 0.2.0 lack it.
   */
  readonly keys?: Readonly<Record<number, readonly string[]>>;
}

const RULE = 'a state that JSON keeps unchanged';

/** Converts a state for a snapshot. The state must be plain. Throws InvalidArgumentError. */
export function stateToJson<State>(state: State): StateJson<State> {
  const image = new StateImage(state);
  const members = [...image.objects.values()].flatMap(objectsIn);
  if (new Set(members).size < members.length) throw invalid('state', 'has the same object in two places', RULE);
  checkJson(state, 'state');
  if (Object.is(state, -0)) throw invalid('state', 'is -0', RULE);
  const keys: Record<number, string[]> = {};
  for (const [number, [object, contents]] of [...image.objects].entries()) {
    const lost = lostOf(object, contents);
    if (lost !== null) throw invalid('state', `has ${lost}`, RULE);
    if (contents.properties.includes(undefined)) keys[number] = Object.keys(object);
  }
  return { state, keys };
}

/** Returns the state, made of the objects of its parsed JSON. */
export function stateFromJson<State>({ state, keys = {} }: StateJson<State>): State {
  if (Object.keys(keys).length === 0) return state;
  for (const [number, object] of [...new StateImage(state).objects.keys()].entries()) {
    const properties = keys[number]?.flatMap((key): unknown[] => [
      key,
      Reflect.getOwnPropertyDescriptor(object, key)?.value,
    ]);
    if (properties !== undefined) fill(object, { items: [], properties });
  }
  return state;
}

/** Returns what JSON would lose of an object, although it may be the data of an event. */
function lostOf(object: object, { items, properties }: Contents): string | null {
  if (Reflect.getPrototypeOf(object) === null) return 'an object without a prototype';
  if (Array.isArray(object) && properties.length > 0) return 'an array with properties';
  if (properties.some((member) => typeof member === 'symbol')) return 'a symbol';
  return items.concat(properties).some((member) => Object.is(member, -0)) ? 'the number -0' : null;
}
