/**
 * Finds the consumer group that a client means.
 */
import { isStoreError } from '../../../domain/errors.ts';
import type { ConsumerGroups } from '../../../jobs/consumer-groups/consumer-groups.ts';
import type { ServedCall } from '../../calls/identified-call.ts';
import type { GroupAction } from '../../../security/role.ts';
import { groupNotFound } from './group-failures.ts';
import { nameOf, targetOf } from './group-target.ts';
import type { GroupTarget } from './group-target.ts';

/** Like {@link groupName}, but also rejects when the caller lacks `action` for it. */
export async function findGroup(
  groups: ConsumerGroups,
  target: GroupTarget,
  action: GroupAction,
  { admitted }: ServedCall,
): Promise<string> {
  const name = await groupName(groups, target);
  await admitted?.groups.check(action, name, await groups.source(name));
  return name;
}

/**
 * Returns our name for the consumer group. Another client may have created it under a name without
 * the stream. Rejects when there is none.
 */
export async function groupName(groups: ConsumerGroups, target: GroupTarget): Promise<string> {
  for (const name of [nameOf(target), target.group]) {
    const source = await groups.source(name).catch((error: unknown) => {
      if (isStoreError(error) && error.is('GROUP_NOT_FOUND')) return null;
      throw error;
    });
    if (source !== null && targetOf(name, source).stream === target.stream) return name;
  }
  throw groupNotFound(target);
}
