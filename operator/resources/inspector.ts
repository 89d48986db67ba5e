/**
 * The StatefulSet that reports what one volume holds, in the termination message of its container.
 * It exists only until `spec.bootstrap` begins.
 *
 * It is not a Job or a bare pod, because the operator needs no further rights this way. The price
 * is that Kubernetes repeats the container.
 */
import type { V1StatefulSet } from '@kubernetes/client-node';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { inherit } from './additions/inherited-metadata.ts';
import { withAdditions } from './additions/pod-additions.ts';
import { ownedMetadata } from './built-object.ts';
import type { Built } from './built-object.ts';
import { MOUNT, RESTRICTED, textResources, VOLUME } from './member-container.ts';
import { CONTAINER, peersServiceName, TEMPLATE_HASH_ANNOTATION } from './names.ts';
import { podMetadata, serverPodSpec } from './pod-template.ts';
import { hashOf } from './template-hash.ts';

/** The label with the name of the inspector, on it and its pod. */
export const INSPECTOR_LABEL = 'graveyar.dev/inspector';
/** The annotation with the name of its claim. */
export const CLAIM_ANNOTATION = 'graveyar.dev/claim';

const INSPECTED = 'inspected';

/** Returns the inspector of this claim. */
export function inspector(cluster: GraveyarCluster, claimName: string): Built<V1StatefulSet> {
  const { metadata, spec } = cluster;
  // The name has at most 52 characters, to leave space for the revision in a label.
  const name = `${metadata.name}-read-${hashOf(claimName).slice(0, 6)}`;
  const server = serverPodSpec(cluster, {
    name: CONTAINER,
    image: spec.image.reference,
    imagePullPolicy: spec.image.pullPolicy,
    args: ['cluster', 'fork', `/copies/${INSPECTED}`, '--report=/dev/termination-log'],
    ...(Object.keys(spec.resources).length === 0 ? {} : { resources: textResources(spec.resources) }),
    securityContext: RESTRICTED,
    terminationMessagePolicy: 'FallbackToLogsOnError',
    volumeMounts: [
      { name: INSPECTED, mountPath: `/copies/${INSPECTED}` },
      { name: VOLUME.scratch, mountPath: MOUNT.scratch },
    ],
  });
  // The Secrets of the cluster do not exist yet.
  const volumes = (server.volumes ?? []).filter((volume) => volume.name === VOLUME.scratch);
  const labels = { [INSPECTOR_LABEL]: name };
  const template = {
    metadata: podMetadata(cluster, labels),
    spec: withAdditions(cluster, {
      ...server,
      automountServiceAccountToken: false,
      volumes: [...volumes, { name: INSPECTED, persistentVolumeClaim: { claimName } }],
    }),
  };
  const annotations = { [CLAIM_ANNOTATION]: claimName, [TEMPLATE_HASH_ANNOTATION]: hashOf(template) };
  return inherit(cluster, {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: ownedMetadata(metadata, name, { labels, annotations }),
    spec: {
      replicas: 1,
      serviceName: peersServiceName(metadata.name),
      selector: { matchLabels: labels },
      template: inherit(cluster, template),
    },
  });
}
