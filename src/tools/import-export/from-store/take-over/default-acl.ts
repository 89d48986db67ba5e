/**
 * Takes over KurrentDB's `$settings`, and the ACLs of its views: `$all`, `$ce-` and `$et-`.
 *
 * Invariant: settings that cannot be understood admit only administrators. A view whose ACL stays
 * behind shows a user only the events that the user may read in their own streams.
 */
import * as z from 'zod';
import { limits } from '../../../../domain/limits.ts';
import { ACL_MEMBERS, readDocument } from '../../../../domain/removal/metadata-document.ts';
import { metadataStreamOf, subjectOf } from '../../../../domain/removal/stream-metadata.ts';
import { validateCount } from '../../../../domain/validate/validate-text.ts';
import { decodeObject } from '../../../../lib/text/raw-members.ts';
import { readDefaultAcl } from '../../../../security/accounts/default-acl-document.ts';
import {
  changedDefaults,
  DOLLAR_STREAMS,
  EVERYBODY,
  isView,
  SETTINGS,
  USER_STREAMS,
} from '../../../../domain/access/default-acl.ts';
import type { DefaultAclChange } from '../../../../domain/access/default-acl.ts';
import { readSourceMetadata } from '../source-metadata.ts';
import type { TakeOverContext } from './context.ts';
import { unlessRefused } from './refusals.ts';
import type { AccessPlan } from '../rights/access-plan.ts';
import { Findings } from '../findings.ts';

type Names = (name: string) => readonly string[];

const KIND = 'default-acl';
const MEMBERS = Object.values(ACL_MEMBERS);
const CLOSED = { [USER_STREAMS]: Object.fromEntries(MEMBERS.map((member) => [member, []])) };
/** In the source, a list that is missing admits every user. */
const OPEN = Object.fromEntries(MEMBERS.map((member) => [member, [EVERYBODY]]));

/** Whether stream policies decide about access in the source, or may do so. */
export async function usesPolicies({ source }: TakeOverContext): Promise<boolean> {
  const choice = await source.last('$authorization-policy-settings');
  // The source's configuration can turn policies on too. It then writes its first policy itself.
  if (choice === null) return (await source.last('$policies')) !== null;
  const type = decodeObject(choice.data)?.['streamAccessPolicyType'];
  return choice.type !== '$authorization-policy-changed' || type !== 'acl';
}

/** `names` translates the names in ACLs. `hasUsers` is false if the source shows no users. */
export async function takeOverDefaultAcl(
  context: TakeOverContext,
  plan: AccessPlan,
  names: Names,
  hasUsers: boolean,
): Promise<void> {
  if (!hasUsers) {
    context.findings.note(KIND, "The source has no users in KurrentDB's format, so no default ACL is taken over.");
    return;
  }
  const existing = new Set((await context.client.access.defaultAcl()).map(({ streams }) => streams));
  const isKept = context.isInUse && existing.size > 0;
  // The views come first, because the settings open every view that has no ACL.
  for (const stream of context.streams('$$$')) {
    const view = subjectOf(stream) ?? '';
    if (!isView(view)) continue;
    await unlessRefused(context, KIND, `The ACL of "${view}"`, async () => {
      const readers = await readView(context, view, names);
      if (readers === undefined) return;
      plan.readers.set(view, readers);
      if (!isKept) await storeView(context, plan, view, existing);
    });
  }
  if (!isKept) await store(context, plan, SETTINGS, await settingsOf(context, names));
}

/** Enters the source's settings and its ACL of `$all` in the plan. It only reads. */
export async function readSourceDefaults(context: TakeOverContext, names: Names, plan: AccessPlan): Promise<void> {
  const silent = { ...context, findings: new Findings(() => undefined) };
  plan.settings = changedDefaults(plan.settings, changeOf(SETTINGS, await settingsOf(silent, names)));
  plan.readers.set('$all', (await readView(silent, '$all', names)) ?? null);
}

