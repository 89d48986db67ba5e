/**
 * The fields that an erasure names, and that an event has lost. Pure.
 *
 * Invariant: each list is sorted and has no name twice, so equal sets have equal bytes.
 */

export const FIELD_PARTS = ['data', 'metadata', 'tags'] as const;
export type FieldPart = (typeof FIELD_PARTS)[number];

/** Paths in the data and in the metadata, as a search names them, and prefixes of tags. */
export type ErasedFields = Readonly<Record<FieldPart, readonly string[]>>;

/** What an event loses: all of its content, nothing, or these fields. */
export type Loss = boolean | ErasedFields;

/** The loss of each revision of a stream. */
export type Losses = (revision: number) => Loss;

/** Returns the fields with these names in each part. */
export function fieldsOf(namesIn: (part: FieldPart) => Iterable<string>): Record<FieldPart, string[]> {
  const sorted = (part: FieldPart): string[] => [...new Set(namesIn(part))].sort();
  return { data: sorted('data'), metadata: sorted('metadata'), tags: sorted('tags') };
}

/** Returns the union. */
export function joinFields(one: ErasedFields | undefined, other: ErasedFields | undefined): ErasedFields {
  return fieldsOf((part) => [...(one?.[part] ?? []), ...(other?.[part] ?? [])]);
}

/** Returns what two erasures take together. */
export function addLoss(one: Loss, other: Loss): Loss {
  if (one === true || other === false) return one;
  return other === true || one === false ? other : joinFields(one, other);
}

/** Returns what all of these take together, or null if none takes anything. */
export function addLosses(all: readonly (Losses | null)[]): Losses | null {
  const some = all.filter((losses) => losses !== null);
  if (some.length <= 1) return some[0] ?? null;
  return (revision) => some.reduce<Loss>((sum, losses) => addLoss(sum, losses(revision)), false);
}

/** Returns the names for people: `data.name`, `metadata.ip` or `tags.customer:`. */
export function fieldNames(fields: ErasedFields | null | undefined): string[] {
  return FIELD_PARTS.flatMap((part) => fields?.[part].map((path) => `${part}.${path}`) ?? []);
}

/** Returns whether these fields include the one with this name, or what it lies in. */
export function hasField(fields: ErasedFields | undefined, name: string): boolean {
  return (
    fields !== undefined &&
    fieldNames(fields).some((own) => `${name}.`.startsWith(own.startsWith('tags.') ? own : `${own}.`))
  );
}

/** Returns the fields in parsed JSON. Returns null if there are none, or if they are invalid. */
export function readFields(value: unknown): ErasedFields | null {
  const lists = { data: [], metadata: [], tags: [], ...(value as object) } as Record<FieldPart, unknown>;
  const isList = (list: unknown): boolean => Array.isArray(list) && list.every((name) => typeof name === 'string');
  if (Object.keys(lists).length > FIELD_PARTS.length || !Object.values(lists).every(isList)) return null;
  const fields = fieldsOf((part) => lists[part] as string[]);
  return fieldNames(fields).length === 0 ? null : fields;
}
