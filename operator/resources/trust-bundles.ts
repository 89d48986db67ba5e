/**
 * Gives pods the old and the new authorities during a move to other certificates. They are
 * annotations of the pod, mounted as files: so the template hash tells which pods trust them, and
 * the operator needs no further Secret.
 */
import type { V1Volume, V1VolumeMount } from '@kubernetes/client-node';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import type { TrustedPart } from '../api/security.ts';
import type { Plain } from './built-object.ts';
import { bundlesOf } from './security.ts';

const VOLUME = 'authorities';
const MOUNT = '/etc/graveyar/authorities';

/** The parts of a pod template. All are empty without a move. */
export interface TrustBundles {
  readonly annotations: Record<string, string>;
  readonly volumes: Plain<V1Volume>[];
  readonly mounts: Plain<V1VolumeMount>[];
}

/** Returns what the pods of this cluster need. */
export function trustBundles(cluster: GraveyarCluster): TrustBundles {
  const bundles = Object.entries(bundlesOf(cluster));
  if (bundles.length === 0) return { annotations: {}, volumes: [], mounts: [] };
  const annotationOf = (part: string): string => `graveyar.dev/trusted-${part}`;
  const items = bundles.map(([part]) => ({
    path: `${part}.crt`,
    fieldRef: { apiVersion: 'v1', fieldPath: `metadata.annotations['${annotationOf(part)}']` },
  }));
  return {
    annotations: Object.fromEntries(bundles.map(([part, bundle]) => [annotationOf(part), bundle])),
    volumes: [{ name: VOLUME, downwardAPI: { items } }],
    mounts: [{ name: VOLUME, mountPath: MOUNT, readOnly: true }],
  };
}

/**
 * Returns the file with the authorities to trust. `secretMount` is where the Secret of this part is
 * mounted.
 */
export function authorityFile(cluster: GraveyarCluster, part: TrustedPart, secretMount: string): string {
  return bundlesOf(cluster)[part] === undefined ? `${secretMount}/ca.crt` : `${MOUNT}/${part}.crt`;
}
