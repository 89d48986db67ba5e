/**
 * Lets imported users read imported projections, which KurrentDB allows every user.
 *
 * Invariants: a grant names one projection; what an administrator took away does not come back.
 */
import { isDeepStrictEqual } from 'node:util';
import { limits } from '../../../../domain/limits.ts';
import { ADMINISTRATOR } from '../../../../domain/access/role.ts';
import type { StoredGrant } from '../../../../domain/access/role.ts';
import type { TakeOverContext } from '../take-over/context.ts';
import { unlessRefused } from '../take-over/refusals.ts';
import type { AccessPlan } from './access-plan.ts';

const ROLE = 'kurrentdb-projections';

/**
 * Writes the roles, and enters them in the plan. `names` are the imported projections, whose names
 * cannot contain `*`. `earlier` has the projections that existed after an earlier take-over.
 */
export async function grantProjections(
  context: TakeOverContext,
  plan: AccessPlan,
  names: readonly string[],
  earlier: ReadonlySet<string>,
): Promise<void> {
  const { roles, users } = plan.here;
  const stored = new Map(roles.filter(({ name }) => name.startsWith(ROLE)).map(({ name, grants }) => [name, grants]));
  const granted = new Set([...stored.values()].flat().map(({ streams }) => streams));
  const held = new Set(users.flatMap((user) => user.roles));
  // Release 0.5.0 gave no roles. A user from whom one was taken no longer counts as imported.
  const hasUnchangedUser = users.some((user) => user.imported === true && !user.roles.includes(ADMINISTRATOR));
  const isFirst = stored.size === 0 && !held.has(ROLE) && hasUnchangedUser && !context.isInUse;
  const due = names.filter((name) => (isFirst || !earlier.has(name)) && !granted.has(name));
  // A later projection could take the name of one that this run has deleted.
  const existing = new Set((await context.client.serverProjections.list()).map(({ name }) => name));
  const isLive = ({ streams }: StoredGrant): boolean => existing.has(streams) || !earlier.has(streams);
  for (let number = 1; ; number++) {
    const name = number === 1 ? ROLE : `${ROLE}-${number}`;
    const before = stored.get(name);
    if (before === undefined && !held.has(name) && due.length === 0) break;
    plan.roles.push(name);
    const grants = before?.filter(isLive) ?? [];
    for (const streams of due.splice(0, limits.grantsPerRole - grants.length)) {
      grants.push({ actions: ['projection-read'], streams });
    }
    // Roles are written before their users, so a role that only users know was removed.
    if (before === undefined ? held.has(name) : isDeepStrictEqual(grants, before)) continue;
    await unlessRefused(context, 'user', `The right to read projections, in the role "${name}",`, async () => {
      if (!context.dryRun) await context.client.access.setRole(name, grants);
      plan.here.fold({ kind: 'role', value: { name, grants } });
      context.findings.note('user', `Imported users may read imported projections through the role "${name}".`);
    });
  }
}
