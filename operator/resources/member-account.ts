/**
 * The service account of members and its rights: label the pods of their own cluster, and list
 * pods. The operator can only grant rights that it has, so its chart must include these. The
 * account's name has a suffix, so that a cluster called `default` does not take over the
 * namespace's default account.
 */
import type { V1PolicyRule, V1Role, V1RoleBinding, V1ServiceAccount } from '@kubernetes/client-node';
import { isStandby } from '../api/graveyar-cluster.ts';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { ownedMetadata } from './built-object.ts';
import type { Built, Plain } from './built-object.ts';
import { accountName, memberNames, podName, standbyName } from './names.ts';

/** Builds the members' ServiceAccount. Only pods that request its token get it mounted. */
export function memberServiceAccount(cluster: GraveyarCluster): Built<V1ServiceAccount> {
  return {
    apiVersion: 'v1',
    kind: 'ServiceAccount',
    metadata: ownedMetadata(cluster.metadata, accountName(cluster.metadata.name), cluster.spec.serviceAccount),
    automountServiceAccountToken: false,
  };
}

/**
 * Patching is limited to the names of the members' pods: the right to patch any pod of the
 * namespace would allow running any image under another account. Listing cannot be limited by
 * label.
 */
export function memberRole(cluster: GraveyarCluster): Built<V1Role> {
  const { name } = cluster.metadata;
  const pods = [...memberNames(name), ...(isStandby(cluster) ? [standbyName(name)] : [])].map(podName);
  const rules: Plain<V1PolicyRule>[] = [
    { apiGroups: [''], resources: ['pods'], verbs: ['list'] },
    { apiGroups: [''], resources: ['pods'], resourceNames: pods, verbs: ['get', 'patch'] },
  ];
  return {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'Role',
    metadata: ownedMetadata(cluster.metadata, accountName(name)),
    rules,
  };
}

/** Binds the role to the account. */
export function memberRoleBinding(cluster: GraveyarCluster): Built<V1RoleBinding> {
  const { name, namespace } = cluster.metadata;
  return {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'RoleBinding',
    metadata: ownedMetadata(cluster.metadata, accountName(name)),
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: accountName(name) },
    subjects: [{ kind: 'ServiceAccount', name: accountName(name), namespace }],
  };
}
