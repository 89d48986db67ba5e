/**
 * Tells from `metadata.managedFields` whether an object is still as a manager has applied it.
 * Whoever changes or removes a field takes it from its manager. Fields that others add do not
 * matter, and neither do defaults, normalized quantities or the changes of a mutating policy, which
 * leave the manager as it is. A comparison of values could not tell those from an edit.
 *
 * https://kubernetes.io/docs/reference/using-api/server-side-apply/#field-management
 */
import type { FieldSet, KubernetesObject, ManagedFields } from './object.ts';

/** Returns the entry for what `manager` has applied, if there is one. */
export function appliedBy({ metadata }: KubernetesObject, manager: string): ManagedFields[] {
  return (metadata?.managedFields ?? []).filter((entry) => entry.manager === manager && entry.operation === 'Apply');
}

/**
 * Returns whether `manager` still owns every field of `wanted`. Returns true for an object without
 * `managedFields`, which shows no edit.
 */
export function ownsAll(object: KubernetesObject, manager: string, wanted: KubernetesObject): boolean {
  if (object.metadata?.managedFields === undefined) return true;
  // The identity of an object has no manager.
  const { labels, annotations, ownerReferences } = wanted.metadata ?? {};
  const metadata = { labels, annotations, ownerReferences };
  const fields = { ...wanted, apiVersion: undefined, kind: undefined, metadata };
  return appliedBy(object, manager).some(({ fieldsV1 = {} }) => hasParts(fieldsV1, fields));
}

/** An empty set stands for the whole value. */
function covers(set: FieldSet | undefined, value: unknown): boolean {
  if (set === undefined) return isEmpty(value);
  return Object.keys(set).length === 0 || hasParts(set, value);
}

function hasParts(set: FieldSet, value: unknown): boolean {
  if (Array.isArray(value)) {
    return value.every((item) =>
      Object.entries(set).some(([path, inner]) => isItem(path, item) && covers(inner, item)),
    );
  }
  if (typeof value !== 'object' || value === null) return true;
  return Object.entries(value).every(([name, part]) => covers(set[`f:${name}`], part));
}

/** Returns true if nothing in the value could have a manager. */
function isEmpty(value: unknown): boolean {
  return typeof value === 'object' && value !== null ? Object.values(value).every(isEmpty) : value === undefined;
}

function isItem(path: string, item: unknown): boolean {
  if (path.startsWith('v:')) return JSON.stringify(item) === path.slice(2);
  if (!path.startsWith('k:')) return false;
  const keys = JSON.parse(path.slice(2)) as Record<string, unknown>;
  return Object.entries(keys).every(([name, value]) => (item as Record<string, unknown>)[name] === value);
}
