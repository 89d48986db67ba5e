/**
 * Records a state, so that it can be restored after the application's code has changed it.
 *
 * Invariant: a copy has the same shared objects, cycles and order of keys as the recorded state.
 */
import { types } from 'node:util';
import { contentsOf, emptyLike, fill, hasContents } from './contents.ts';
import type { Contents } from './contents.ts';

/** The contents of all objects of a state at one moment. */
export class StateImage<State> {
  /** The state itself, which may have changed since. */
  readonly state: State;
  /** The state's own object, and the plain objects that it reaches through plain ones. */
  readonly objects = new Map<object, Contents>();
  /** Whether nothing of the state is hidden from the image. Only then are copies faithful. */
  readonly isComplete: boolean;

  constructor(state: State) {
    this.state = state;
    let isComplete = typeof state !== 'function';
    const found = new Set<object>(isObject(state) ? [state] : []);
    const buffers = new Set<object>();
    for (const object of found) {
      const contents = contentsOf(object);
      isComplete &&= contents.isPlain;
      if (!contents.isPlain && object !== state) continue;
      if (types.isTypedArray(object)) {
        // Copies of two views would no longer share their memory.
        isComplete &&= !buffers.has(object.buffer);
        buffers.add(object.buffer);
      }
      this.objects.set(object, contents);
      for (const member of objectsIn(contents)) found.add(member);
    }
    this.isComplete = isComplete;
  }

  /**
   * Returns the recorded state, with copies of the given objects and of those that reach them. All
   * others keep their identity, and must be unchanged. By default, all objects are copied.
   */
  copy(objects?: readonly object[]): State {
    if (objects?.length === 0) return this.state;
    const copies = new Map<unknown, object>();
    for (const object of objects === undefined ? this.objects.keys() : this.#reaching(objects)) {
      copies.set(object, emptyLike(object));
    }
    const copyOf = (member: unknown): unknown => (isObject(member) ? (copies.get(member) ?? member) : member);
    for (const [object, { items, properties }] of this.objects) {
      const copy = copies.get(object);
      if (copy !== undefined) fill(copy, { items: items.map(copyOf), properties: properties.map(copyOf) });
    }
    return copyOf(this.state) as State;
  }

  #reaching(objects: readonly object[]): Set<object> {
    const parents = new Map<object, object[]>();
    for (const object of this.objects.keys()) parents.set(object, []);
    for (const [object, contents] of this.objects) {
      for (const member of objectsIn(contents)) parents.get(member)?.push(object);
    }
    const reaching = new Set(objects);
    for (const object of reaching) for (const parent of parents.get(object) ?? []) reaching.add(parent);
    return reaching;
  }
}

/** Returns the objects that no longer have their recorded contents. */
export function changedIn(recorded: ReadonlyMap<object, Contents>): object[] {
  const changed: object[] = [];
  for (const [object, contents] of recorded) if (!hasContents(object, contents)) changed.push(object);
  return changed;
}

/** Gives the objects their recorded contents back. */
export function undoChanges(recorded: ReadonlyMap<object, Contents>): void {
  for (const [object, contents] of recorded) if (!hasContents(object, contents)) fill(object, contents);
}

/** Returns the members that are objects. */
export function objectsIn({ items, properties }: Contents): object[] {
  return items.concat(properties).filter(isObject);
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}
