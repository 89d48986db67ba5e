/**
 * Takes over the users of KurrentDB. Their groups become roles without grants, which ACLs name.
 *
 * Invariants: no name of the source gets the rights of one of our roles, except `$admins`; a user
 * that was created, changed or removed in this store stays as it is.
 */
import { hash } from 'node:crypto';
import * as z from 'zod';
import { isAfter } from '../../source/source-store.ts';
import type { SourceEvent } from '../../source/source-store.ts';
import { decodeObject } from '../../../../lib/text/raw-members.ts';
import { decodeChange } from '../../../../security/access-events.ts';
import { checkUserChange, NAME } from '../../../../security/accounts/accounts.ts';
import { kurrentHash, matchesKurrentHash } from '../../../../security/authentication/kurrent-hash.ts';
import { EVERYBODY } from '../../../../domain/access/default-acl.ts';
import { ADMINISTRATOR, ALL_STREAMS } from '../../../../domain/access/role.ts';
import { unlessHidden } from '../settle-streams.ts';
import type { TakeOverContext } from './context.ts';
import { takeOverDefaultAcl, usesPolicies } from './default-acl.ts';
import { unlessRefused } from './refusals.ts';
import { AccessPlan } from '../rights/access-plan.ts';
import { limits } from '../../../../domain/limits.ts';

/** KurrentDB keeps each user in a stream with this prefix. */
export const USER_PREFIX = '$user-';
/** KurrentDB's group of administrators. */
export const ADMINS = '$admins';
const OPS = '$ops';
/** The role that stands for `$ops`. */
const OPS_ROLE = 'kurrentdb-ops';
/**
 * The prefix of every name that the import changes. A name that has this prefix in the source is
 * changed too.
 */
const RENAMED = 'imported-';
/** The roles that the take-over and the commands in its report create. */
const OWN_ROLES = /^kurrentdb-(?:projections|view-)/u;
const DEFAULT_PASSWORD = 'changeit';

const USER = z.object({
  groups: z.array(z.string()).nullish(),
  disabled: z.boolean().default(false),
  salt: z.base64(),
  hash: z.base64(),
});

/** Returns what a name in one of the source's ACLs becomes here. */
export async function aclNamesOf(context: TakeOverContext): Promise<(name: string) => readonly string[]> {
  if (!context.takesOver) return (name) => [name];
  // With stream policies, the source ignores its ACLs. So the ACLs may admit users whom the
  // policies deny.
  if (await usesPolicies(context)) return () => [];
  const rename = await renaming(context);
  return (name) => [name === EVERYBODY || name === ADMINS ? name : rename(name)];
}

/** Takes over the users and the default ACL. Returns how many users the source has. */
export async function takeOverUsers(context: TakeOverContext, plan = new AccessPlan()): Promise<number> {
  const found = new Map<string, SourceEvent | null>();
  for (const stream of context.streams(USER_PREFIX)) {
    context.progress();
    found.set(stream.slice(USER_PREFIX.length), await context.source.last(stream));
  }
  const count = [...found.values()].filter((record) => record !== null).length;
  if (!context.takesOver) return count;
  if (count > 0) await storeUsers(context, plan, found);
  await takeOverDefaultAcl(context, plan, await aclNamesOf(context), count > 0);
  return count;
}

/** `found` has the record of each user of the source, or null if the user was deleted. */
async function storeUsers(
  context: TakeOverContext,
  plan: AccessPlan,
  found: ReadonlyMap<string, SourceEvent | null>,
): Promise<void> {
  const { client, findings } = context;
  const { users, authenticationOff } = await client.access.listing();
  const existing = new Map(users.map((user) => [user.name, user]));
  if (authenticationOff === true) {
    const first = existing.has('admin')
      ? ''
      : ' Before that, create the user "admin" with graveyar users set, because a store that already has users does not create an administrator.';
    findings.needsAttention(
      'authentication',
      `This store ignores users and ACLs, so every client may read and change everything. Start its servers with --authentication.${first}`,
    );
  }
  const rename = await renaming(context);
  for (const [name, record] of found) {
    const known = existing.get(name);
    const there = USER.safeParse(decodeObject(record?.data)).data;
    if (there?.disabled === false)
      plan.users.set(name, new Set([name, ...(there.groups ?? [])].map((one) => roleFor(one, rename))));
    await unlessRefused(context, 'user', `User "${name}"`, async () => {
      if (name === 'admin' || (known !== undefined && (known.imported !== true || context.isInUse))) {
        const state = record === null ? 'deleted' : there?.disabled === true ? 'disabled' : 'enabled';
        reportKeptUser(context, name, state, known?.disabled !== true);
      } else if (record === null) {
        if (known !== undefined && !context.dryRun) await client.access.removeUser(name);
      } else if (known === undefined && !isAfter(record.sourcePosition, context.tookOverAt)) {
        findings.needsAttention(
          'user',
          `User "${name}" was removed here or refused by the last take-over, and is left out.`,
        );
      } else await storeUser(context, plan, name, record.data, rename);
    });
  }
}

