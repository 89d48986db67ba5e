/**
 * The init container that creates a cluster from copied volumes (`spec.bootstrap.fromVolumes`). It
 * is part of the pod template only until the cluster exists. Then the rolling update removes it,
 * and the copies can be deleted. It copies the data once more, so that a failed attempt can be
 * repeated, and nobody has to know beforehand which copy is the most up-to-date.
 */
import type { V1Container, V1Volume } from '@kubernetes/client-node';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import type { Plain } from './built-object.ts';
import { MOUNT, ownerOf, RESTRICTED, textResources, VOLUME } from './member-container.ts';
import { DATA_VOLUME, FORK_CONTAINER } from './names.ts';

const COPIES = '/copies';

/** Whether the cluster is being created from copied volumes. */
export function isForking({ status }: GraveyarCluster): boolean {
  return status?.forkMember !== undefined && status.clusterId === undefined;
}

/** The init container of this member. Changes nothing if the volume has a cluster already. */
export function forkContainer(cluster: GraveyarCluster, member: string): Plain<V1Container> {
  const { image, resources } = cluster.spec;
  const copies = copiedVolumes(cluster).map(({ name }) => ({ name, mountPath: `${COPIES}/${name}` }));
  return {
    name: FORK_CONTAINER,
    image: image.reference,
    imagePullPolicy: image.pullPolicy,
    args: [
      ...['cluster', 'fork', ...copies.map(({ mountPath }) => mountPath)],
      ...[`--into=${MOUNT.data}`, `--name=${member}`, `--owner=${ownerOf(cluster)}`],
    ],
    ...(Object.keys(resources).length === 0 ? {} : { resources: textResources(resources) }),
    securityContext: RESTRICTED,
    terminationMessagePolicy: 'FallbackToLogsOnError',
    volumeMounts: [
      { name: DATA_VOLUME, mountPath: MOUNT.data },
      { name: VOLUME.scratch, mountPath: MOUNT.scratch },
      ...copies,
    ],
  };
}

/** The volumes with the copies, `copy-1` and so on; none once the cluster exists. */
export function copiedVolumes(cluster: GraveyarCluster): Plain<V1Volume>[] {
  if (!isForking(cluster)) return [];
  const claims = cluster.spec.bootstrap?.fromVolumes ?? [];
  return claims.map((claimName, index) => ({ name: `copy-${index + 1}`, persistentVolumeClaim: { claimName } }));
}
