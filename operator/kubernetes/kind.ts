/**
 * Kinds of objects and their API paths.
 */
import type { KubernetesObject } from './object.ts';

/** A kind. `T` is the type of its objects and has no effect at run time. */
export interface Kind<T extends KubernetesObject = KubernetesObject> {
  /** `apps/v1`, or `v1` for the core group. */
  readonly apiVersion: string;
  readonly kind: string;
  readonly plural: string;
  readonly namespaced: boolean;
  /** Never set; it only carries the type. */
  readonly type?: T;
}

export function namespacedKind<T extends KubernetesObject>(apiVersion: string, kind: string, plural: string): Kind<T> {
  return { apiVersion, kind, plural, namespaced: true };
}

/**
 * Returns the API path of the kind's objects. `namespace` is null for all namespaces, and for a
 * cluster-scoped kind.
 */
export function pathOf(kind: Kind, namespace: string | null, ...rest: readonly string[]): string {
  const root = kind.apiVersion.includes('/') ? '/apis' : '/api';
  const scope = namespace === null ? [] : ['namespaces', namespace];
  return [`${root}/${kind.apiVersion}`, ...[...scope, kind.plural, ...rest].map(encodeURIComponent)].join('/');
}