/** Reports a user that stays as it is here. `state` is the user's state in the source. */
function reportKeptUser(
  { findings, isInUse }: TakeOverContext,
  name: string,
  state: 'enabled' | 'disabled' | 'deleted',
  isEnabledHere: boolean,
): void {
  if (name !== 'admin' && isEnabledHere && state !== 'enabled') {
    const cause = isInUse ? 'this store is in use' : 'it was created or changed here';
    findings.needsAttention(
      'user',
      `User "${name}" is ${state} in the source, but can still sign in, because ${cause}. To end its access, use graveyar users disable.`,
    );
  } else if (state !== 'deleted') {
    const message = `User "${name}" keeps the password and the roles that it has in this store.`;
    if (name === 'admin' || isInUse) findings.note('user', message);
    else findings.needsAttention('user', message);
  }
}

async function storeUser(
  context: TakeOverContext,
  plan: AccessPlan,
  name: string,
  data: Uint8Array,
  rename: (name: string) => string,
): Promise<void> {
  const { client, findings } = context;
  const user = USER.parse(decodeObject(data));
  const groups = new Set(user.groups?.filter((group) => group !== EVERYBODY));
  // ACLs have the changed name, so a role must connect the user with that name.
  if (rename(name) !== name) groups.add(name);
  const roles = [...groups].map((group) => roleFor(group, rename));
  checkUserChange({ name, roles, password: undefined }, 0);
  // The report names a user who has no room for these roles.
  if (!groups.has(ADMINS)) roles.push(...plan.roles.slice(0, limits.rolesPerUser - roles.length));
  const hasDefault = matchesKurrentHash(DEFAULT_PASSWORD, kurrentHash(user.salt, user.hash));
  if (hasDefault && !user.disabled) {
    findings.needsAttention(
      'user',
      `User "${name}" is imported as disabled, because it has KurrentDB's default password. To use it, set a password and enable it.`,
    );
  }
  for (const group of groups) {
    if (group === ADMINS) findings.note('user', `User "${name}" is an administrator, as in the source.`);
    else if (group === OPS) {
      findings.note(
        'user',
        `User "${name}" gets the role "${OPS_ROLE}" for ${OPS}. It grants only cluster-read, and no right to manage subscriptions or projections.`,
      );
    } else if (rename(group) !== group) {
      findings.needsAttention(
        'user',
        `User "${name}" gets the role "${rename(group)}", because "${group}" is reserved or invalid here. Imported ACLs have the new name, and new ACLs must use it.`,
      );
    }
  }
  plan.here.fold({ kind: 'user', value: { name, roles, password: null } });
  if (hasDefault) plan.users.delete(name);
  if (context.dryRun) return;
  if (groups.has(OPS) && !(await client.access.roles()).some((role) => role.name === OPS_ROLE)) {
    await client.access.setRole(OPS_ROLE, [{ actions: ['cluster-read'], streams: ALL_STREAMS }]);
  }
  await client.access.importUser(name, roles, { ...user, disabled: user.disabled || hasDefault });
}

function roleFor(group: string, rename: (name: string) => string): string {
  return group === ADMINS ? ADMINISTRATOR : rename(group);
}

/** Returns the roles that users have got from a take-over, and still have. */
async function importedRoles({ client, tookOverAt }: TakeOverContext): Promise<Set<string>> {
  const { users } = await client.access.listing();
  const imported = new Set(users.flatMap((user) => (user.imported === true ? user.roles : [])));
  const changed = new Map(users.filter((user) => user.imported !== true).map(({ name, roles }) => [name, roles]));
  if (tookOverAt === null || changed.size === 0) return imported;
  // Only the history tells which roles of a changed user came from the source.
  const addFromHistory = async (): Promise<void> => {
    for await (const event of client.readStream('$users')) {
      const change = decodeChange(event);
      if (change?.kind !== 'user' || change.value.imported !== true) continue;
      const { name, roles } = change.value;
      for (const role of changed.get(name) ?? []) if (roles.includes(role)) imported.add(role);
    }
  };
  // If the history is hidden, such a group is renamed, which gives nobody more rights.
  await unlessHidden(addFromHistory(), () => null);
  return imported;
}

/** Returns the role for a name of the source. Different names get different roles. */
async function renaming(context: TakeOverContext): Promise<(name: string) => string> {
  // Somebody may have added grants to a group of an earlier run, which must keep its name.
  const imported = await importedRoles(context);
  const roles = (await context.client.access.roles()).filter(({ name, builtIn }) => builtIn || !imported.has(name));
  const reserved = new Set([OPS_ROLE, ...roles.map(({ name }) => name)]);
  const isFree = (name: string): boolean => NAME.test(name) && !reserved.has(name) && !OWN_ROLES.test(name);
  return (name) => {
    if (name === OPS) return OPS_ROLE;
    if (isFree(name) && !name.startsWith(RENAMED)) return name;
    if (NAME.test(name) && isFree(RENAMED + name)) return RENAMED + name;
    return `${RENAMED}${name.replaceAll(/[^\w.@-]/gu, '_').slice(0, 64)}-${hash('sha256', name).slice(0, 12)}`;
  };
}
