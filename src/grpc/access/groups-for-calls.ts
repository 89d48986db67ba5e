/**
 * The only way from a handler to the consumer groups.
 */
import type { ConsumerGroups } from '../../jobs/consumer-groups/consumer-groups.ts';
import { GuardedGroups } from '../../jobs/consumer-groups/guarded-groups.ts';
import { defined } from '../../lib/assert.ts';
import type { CallContext } from '../calls/call-context.ts';
import type { ServedCall } from '../calls/identified-call.ts';

/** The consumer groups with the caller's rights. */
export type GroupsOf = (call: ServedCall) => GuardedGroups;

/** Gives each call its caller's rights, or all rights if callers need not authenticate. */
export function groupsForCalls(groups: ConsumerGroups, { gate }: CallContext): GroupsOf {
  return ({ admitted }) => new GuardedGroups(groups, gate === null ? null : defined(admitted, 'an admitted call'));
}
