/**
 * Finds the roles in which the Kubernetes operator records the objects that it manages. Their
 * format is in operator/declared/FORMAT.md. Pure.
 */
import { hash } from 'node:crypto';
import { parseObject } from '../lib/text/raw-members.ts';
import type { AccessDirectory } from './directory.ts';

export const OWNERSHIP_PREFIX = 'k8s-claim.';
export const PROJECTION_KIND = 'GraveyarProjection';

/** Returns the name of the role with an object's ownership record. */
export function ownershipRole({ kind, name }: { readonly kind: string; readonly name: string }): string {
  return OWNERSHIP_PREFIX + hash('sha256', `${kind} ${name}`).slice(0, 32);
}

/** Returns `namespace/name` of the resource that declares a projection, or "" if none does. */
export function declarerOf(projection: string, directory: AccessDirectory): string {
  const record = directory.role(ownershipRole({ kind: PROJECTION_KIND, name: projection }))?.grants[0]?.streams;
  const { namespace, resource, retained } = parseObject(record ?? '{}') ?? {};
  const isDeclared = typeof namespace === 'string' && typeof resource === 'string' && retained !== true;
  return isDeclared ? `${namespace}/${resource}` : '';
}
