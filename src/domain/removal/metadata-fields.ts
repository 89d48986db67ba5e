/**
 * The fields of stream metadata that the store acts on, apart from the ACL. The stored document,
 * the native API, the SDK and exports convert them by this table, and in its order. Pure.
 */

/**
 * `member` is the name in the document. `min` is the smallest value of a number, and null for a
 * flag. A new field cannot be reserved, because releases accept its name in custom metadata.
 */
export const METADATA_FIELDS = {
  /** Only the newest events are kept, at most this many. */
  maxCount: { member: '$maxCount', min: 1, isReserved: true, isExported: true },
  /** Older events are removed. */
  maxAgeSeconds: { member: '$maxAge', min: 1, isReserved: true, isExported: true },
  /** Events below this revision are removed. */
  truncateBefore: { member: '$tb', min: 0, isReserved: true, isExported: false },
  /** The stream does not recognize the retry of a removed append. */
  forgetRemovedIds: { member: '$forgetRemovedIds', min: null, isReserved: false, isExported: true },
} as const;

type Name = keyof typeof METADATA_FIELDS;
type Value<N extends Name> = (typeof METADATA_FIELDS)[N]['min'] extends null ? boolean : number;

/** The fields of a document. One that is missing, false or of the wrong type is null. */
export type StoredFields = { readonly [N in Name]: Exclude<Value<N>, false> | null };
/** The fields that are set. `Unset` is what may stand for the others. */
export type GivenFields<Unset = never> = { readonly [N in Name]?: Value<N> | Unset };

export const FIELD_NAMES = Object.keys(METADATA_FIELDS) as readonly Name[];

/** Collects the fields for which `valueOf` returns a value, which must be of the field's type. */
export function givenFields(valueOf: (name: Name) => number | boolean | null | undefined): GivenFields {
  return Object.fromEntries(FIELD_NAMES.map((name) => [name, valueOf(name)] as const).filter(([, one]) => one != null));
}
