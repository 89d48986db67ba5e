/**
 * The labels and annotations that all objects of a cluster get besides the operator's own: the
 * recommended labels that describe them, and `spec.inheritedMetadata`. No selector uses them.
 */
import type { GraveyarCluster } from '../../api/graveyar-cluster.ts';

export interface Metadata {
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
}

const TAG = /^[^@]*:([A-Za-z0-9](?:[-\w.]{0,61}[A-Za-z0-9])?)(?:@|$)/;

/** Returns the tag of the cluster's image, if it is valid as the value of a label. */
export function tagOf({ spec }: GraveyarCluster): string | undefined {
  return TAG.exec(spec.image.reference)?.[1];
}

/**
 * Returns the object with the inherited metadata. Its own labels and annotations take precedence.
 */
export function inherit<T extends { readonly metadata: Metadata }>(cluster: GraveyarCluster, object: T): T {
  const { spec } = cluster;
  const version = tagOf(cluster);
  const labels = {
    'app.kubernetes.io/component': 'database',
    ...(version === undefined ? {} : { 'app.kubernetes.io/version': version }),
  };
  return {
    ...object,
    metadata: { ...object.metadata, ...mergeMetadata({ labels }, spec.inheritedMetadata, object.metadata) },
  };
}

/** Merges metadata. Later arguments take precedence. Without annotations, the field is left out. */
export function mergeMetadata(...all: readonly (Metadata | undefined)[]): {
  labels: Record<string, string>;
  annotations?: Record<string, string>;
} {
  const join = (field: keyof Metadata): Record<string, string> =>
    Object.fromEntries(all.flatMap((one) => Object.entries(one?.[field] ?? {})));
  const annotations = join('annotations');
  return { labels: join('labels'), ...(Object.keys(annotations).length === 0 ? {} : { annotations }) };
}
