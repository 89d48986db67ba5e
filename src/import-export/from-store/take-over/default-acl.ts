/**
 * Takes over KurrentDB's `$settings`, and the ACLs of its views: `$all`, `$ce-` and `$et-`.
 *
 * Invariant: settings that cannot be understood admit only administrators. A view whose ACL stays
 * behind shows a user only the events that the user may read in their own streams.
 */
import { z } from 'zod';
import { limits } from '../../../domain/limits.ts';
import { ACL_MEMBERS, readDocument } from '../../../domain/removal/metadata-document.ts';
import { metadataStreamOf, subjectOf } from '../../../domain/removal/stream-metadata.ts';
import { validateCount } from '../../../domain/validate/validate-text.ts';
import { parseObject } from '../../../lib/text/raw-members.ts';
import { readDefaultAcl } from '../../../security/accounts/default-acl-document.ts';
import { DOLLAR_STREAMS, EVERYBODY, isView, SETTINGS, USER_STREAMS } from '../../../security/default-acl.ts';
import { readSourceMetadata } from '../source-metadata.ts';
import type { TakeOverContext } from './context.ts';
import { unlessRefused } from './refusals.ts';

type Names = (name: string) => readonly string[];

const KIND = 'default-acl';
const MEMBERS = Object.values(ACL_MEMBERS);
const CLOSED = { [USER_STREAMS]: Object.fromEntries(MEMBERS.map((member) => [member, []])) };

/** Whether stream policies decide about access in the source, or may do so. */
export async function usesPolicies({ source }: TakeOverContext): Promise<boolean> {
  const choice = await source.last('$authorization-policy-settings');
  // The source's configuration can turn policies on too. It then writes its first policy itself.
  if (choice === null) return (await source.last('$policies')) !== null;
  const type = parseObject(new TextDecoder().decode(choice.data))?.['streamAccessPolicyType'];
  return choice.type !== '$authorization-policy-changed' || type !== 'acl';
}

/** `names` translates the names in ACLs. `hasUsers` is false if the source shows no users. */
export async function takeOverDefaultAcl(context: TakeOverContext, names: Names, hasUsers: boolean): Promise<void> {
  if (!hasUsers) {
    context.findings.note(KIND, "The source has no users in KurrentDB's format, so no default ACL is taken over.");
    return;
  }
  const existing = new Set((await context.client.access.defaultAcl()).map(({ streams }) => streams));
  if (context.isInUse && existing.size > 0) return;
  // The views come first, because the settings open every view that has no ACL.
  for (const stream of context.streams('$$$')) {
    const view = subjectOf(stream) ?? '';
    if (!isView(view)) continue;
    await unlessRefused(context, KIND, `The ACL of "${view}"`, () => storeView(context, view, names, existing));
  }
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
  if (!context.dryRun) await context.client.access.setDefaultAcl(SETTINGS, JSON.stringify(settings));
}

async function readSettings({ source, streams, findings }: TakeOverContext, names: Names): Promise<object> {
  const event = await source.last(SETTINGS);
  if (event === null && ![...streams(SETTINGS)].includes(SETTINGS)) {
    findings.note(
      KIND,
      `The source has no ${SETTINGS}. So here too, every user may read and change all streams without an ACL.`,
    );
    return {};
  }
  // Settings that were deleted or have expired may still be in force, so they count as invalid.
  const lenient = event === null ? null : readSourceMetadata({ data: event.data, contentType: 'application/json' });
  const members = lenient?.problem === null ? parseObject(new TextDecoder().decode(lenient.document)) : null;
  const list = z.union([z.string(), z.array(z.string())]).transform((given) => [given].flat().flatMap(names));
  const acl = z.partialRecord(z.enum(MEMBERS), list).optional();
  const settings = z.object({ [USER_STREAMS]: acl, [DOLLAR_STREAMS]: acl }).parse(members);
  const { entries } = readDefaultAcl(SETTINGS, Buffer.from(JSON.stringify(settings)));
  if (entries[USER_STREAMS]?.read?.includes(EVERYBODY) !== true) {
    findings.note(
      KIND,
      'Unlike in the source, $all, $ce- and $et- give a user only the events of streams that the user may read. Their persistent subscriptions need the right to read all their streams, or an ACL of the view: see graveyar roles set-default-acl --view.',
    );
  }
  return settings;
}

/** `existing` has the entries of our default ACL, and gets the new one. */
async function storeView(context: TakeOverContext, view: string, names: Names, existing: Set<string>): Promise<void> {
  const event = await context.source.last(metadataStreamOf(view));
  if (event === null) return;
  const { document, problem, isClosed } = readSourceMetadata(event);
  if (problem !== null)
    context.findings.add({ kind: KIND, message: `The metadata of "${view}" ${problem}.`, needsPerson: isClosed });
  const { acl, maxCount, maxAgeSeconds, truncateBefore } = readDocument(document);
  if ((maxCount ?? maxAgeSeconds ?? (truncateBefore || null)) !== null) {
    context.findings.needsAttention(
      KIND,
      `The source removes old links from "${view}". Here that stream shows all events that exist.`,
    );
  }
  // The source gives this ACL to each category and type, and they have it here without an entry.
  // An entry would also open their consumer groups to every user.
  if (view !== '$all' && acl?.read?.includes(EVERYBODY) === true) {
    if (existing.delete(view) && !context.dryRun) await context.client.access.removeDefaultAcl({ view });
    return;
  }
  const text = JSON.stringify({ $acl: { $r: acl?.read?.flatMap(names) } });
  readDefaultAcl(view, Buffer.from(text));
  const others = [...existing].filter((other) => isView(other) && other !== view);
  validateCount(others.length + 1, 0, limits.roles, 'views', () => 'the default ACL');
  if (!context.dryRun) await context.client.access.setDefaultAcl(view, text);
  existing.add(view);
}
