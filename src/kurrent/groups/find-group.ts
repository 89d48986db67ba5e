/**
 * Finds the consumer group that a client means.
 */
import { isStoreError } from '../../domain/errors.ts';
import type { ConsumerGroups } from '../../groups/consumer-groups.ts';
import type { ServedCall } from '../../grpc/access/identified-call.ts';
import type { GroupAction } from '../../security/role.ts';
import { groupNotFound } from './group-failures.ts';
import { nameOf, targetOf } from './group-target.ts';
import type { GroupTarget } from './group-target.ts';

/**
 * Our name for the consumer group. Another client may have created it under a name without the
 * stream. Rejects when there is none, or when the caller lacks `action` for it.
 */
export async function findGroup(
  groups: ConsumerGroups,
  target: GroupTarget,
  action: GroupAction,
  { admitted }: ServedCall,
): Promise<string> {
  for (const name of [nameOf(target), target.group]) {
    const source = await groups.source(name).catch((error: unknown) => {
      if (isStoreError(error) && error.is('GROUP_NOT_FOUND')) return null;
      throw error;
    });
    if (source === null || targetOf(name, source).stream !== target.stream) continue;
    await admitted?.groups.check(action, name, source);
    return name;
  }
  throw groupNotFound(target);
}
