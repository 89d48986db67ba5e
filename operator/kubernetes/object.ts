/**
 * Kubernetes objects in their JSON form, with timestamps as strings. Only the fields that every
 * kind has.
 */

/** The owner of an object. */
export interface OwnerReference {
  readonly apiVersion: string;
  readonly kind: string;
  readonly name: string;
  readonly uid: string;
  readonly controller?: boolean;
  readonly blockOwnerDeletion?: boolean;
}

/**
 * The format of `fieldsV1`: `f:<name>` is a field, `k:<JSON>` a list item with these keys,
 * `v:<JSON>` a set value, `.` the field or item itself. An empty set stands for the whole field.
 */
export interface FieldSet {
  readonly [path: string]: FieldSet;
}

/** One of `metadata.managedFields`. */
export interface ManagedFields {
  readonly manager?: string;
  readonly operation?: string;
  readonly subresource?: string;
  readonly fieldsV1?: FieldSet;
}

/** `metadata`. The API server fills in missing fields. */
export interface ObjectMeta {
  readonly name?: string;
  readonly namespace?: string;
  readonly uid?: string;
  /** An opaque string before Kubernetes 1.35, since then an increasing integer. */
  readonly resourceVersion?: string;
  readonly generation?: number;
  /** RFC 3339, whole seconds. */
  readonly creationTimestamp?: string;
  readonly deletionTimestamp?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly finalizers?: readonly string[];
  readonly ownerReferences?: readonly OwnerReference[];
  readonly managedFields?: readonly ManagedFields[];
}

/** Any Kubernetes object. */
export interface KubernetesObject {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly metadata?: ObjectMeta;
  readonly spec?: unknown;
  readonly status?: unknown;
}

/** The location of an object. `namespace` is null for a cluster-scoped kind. */
export interface ObjectRef {
  readonly namespace: string | null;
  readonly name: string;
}

/** `namespace/name`, or `name` without a namespace. */
export function keyOf({ namespace, name }: ObjectRef): string {
  return namespace === null ? name : `${namespace}/${name}`;
}

/** The location of an object that the API server has returned. */
export function refOf({ metadata }: KubernetesObject): ObjectRef {
  return { namespace: metadata?.namespace ?? null, name: metadata?.name ?? '' };
}
