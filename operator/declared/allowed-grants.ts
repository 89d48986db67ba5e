/**
 * What `spec.access` of a cluster allows a namespace. Pure.
 */
import type { Grant } from '../../src/client/access-client.ts';
import { printGrant } from '../../src/security/grant-text.ts';
import { coversPattern, includes, matches } from '../../src/domain/access/role.ts';
import type { AccessRule } from '../api/users/grants.ts';

/** What `metadata` can give to any user through an ACL, besides itself. */
const ACL_ACTIONS = ['read', 'append', 'delete'];

/**
 * Returns the maximum grants for users of the namespace, or null if the namespace may not ask for a
 * user.
 */
export function limitOf(rules: readonly AccessRule[], namespace: string): readonly Grant[] | null {
  const own = rulesOf(rules, namespace);
  return own.length === 0 ? null : own.flatMap(({ grants }) => grants);
}

/** Returns the rules that name the namespace. */
export function rulesOf(rules: readonly AccessRule[], namespace: string): readonly AccessRule[] {
  return rules.filter(({ namespaces }) => namespaces.some((pattern) => matches(pattern, namespace)));
}

/** Returns the grant as text if none of the rules allows it, and otherwise null. */
export function missingGrant(rules: readonly AccessRule[], action: string, streams: string): string | null {
  return rules.some(({ grants }) => allows(grants, action, streams))
    ? null
    : printGrants([{ actions: [action], streams }]);
}

/**
 * Splits grants by their actions. A grant is allowed if a grant of `limit` covers all its streams,
 * and the same holds for every action that it can hand out.
 */
export function splitGrants(
  asked: readonly Grant[],
  limit: readonly Grant[],
): Readonly<Record<'allowed' | 'refused', readonly Grant[]>> {
  const part = (isAllowed: boolean): Grant[] =>
    asked.flatMap(({ actions, streams }) => {
      const some = [...new Set(actions)].filter((one) => allows(limit, one, streams) === isAllowed);
      return some.length === 0 ? [] : [{ actions: some, streams }];
    });
  return { allowed: part(true), refused: part(false) };
}

/** Formats grants as `graveyar roles set` takes them. */
export function printGrants(grants: readonly Grant[]): string {
  return grants.map((grant) => `"${printGrant(grant)}"`).join(', ') || 'nothing';
}

/** Explains why `limit` does not allow these grants. The text follows the name of the policy. */
export function explainRefusal(refused: readonly Grant[], limit: readonly Grant[]): string {
  const most = `allows at most ${printGrants(limit)}`;
  if (!refused.some(({ actions }) => actions.includes('metadata'))) return most;
  return `${most}; the action metadata can change ACLs, so read, append and delete must be allowed on the same streams too`;
}

function allows(limit: readonly Grant[], action: string, pattern: string): boolean {
  const needed = action === 'metadata' ? [action, ...ACL_ACTIONS] : [action];
  return needed.every((one) => limit.some((by) => covers(by, one, pattern)));
}

function covers({ actions, streams }: Grant, action: string, pattern: string): boolean {
  return includes(actions, action) && coversPattern(streams, pattern);
}
