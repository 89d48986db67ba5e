/**
 * Works out the metadata and the deletion that make a stream read here as it does in the source.
 * It only reads the source, so a dry run reports the same as a real run.
 *
 * Invariant: a plan removes no event that the source still shows. Removal is permanent here, so the
 * source's reads count for more than its metadata.
 */
import type { StreamMetadata } from '../../../client/index.ts';
import { limits } from '../../../domain/limits.ts';
import { ACL_LISTS, readDocument, writeDocument } from '../../../domain/removal/metadata-document.ts';
import type { StreamAcl, StreamMetadata as Document } from '../../../domain/removal/metadata-document.ts';
import { metadataStreamOf, readMetadataRules } from '../../../domain/removal/stream-metadata.ts';
import type { SourceEvent, StreamEnd } from '../source/source-store.ts';
import { portableMetadata } from '../metadata-line.ts';
import { fitName, smallestMembers } from './fit-event.ts';
import type { Findings, FindingsAbout } from './findings.ts';
import type { MoveContext } from './move.ts';
import { readSourceMetadata } from './source-metadata.ts';
import type { StreamRights } from './rights/access-plan.ts';

/** What reads of a stream return in the source, and what it needs here for the same answers. */
export interface StreamPlan extends StreamEnd {
  readonly first: SourceEvent | null;
  /** Null: the stream has no metadata. */
  readonly metadata: StreamMetadata | null;
  readonly deletes: boolean;
}

type Shown = Omit<StreamPlan, 'metadata' | 'deletes'>;

export interface PlanContext extends Pick<MoveContext, 'source' | 'clock'> {
  readonly findings: Findings;
  readonly rights: StreamRights;
  /** Returns the names here for a name in an ACL of the source. */
  readonly aclNames: (name: string) => readonly string[];
}

/** The clocks of the two stores may differ by this much. */
export const CLOCK_SLACK_MICROS = 60_000_000;
/** All five lists of an ACL fit into the metadata, even if each has this size. */
const ACL_LIST_BYTES_MAX = limits.streamMetadataBytes / 6;
/** Before version 4, EventStoreDB deleted a stream with this `$tb`. */
const OLD_DELETION = 2 ** 31 - 1;

/**
 * Reads the stream and its metadata in the source. If only the stream's last event is copied, pass
 * that event as `only`.
 */
export async function planStream(context: PlanContext, stream: string, only?: SourceEvent): Promise<StreamPlan> {
  const { source, findings, aclNames, rights, clock } = context;
  const about = findings.about('metadata', `stream "${stream}"`);
  const [{ first, ...end }, event] = await Promise.all([
    shownOf(source, stream, only),
    source.last(metadataStreamOf(stream)),
  ]);
  if (end.state === 'unreadable')
    about.needsAttention(
      'cannot be read in the source, so it gets all of its events that $all contains, and they are not verified',
    );
  if (event === null || end.state === 'tombstoned') return { ...end, first, metadata: null, deletes: false };
  const { document, problem, isClosed } = readSourceMetadata(event);
  if (problem !== null) {
    if (isClosed) about.needsAttention(`has metadata that ${problem}; only administrators have access here`);
    else about.note(`has metadata that ${problem}; it sets no limit and no ACL here`);
  }
  const written = readMetadataRules(document);
  const deletes = written.deletes || (written.truncateBefore === OLD_DELETION && end.state === 'missing');
  const given = readDocument(document);
  const kept = withoutLosses(given, { ...end, first }, clock.nowMicros(), about);
  const acl = fitAcl(given.acl, aclNames, rights.metadataReaders(stream), about);
  rights.addStream(fitName(stream), { there: given.acl?.read?.flatMap(aclNames) ?? null, here: acl?.read ?? null });
  const rules = { ...kept, truncateBefore: null, acl, custom: '' };
  const room = limits.streamMetadataBytes - writeDocument({ ...rules, truncateBefore: Number.MAX_SAFE_INTEGER }).length;
  const custom = Buffer.byteLength(given.custom) <= room ? given.custom : smallestMembers(given.custom, room);
  if (custom !== given.custom) {
    about.needsAttention(
      `loses the largest properties of its metadata, because metadata is limited to ${limits.streamMetadataBytes} bytes`,
    );
  }
  // The source has written the new events of a deleted stream, but not yet its new metadata.
  const truncateBefore = deletes ? (first?.revision ?? null) : kept.truncateBefore;
  const metadata = {
    ...portableMetadata(writeDocument({ ...rules, custom })),
    ...(truncateBefore === null ? {} : { truncateBefore }),
  };
  return { ...end, first, metadata, deletes: deletes && end.state === 'missing' };
}

async function shownOf(source: PlanContext['source'], stream: string, only?: SourceEvent): Promise<Shown> {
  if (only !== undefined) return { state: 'found', first: only, last: only, lastRevision: only.revision };
  const end = await source.endOf(stream);
  return { ...end, first: end.last === null || end.last.revision === 0 ? end.last : await source.first(stream) };
}

/** Drops or lowers each rule that would remove an event which the source shows. */
function withoutLosses(given: Document, shown: Shown, now: number, about: FindingsAbout): Document {
  const { first, last, state } = shown;
  if (state === 'unreadable') return { ...given, maxCount: null, maxAgeSeconds: null, truncateBefore: null };
  if (first === null || last === null) return given;
  const truncateBefore = given.truncateBefore === null ? null : Math.min(given.truncateBefore, first.revision);
  let { maxCount, maxAgeSeconds } = given;
  if (maxCount !== null && last.revision - first.revision >= maxCount) {
    about.needsAttention(`loses its $maxCount of ${maxCount}, because the source shows more events`);
    maxCount = null;
  }
  if (maxAgeSeconds !== null && first.createdAt + maxAgeSeconds * 1e6 + CLOCK_SLACK_MICROS < now) {
    about.needsAttention(
      `loses its $maxAge of ${maxAgeSeconds}, because the source shows older events; compare the clocks of the source and this machine`,
    );
    maxAgeSeconds = null;
  }
  return { ...given, truncateBefore, maxCount, maxAgeSeconds };
}

/** Drops the names that exceed a limit, which can only close access. */
function fitAcl(
  acl: StreamAcl | null,
  aclNames: PlanContext['aclNames'],
  metadataReaders: readonly string[] | undefined,
  about: FindingsAbout,
): StreamAcl | null {
  if (acl === null) return null;
  const fitted = { ...acl };
  for (const list of ACL_LISTS) {
    // Here a missing `$mr` would follow `$r`, but in KurrentDB it follows the settings.
    const fallback = list === 'metadataRead' && acl.read !== null ? metadataReaders : undefined;
    // An empty name matches nobody.
    const names = acl[list]?.filter((name) => name !== '').flatMap(aclNames) ?? fallback;
    if (names === undefined) continue;
    const valid = names.filter((name) => name.isWellFormed() && Buffer.byteLength(name) <= limits.aclNameBytes);
    const kept = [...new Set(valid)].slice(0, limits.aclNames);
    while (Buffer.byteLength(JSON.stringify(kept)) > ACL_LIST_BYTES_MAX) kept.pop();
    const lost = names.filter((name) => !kept.includes(name));
    const rule = `a list has at most ${limits.aclNames} names of ${limits.aclNameBytes} bytes, so use a group`;
    if (lost.length > 0) about.needsAttention(`loses ${lost.join(', ')} from the list "${list}" of its ACL; ${rule}`);
    fitted[list] = kept;
  }
  return fitted;
}
