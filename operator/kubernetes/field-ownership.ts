/**
 * Finds fields that other managers have set (`metadata.managedFields`), and builds the patch that
 * removes them. Server-side apply alone leaves fields of others in place. Defaults of the API
 * server have no manager and never count as edits.
 *
 * https://kubernetes.io/docs/reference/using-api/server-side-apply/#field-management
 *
 * Comparing fields instead would miss additions such as `hostNetwork`, and cannot compare
 * quantities, which the API server normalizes.
 */
import type { FieldSet, KubernetesObject, ManagedFields } from './object.ts';

/**
 * `kubectl rollout restart` adds an annotation to the pod template. Such annotations are allowed.
 */
const LEFT_ALONE = ['f:template', 'f:metadata', 'f:annotations'] as const;

/**
 * Entries of managers other than `own`, reduced to the fields of the spec that only they have set.
 * Empty: no other manager edited the spec.
 */
export function editsOfOthers({ metadata }: KubernetesObject, own: string): ManagedFields[] {
  const entries = metadata?.managedFields ?? [];
  const ownFields = entries.filter(({ manager }) => manager === own).map(specOf);
  return entries.flatMap((entry): ManagedFields[] => {
    if (entry.manager === own || entry.subresource === 'status') return [];
    const fields = ownFields.reduce(subtract, remove(specOf(entry), LEFT_ALONE));
    return isEmpty(fields) ? [] : [{ ...entry, fieldsV1: { 'f:spec': fields } }];
  });
}

/**
 * A merge patch (RFC 7386) for this version of the object that removes the edits and their
 * ownership. Lists are replaced as a whole.
 */
export function removalOf(object: KubernetesObject, own: string, edits: readonly ManagedFields[]): object {
  const { uid, resourceVersion, managedFields = [] } = object.metadata ?? {};
  const kept = managedFields.map((entry) => {
    if (entry.manager === own || entry.subresource === 'status') return entry;
    const rest = Object.entries(entry.fieldsV1 ?? {}).filter(([name]) => name !== 'f:spec');
    return { ...entry, fieldsV1: Object.fromEntries(rest) };
  });
  const ownFields = managedFields
    .filter(({ manager }) => manager === own)
    .map(specOf)
    .reduce(union, {});
  const foreign = edits.map(specOf).reduce(union, {});
  const spec = patchOf(object.spec, foreign, ownFields);
  return { metadata: { uid, resourceVersion, managedFields: kept.filter(({ fieldsV1 }) => !isEmpty(fieldsV1)) }, spec };
}

type Patch = Record<string, unknown>;

const isEmpty = (fields: FieldSet = {}): boolean => Object.keys(fields).length === 0;
const specOf = ({ fieldsV1 }: ManagedFields): FieldSet => fieldsV1?.['f:spec'] ?? {};

function union(a: FieldSet, b: FieldSet): FieldSet {
  const joined = Object.entries(b).map(([path, fields]) => [path, union(a[path] ?? {}, fields)] as const);
  return { ...a, ...Object.fromEntries(joined) };
}

/** The fields in `all` that are not in `some`. */
function subtract(all: FieldSet, some: FieldSet): FieldSet {
  const left = Object.entries(all).flatMap(([path, fields]): [string, FieldSet][] => {
    const others = some[path];
    if (others === undefined) return [[path, fields]];
    const rest = subtract(fields, others);
    return isEmpty(rest) ? [] : [[path, rest]];
  });
  return Object.fromEntries(left);
}

function remove(all: FieldSet, [first = '', ...rest]: readonly string[]): FieldSet {
  const { [first]: fields, ...others } = all;
  if (fields === undefined || rest.length === 0) return others;
  const left = remove(fields, rest);
  return isEmpty(left) ? others : { ...others, [first]: left };
}

/** Null removes a field. If no part of it belongs to `own`, the whole field is removed. */
function patchOf(value: unknown, fields: FieldSet, own: FieldSet): Patch {
  const entries = Object.entries(fields).filter(([path]) => path.startsWith('f:'));
  return Object.fromEntries(
    entries.map(([path, inner]): [string, unknown] => {
      const name = path.slice(2);
      const current = (value as Patch | undefined)?.[name];
      const ownInner = own[path];
      if (isWhole(inner, ownInner) || current === undefined) return [name, null];
      return [
        name,
        Array.isArray(current) ? withoutItems(current, inner, ownInner) : patchOf(current, inner, ownInner ?? {}),
      ];
    }),
  );
}

function withoutItems(items: readonly unknown[], fields: FieldSet, own: FieldSet = {}): unknown[] {
  return items.flatMap((item): unknown[] => {
    const [path = '', inner] = Object.entries(fields).find(([candidate]) => isItem(candidate, item)) ?? [];
    if (inner === undefined) return [item];
    return isWhole(inner, own[path]) ? [] : [merge(item, patchOf(item, inner, own[path] ?? {}))];
  });
}

function isWhole(fields: FieldSet, own: FieldSet | undefined): boolean {
  return isEmpty(fields) || (fields['.'] !== undefined && own === undefined);
}

function isItem(path: string, item: unknown): boolean {
  if (path.startsWith('v:')) return JSON.stringify(item) === path.slice(2);
  if (!path.startsWith('k:')) return false;
  const keys = JSON.parse(path.slice(2)) as Patch;
  return Object.entries(keys).every(([name, value]) => (item as Patch | null)?.[name] === value);
}

/** Applies a merge patch (RFC 7386, section 2). */
function merge(value: unknown, patch: unknown): unknown {
  if (typeof patch !== 'object' || patch === null || Array.isArray(patch)) return patch;
  const merged = new Map(Object.entries((value as Patch | undefined) ?? {}));
  for (const [name, part] of Object.entries(patch)) {
    if (part === null) merged.delete(name);
    else merged.set(name, merge(merged.get(name), part));
  }
  return Object.fromEntries(merged);
}