/** Throws INVALID_ARGUMENT if the server would refuse the document. */
function changeOf(stream: string, document: object): DefaultAclChange {
  return readDefaultAcl(stream, Buffer.from(JSON.stringify(document)));
}

async function store(context: TakeOverContext, plan: AccessPlan, stream: string, document: object): Promise<void> {
  plan.here.fold({ kind: 'role-defaults', value: changeOf(stream, document) });
  if (!context.dryRun) await context.client.access.setDefaultAcl(stream, JSON.stringify(document));
}

async function settingsOf(context: TakeOverContext, names: Names): Promise<object> {
  let settings: object = CLOSED;
  if (await usesPolicies(context)) {
    context.findings.needsAttention(
      KIND,
      'The source uses stream policies, which are not taken over. All imported ACLs admit only administrators: grant access with graveyar roles set.',
    );
  } else {
    await unlessRefused(context, KIND, `The default ACL admits only administrators, because ${SETTINGS}`, async () => {
      settings = await readSettings(context, names);
    });
  }
  return settings;
}

async function readSettings({ source, streams, findings }: TakeOverContext, names: Names): Promise<object> {
  const event = await source.last(SETTINGS);
  if (event === null && ![...streams(SETTINGS)].includes(SETTINGS)) {
    findings.note(
      KIND,
      `The source has no ${SETTINGS}. So here too, every user may read and change all streams without an ACL.`,
    );
    return { [USER_STREAMS]: OPEN };
  }
  // Settings that were deleted or have expired may still be in force, so they count as invalid.
  const lenient = event === null ? null : readSourceMetadata({ data: event.data, contentType: 'application/json' });
  const members = lenient?.problem === null ? decodeObject(lenient.document) : null;
  const list = z.union([z.string(), z.array(z.string())]).transform((given) => [given].flat().flatMap(names));
  const acl = z.partialRecord(z.enum(MEMBERS), list).optional();
  const settings = z.object({ [USER_STREAMS]: acl, [DOLLAR_STREAMS]: acl }).parse(members);
  changeOf(SETTINGS, settings);
  return { ...settings, [USER_STREAMS]: { ...OPEN, ...settings[USER_STREAMS] } };
}

/** Returns the view's `$r`, or undefined if the view has no metadata. */
async function readView(context: TakeOverContext, view: string, names: Names): Promise<string[] | null | undefined> {
  const event = await context.source.last(metadataStreamOf(view));
  if (event === null) return undefined;
  const { document, problem, isClosed } = readSourceMetadata(event);
  if (problem !== null)
    context.findings.add({ kind: KIND, message: `The metadata of "${view}" ${problem}.`, needsPerson: isClosed });
  const { acl, maxCount, maxAgeSeconds, truncateBefore } = readDocument(document);
  if ((maxCount ?? maxAgeSeconds ?? (truncateBefore || null)) !== null) {
    context.findings.needsAttention(
      KIND,
      `The source removes old links from "${view}". In this store, that stream shows all events that exist.`,
    );
  }
  return acl?.read?.flatMap((name) => (name === EVERYBODY && view !== '$all' ? name : names(name))) ?? null;
}

/** `existing` has the entries of our default ACL, and gets the new one. */
async function storeView(
  context: TakeOverContext,
  plan: AccessPlan,
  view: string,
  existing: Set<string>,
): Promise<void> {
  const readers = plan.readers.get(view) ?? undefined;
  // The source gives this ACL to each category and type, and they have it here without an entry.
  // An entry would also open their consumer groups to every user.
  if (view !== '$all' && readers?.includes(EVERYBODY) === true) {
    plan.here.fold({ kind: 'role-defaults', value: { entries: { [view]: null }, isComplete: false } });
    if (existing.delete(view) && !context.dryRun) await context.client.access.removeDefaultAcl({ view });
    return;
  }
  const others = [...existing].filter((other) => isView(other) && other !== view);
  validateCount(others.length + 1, 0, limits.roles, 'views', () => 'the default ACL');
  await store(context, plan, view, { $acl: { $r: readers } });
  existing.add(view);
}
