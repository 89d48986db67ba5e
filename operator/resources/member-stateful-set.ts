/**
 * The StatefulSet of one member, with one pod and one volume. Separate StatefulSets allow replacing
 * any single member, and Kubernetes restarts pods even while the operator is down.
 *
 * The update strategy is OnDelete: the plan decides when each member restarts. Deleting the
 * StatefulSet never deletes the volume.
 *
 * A volume grows through its claim: recreating the StatefulSet around its running pod would put the
 * volume at risk.
 */
import type { V1PersistentVolumeClaim, V1StatefulSet } from '@kubernetes/client-node';
import { volumeSizeOf } from '../api/graveyar-cluster.ts';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { inherit, mergeMetadata } from './additions/inherited-metadata.ts';
import { ownedMetadata } from './built-object.ts';
import type { Built, Plain } from './built-object.ts';
import { DATA_VOLUME, LABEL, memberSelector, peersServiceName, TEMPLATE_HASH_ANNOTATION } from './names.ts';
import { podTemplate, templateHash } from './pod-template.ts';

/** On a claim that a StatefulSet has made: the result of {@link classNameOf} at that time. */
export const CLASS_ANNOTATION = 'graveyar.dev/storage-class';

/** Returns the storage class that the spec asks for. */
export function classNameOf({ spec }: GraveyarCluster): string {
  return spec.storage.storageClassName ?? '(default)';
}

/** The claim template of a StatefulSet. */
export type ClaimTemplate = Plain<V1PersistentVolumeClaim>;

/** Facts about an existing member. */
export interface KnownMember {
  /** The member's id, once it is known. */
  readonly memberId?: number;
  /**
   * The claim templates of the member's existing StatefulSet. They are immutable, and a policy may
   * have changed them.
   */
  readonly claimTemplates?: readonly ClaimTemplate[];
  /** The size in a new claim template. The default is the size in the spec. */
  readonly claimSize?: string;
}

/** The StatefulSet that the spec asks for. */
export function memberStatefulSet(
  cluster: GraveyarCluster,
  member: string,
  { memberId, claimTemplates, claimSize }: KnownMember = {},
): Built<V1StatefulSet> {
  const { name } = cluster.metadata;
  const selector = memberSelector(name, member);
  const idLabel = memberId === undefined ? {} : { [LABEL.memberId]: String(memberId) };
  return inherit(cluster, {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: ownedMetadata(cluster.metadata, member, {
      labels: { [LABEL.member]: member, ...idLabel },
      annotations: { [TEMPLATE_HASH_ANNOTATION]: templateHash(cluster) },
    }),
    spec: {
      replicas: 1,
      serviceName: peersServiceName(name),
      selector: { matchLabels: selector },
      podManagementPolicy: 'Parallel',
      revisionHistoryLimit: 1,
      updateStrategy: { type: 'OnDelete' },
      persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Retain', whenScaled: 'Retain' },
      template: podTemplate(cluster, member),
      volumeClaimTemplates: [...(claimTemplates ?? [claimTemplate(cluster, selector, claimSize)])],
    },
  });
}

function claimTemplate(
  cluster: GraveyarCluster,
  labels: Record<string, string>,
  size = volumeSizeOf(cluster),
): ClaimTemplate {
  const { storageClassName, claimTemplate: given = {} } = cluster.spec.storage;
  const { accessModes = ['ReadWriteOnce'], selector, volumeAttributesClassName } = given;
  const annotations = { [CLASS_ANNOTATION]: classNameOf(cluster) };
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: DATA_VOLUME, ...mergeMetadata(cluster.spec.inheritedMetadata, given, { labels, annotations }) },
    spec: {
      accessModes,
      resources: { requests: { storage: size } },
      volumeMode: 'Filesystem',
      ...(storageClassName === undefined ? {} : { storageClassName }),
      ...(selector === undefined ? {} : { selector }),
      ...(volumeAttributesClassName === undefined ? {} : { volumeAttributesClassName }),
    },
  };
}
