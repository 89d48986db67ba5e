/**
 * The init containers that create a cluster from copied volumes or from an archive
 * (`spec.bootstrap`). They are part of the pod template only until the cluster exists. Then the
 * copies can be deleted. A fork copies the data once more, so that a failed attempt can be
 * repeated.
 */
import type { V1Container, V1Volume } from '@kubernetes/client-node';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { archiveAccess } from './archive-access.ts';
import type { Plain } from './built-object.ts';
import { ALL_INTERFACES, MOUNT, ownerOf, RESTRICTED, textResources, VOLUME } from './member-container.ts';
import { DATA_VOLUME, INIT_CONTAINER, PORTS } from './names.ts';

const COPIES = '/copies';

type Task = Pick<Plain<V1Container>, 'name' | 'args' | 'env' | 'volumeMounts'>;

/** Returns whether the cluster is being created from copied volumes or from an archive. */
export function isForking({ status }: GraveyarCluster): boolean {
  return status?.forkMember !== undefined && status.clusterId === undefined;
}

/**
 * Returns the cluster for the template of this member. Only one member forks: a second one would
 * become another cluster. The template without a member, for the hash, is like that of the first.
 */
export function clusterForMember(cluster: GraveyarCluster, member: string): GraveyarCluster {
  const { forkMember, ...status } = cluster.status ?? {};
  return member === '' || member === forkMember ? cluster : { ...cluster, status };
}

/**
 * Returns the init containers of this member. They keep the cluster that the volume may have
 * already.
 */
export function forkContainers(cluster: GraveyarCluster, member: string): Plain<V1Container>[] {
  const { image, resources } = cluster.spec;
  const into = [`--into=${MOUNT.data}`, `--name=${member}`, `--owner=${ownerOf(cluster)}`];
  const { volumeMounts = [], ...task } = restore(cluster, into) ?? fork(cluster, into);
  const container = {
    ...task,
    image: image.reference,
    imagePullPolicy: image.pullPolicy,
    ...(Object.keys(resources).length === 0 ? {} : { resources: textResources(resources) }),
    securityContext: RESTRICTED,
    terminationMessagePolicy: 'FallbackToLogsOnError',
    volumeMounts: [
      { name: DATA_VOLUME, mountPath: MOUNT.data },
      { name: VOLUME.scratch, mountPath: MOUNT.scratch },
      ...volumeMounts,
    ],
  };
  return [container];
}

/**
 * Returns the volumes that only the init containers need. There are none once the cluster exists.
 */
export function forkVolumes(cluster: GraveyarCluster): readonly Plain<V1Volume>[] {
  if (!isForking(cluster)) return [];
  return archiveAccess('restore', cluster.spec.bootstrap?.fromBackup)?.volumes ?? copiedVolumes(cluster);
}

function fork(cluster: GraveyarCluster, into: readonly string[]): Task {
  const copies = copiedVolumes(cluster).map(({ name }) => ({ name, mountPath: `${COPIES}/${name}` }));
  const args = ['cluster', 'fork', ...copies.map(({ mountPath }) => mountPath), ...into];
  // The primary may have been lost while it sent a snapshot.
  if (cluster.spec.standby !== undefined) args.push('--drop-snapshot');
  return { name: INIT_CONTAINER.fork, args, volumeMounts: copies };
}

function restore({ spec }: GraveyarCluster, into: readonly string[]): Task | null {
  const source = spec.bootstrap?.fromBackup;
  const access = archiveAccess('restore', source);
  if (access === null) return null;
  const optional = { '--key-file': access.keyFile, '--to-time': source?.time, '--lineage': source?.lineage };
  const flags = Object.entries(optional).flatMap(([flag, value]) =>
    typeof value === 'string' ? `${flag}=${value}` : [],
  );
  if (source?.salvage === true) flags.push('--salvage');
  return {
    name: INIT_CONTAINER.restore,
    args: ['backup', 'restore', `--from=${access.url}`, ...flags, ...into, '--if-empty'],
    // A flag in place of this variable would change the template, and restart a running restore.
    env: [...access.env, { name: 'GRAVEYAR_RESTORE_METRICS', value: `[${ALL_INTERFACES}]:${PORTS.metrics}` }],
    volumeMounts: [...access.mounts],
  };
}

function copiedVolumes({ spec, status }: GraveyarCluster): Plain<V1Volume>[] {
  const claims = status?.forkVolume === undefined ? (spec.bootstrap?.fromVolumes ?? []) : [status.forkVolume];
  return claims.map((claimName, index) => ({ name: `copy-${index + 1}`, persistentVolumeClaim: { claimName } }));
}
