/**
 * A cache of the objects of one kind, indexed by name and by group (for example, their cluster).
 * List-watches and the results of writes fill it; the newer version wins.
 *
 * Invariant: an object never returns to an older resourceVersion, nor from its deletion, except
 * through a complete list: the API server may have been restored from a backup.
 */

import { dropOldest } from '../../src/lib/collections/drop-oldest.ts';
import { keyOf, refOf } from './object.ts';
import type { KubernetesObject, ManagedFields, ObjectRef } from './object.ts';

/**
 * Called after each change. `before` is null for an added object, and `after` for a removed object.
 * A listener must not throw.
 */
export type ChangeListener<T> = (after: T | null, before: T | null) => void;

/**
 * How many deletions are remembered. An answer that still contains a deleted object arrives within
 * seconds.
 */
const DELETED_MAX = 1000;

/** A cache of one kind. */
export class ObjectCache<T extends KubernetesObject> {
  readonly #objects = new Map<string, T>();
  /** The last version of deleted objects, the oldest deletion first. */
  readonly #deleted = new Map<string, KubernetesObject>();
  readonly #groups = new Map<string, Set<string>>();
  readonly #groupOf: (object: T) => string | null;
  readonly #listeners: ChangeListener<T>[] = [];
  readonly #fieldsOf: (object: T) => readonly ManagedFields[] | undefined;

  /**
   * `groupOf` returns the group of an object, or null if it has none. `fieldsOf` returns the part
   * of `metadata.managedFields` to keep. By default nothing is kept, because it is often the
   * largest part of an object.
   */
  constructor(
    groupOf: (object: T) => string | null,
    fieldsOf: (object: T) => readonly ManagedFields[] | undefined = () => undefined,
  ) {
    this.#groupOf = groupOf;
    this.#fieldsOf = fieldsOf;
  }

  /** The number of objects. */
  get size(): number {
    return this.#objects.size;
  }

  /** Adds a listener for all further changes. */
  listen(listener: ChangeListener<T>): void {
    this.#listeners.push(listener);
  }

  get(ref: ObjectRef): T | null {
    return this.#objects.get(keyOf(ref)) ?? null;
  }

  /** All objects, unordered. */
  all(): readonly T[] {
    return [...this.#objects.values()];
  }

  /** The objects of a group, unordered. */
  ofGroup(group: string): readonly T[] {
    return [...(this.#groups.get(group) ?? [])].flatMap((key) => this.#objects.get(key) ?? []);
  }

  /** Stores an object, unless the same or a newer version is cached or was deleted. */
  put(object: T): void {
    const key = keyOf(refOf(object));
    const before = this.#objects.get(key) ?? null;
    const known = before ?? this.#deleted.get(key);
    if (known === undefined || isNewer(object, known)) this.#set(object, before);
  }

  /** Removes an object, unless the cache has a newer one of that name. */
  remove(object: T): void {
    const key = keyOf(refOf(object));
    const before = this.#objects.get(key) ?? null;
    if (before !== null && isNewer(before, object)) return;
    if (before !== null) this.#unset(before);
    this.#deleted.delete(key);
    this.#deleted.set(key, { metadata: { resourceVersion: object.metadata?.resourceVersion ?? '' } });
    dropOldest(this.#deleted, DELETED_MAX);
  }

  /** Replaces the complete content. */
  replace(objects: readonly T[]): void {
    this.#deleted.clear();
    const keys = new Set(objects.map((object) => keyOf(refOf(object))));
    for (const [key, before] of [...this.#objects]) if (!keys.has(key)) this.#unset(before);
    for (const object of objects) {
      const before = this.#objects.get(keyOf(refOf(object))) ?? null;
      if (before?.metadata?.resourceVersion !== object.metadata?.resourceVersion || before === null) {
        this.#set(object, before);
      }
    }
  }

  #set(object: T, before: T | null): void {
    const key = keyOf(refOf(object));
    const kept = { ...object, metadata: { ...object.metadata, managedFields: this.#fieldsOf(object) } };
    if (before !== null) this.#ungroup(key, before);
    this.#objects.set(key, kept);
    const group = this.#groupOf(kept);
    if (group !== null) {
      this.#groups.getOrInsertComputed(group, () => new Set()).add(key);
    }
    for (const listener of this.#listeners) listener(kept, before);
  }

  #unset(before: T): void {
    const key = keyOf(refOf(before));
    this.#objects.delete(key);
    this.#ungroup(key, before);
    for (const listener of this.#listeners) listener(null, before);
  }

  #ungroup(key: string, object: T): void {
    const group = this.#groupOf(object);
    if (group === null) return;
    const members = this.#groups.get(group);
    members?.delete(key);
    if (members?.size === 0) this.#groups.delete(group);
  }
}

/** Whether `a` is newer than `b`. Versions that are not numbers count as newer. */
function isNewer(a: KubernetesObject, b: KubernetesObject): boolean {
  const left = a.metadata?.resourceVersion ?? '';
  const right = b.metadata?.resourceVersion ?? '';
  if (!/^\d{1,20}$/.test(left) || !/^\d{1,20}$/.test(right)) return left !== right;
  // A 64-bit number may not be a safe integer.
  return left.length === right.length ? left > right : left.length > right.length;
}
