/**
 * What the spec says about a volume claim that exists. The claim template of a StatefulSet is
 * immutable, so the operator applies later changes to the claim itself.
 */
import type { GraveyarCluster } from '../../api/graveyar-cluster.ts';
import { claimName, OBJECT_HASH_ANNOTATION } from '../names.ts';
import { hashOf } from '../template-hash.ts';
import { mergeMetadata } from './inherited-metadata.ts';
import type { Metadata } from './inherited-metadata.ts';

/** The mutable fields of a claim, for server-side apply. */
export interface ClaimFields {
  readonly metadata: Metadata & { readonly name: string; readonly namespace: string };
  readonly spec?: { readonly volumeAttributesClassName: string };
}

/**
 * Returns the mutable fields of a member's claim. They carry their own hash, like a shared object.
 */
export function memberClaim(cluster: GraveyarCluster, member: string): ClaimFields {
  const { claimTemplate = {} } = cluster.spec.storage;
  const { volumeAttributesClassName } = claimTemplate;
  const { labels, annotations } = mergeMetadata(cluster.spec.inheritedMetadata, claimTemplate);
  const hash = hashOf({ labels, annotations, volumeAttributesClassName });
  return {
    metadata: {
      name: claimName(member),
      namespace: cluster.metadata.namespace,
      labels,
      annotations: { ...annotations, [OBJECT_HASH_ANNOTATION]: hash },
    },
    ...(volumeAttributesClassName === undefined ? {} : { spec: { volumeAttributesClassName } }),
  };
}
