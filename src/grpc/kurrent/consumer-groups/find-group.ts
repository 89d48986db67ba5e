/**
 * Finds the consumer group that a client means.
 */
import type { GuardedGroups } from '../../../jobs/consumer-groups/guarded-groups.ts';
import { groupNotFound } from './group-failures.ts';
import { nameOf, targetOf } from '../../../wire/kurrent/group-target.ts';
import type { GroupTarget } from '../../../wire/kurrent/group-target.ts';

/**
 * Returns our name for the consumer group. Another client may have created it under a name without
 * the stream. Rejects when there is none.
 */
export async function groupName(groups: GuardedGroups, target: GroupTarget): Promise<string> {
  for (const name of [nameOf(target), target.group]) {
    if (await groups.has(name, (source) => targetOf(name, source).stream === target.stream)) return name;
  }
  throw groupNotFound(target);
}
