/**
 * Fields of others that Kubernetes does not accept together with the operator's. They are the only
 * ones that the operator removes: otherwise it could never restore its own.
 */
import type { KubernetesObject } from '../kubernetes/object.ts';

interface Spec {
  readonly type?: string;
  readonly ports?: readonly { readonly name?: string; readonly port?: number }[];
  readonly loadBalancerSourceRanges?: unknown;
  readonly minAvailable?: unknown;
  readonly maxUnavailable?: unknown;
  readonly updateStrategy?: { readonly rollingUpdate?: unknown };
}

/**
 * Returns a merge patch for the spec that sets our fields and removes the others. The patch is
 * empty if no fields conflict.
 */
export function withoutExclusive(existing: KubernetesObject, wanted: KubernetesObject): object {
  const theirs = (existing.spec ?? {}) as Spec;
  const ours = (wanted.spec ?? {}) as Spec;
  const { type, ports = [], minAvailable = null, maxUnavailable = null, updateStrategy } = ours;
  const patches = [
    type !== 'LoadBalancer' &&
      theirs.loadBalancerSourceRanges !== undefined && { type, loadBalancerSourceRanges: null },
    theirs.ports?.some(({ name, port }) => ports.some((own) => own.name === name && own.port !== port)) === true && {
      ports: [...ports, ...theirs.ports.filter((other) => ports.every(({ name }) => name !== other.name))],
    },
    (minAvailable === null ? theirs.minAvailable : theirs.maxUnavailable) !== undefined && {
      minAvailable,
      maxUnavailable,
    },
    theirs.updateStrategy?.rollingUpdate !== undefined && {
      updateStrategy: { ...updateStrategy, rollingUpdate: null },
    },
  ];
  return Object.fromEntries(patches.flatMap((patch) => (patch === false ? [] : Object.entries(patch))));
}
