/**
 * Opens a store that remembers that it needs authentication, where the spec asks for none. The
 * setting is a variable, because an older server ignores an unknown variable and refuses an unknown
 * flag, and a digest does not tell the release of an image.
 *
 * The hash of a template leaves the variable out. A store can need it only after a change of the
 * mode or of the image, which restarts the members anyway.
 */
import type { V1PodSpec } from '@kubernetes/client-node';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { tagOf } from './additions/inherited-metadata.ts';
import type { Plain } from './built-object.ts';

const VARIABLE = { name: 'GRAVEYAR_DISABLE_AUTHENTICATION', value: 'true' };
/** The tags of the releases that lack the setting. */
const OLDER = /^v?0\.[0-8](?!\d)/;

/** Returns the pod with the setting, if its cluster needs it. */
export function withOpenStore(cluster: GraveyarCluster, pod: Plain<V1PodSpec>): Plain<V1PodSpec> {
  if (cluster.spec.security.mode === 'Required' || OLDER.test(tagOf(cluster) ?? '')) return pod;
  return { ...pod, containers: pod.containers.map((one) => ({ ...one, env: [...(one.env ?? []), VARIABLE] })) };
}
