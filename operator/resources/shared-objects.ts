/**
 * The objects that a cluster has once, in the order in which they are applied: pods need their
 * account and their DNS names when they start.
 *
 * Each object carries its own hash. A changed hash triggers another apply, and server-side apply
 * removes what only the operator had set.
 */
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { inherit } from './additions/inherited-metadata.ts';
import type { BuiltObject } from './built-object.ts';
import { cqlDeployment } from './cql-deployment.ts';
import { disruptionBudget } from './disruption-budget.ts';
import { memberRole, memberRoleBinding, memberServiceAccount } from './member-account.ts';
import { OBJECT_HASH_ANNOTATION } from './names.ts';
import { peersService, readService, readWriteService } from './services.ts';
import { hashOf } from './template-hash.ts';

/** All shared objects. For `opensStore`, see {@link cqlDeployment}. */
export function sharedObjects(cluster: GraveyarCluster, opensStore = true): BuiltObject[] {
  const { cql } = cluster.spec.storage;
  return [
    memberServiceAccount,
    ...(cql === undefined ? [memberRole, memberRoleBinding] : []),
    peersService,
    readService,
    readWriteService,
    disruptionBudget,
    ...(cql === undefined ? [] : [() => cqlDeployment(cluster, cql, opensStore)]),
  ].map((build) => hashed(inherit<BuiltObject>(cluster, build(cluster))));
}

function hashed(object: BuiltObject): BuiltObject {
  const annotations = { ...object.metadata.annotations, [OBJECT_HASH_ANNOTATION]: hashOf(object) };
  return { ...object, metadata: { ...object.metadata, annotations } };
}
