/**
 * Applies removal rules to the files of an archive. For each stream, it reads the files from the
 * first item that can change to the first record that stays. Stream indexes tell which they are.
 *
 * Invariant: a file that loses records names the moments that it can no longer serve. So an
 * interrupted prune offers no wrong moment, and every later moment stays restorable.
 */
import { idsKeptFrom } from '../../domain/removal/kept-ids.ts';
import { defined } from '../../lib/assert.ts';
import { RemovedRange, stubOf } from '../../storage/record/removed-records.ts';
import type { PageItem, StreamItem } from '../../storage/record/removed-records.ts';
import { isExpired, remainsOf } from '../../storage/reclaim/remains.ts';
import type { Remains } from '../../storage/reclaim/remains.ts';
import type { Archive } from '../archive.ts';
import { MissingFile } from '../backup-error.ts';
import { itemsWithin, linkAt } from '../chain.ts';
import type { Link } from '../chain.ts';
import { gapAt } from '../format/gaps.ts';
import type { RecordFile } from '../format/names.ts';
import { extentOf, headAt, RemovalRules, removes } from './removal-rules.ts';
import type { Rule } from './removal-rules.ts';
import { provenanceOf, removeCovered } from './replace-files.ts';

/** One prune of an archive. */
export interface Pruning {
  readonly archive: Archive;
  /** The restorable position as of which events are removed. */
  readonly position: number;
  /** The names of the files that the prune began with, and of those that it has made from them. */
  readonly known: Set<string>;
  rewritten: number;
}

/** A link with all items of its file, or with none if the file was not worth reading. */
type ReadLink = Link & { readonly items: readonly PageItem[] };

/** Reads the file with a position, if it is needed or may have a stream of the rules. */
export function readLink(
  archive: Archive,
  position: number,
  rules: RemovalRules,
  isNeeded: (file: RecordFile) => boolean = () => false,
): Promise<ReadLink> {
  return archive.retrying(async () => {
    const link = archive.links[linkAt(archive.links, position)];
    if (link === undefined || link.from > position)
      throw new MissingFile(`${archive.target.url} lacks the file with position ${position}`);
    const isRead = isNeeded(link.file) || (rules.size > 0 && rules.hasAnyOf(await archive.io.streams(link.file)));
    return { ...link, items: isRead ? await archive.io.items(link.file) : [] };
  });
}

/** Applies and advances the rules, which have learnt the items below `end` and the time `now`. */
export async function applyRules(pruning: Pruning, rules: readonly Rule[], end: number, now: number): Promise<void> {
  const { archive } = pruning;
  const isDue = (rule: Rule): boolean => rule.oldest !== null && removes(rule, rule.oldest, now);
  await findHeads(archive, rules.filter(isDue), end);
  const due = new Map(rules.filter(isDue).map((rule) => [rule.streamId, rule]));
  const expired = await newestExpired(archive, [...due.values()], end, now);
  const remains = (item: StreamItem, rule: Rule, retention = rule.retention): Remains => {
    const { streamId } = item;
    const head = defined(rule.head, 'the head of a stream that is due');
    const forgottenBelow = retention.state === 'tombstoned' ? Infinity : retention.forgottenBelow;
    return remainsOf(item, { head, retention, forgottenBelow, expiredRevision: expired.get(streamId) }, now);
  };
  const leftOf = (item: PageItem): PageItem => {
    const rule = item instanceof RemovedRange ? undefined : due.get(item.streamId);
    if (item instanceof RemovedRange || rule === undefined) return item;
    const left = remains(item, rule);
    if (left === 'nothing') return RemovedRange.of(item.firstPosition, item.count, item.createdAt);
    return left === 'everything' ? item : stubOf(item, left === 'ids');
  };
  const starts = startsOf([...due.values()]);
  for (const rule of due.values()) settle(rule);
  for await (const { link, met } of walk(archive, starts, end, now)) {
    const withStubs = new Set<Rule>();
    for (const [item, rule] of met) {
      const left = remains(item, rule);
      const leftInTheEnd = remains(item, rule, { ...rule.retention, removedBelow: Infinity });
      if (!removes(rule, item, now)) rule.oldest = extentOf(item);
      if (rule.oldest !== null || left !== leftInTheEnd) rule.from ??= item.firstPosition;
      if (left === 'ids') withStubs.add(rule);
    }
    for (const rule of withStubs) rule.stubFiles += 1;
    await rewrite(pruning, link, leftOf);
  }
}

function settle(rule: Rule): void {
  rule.from = null;
  rule.oldest = null;
}

/** Searches backwards for the unknown heads. A head also tells where its stream begins. */
async function findHeads(archive: Archive, rules: readonly Rule[], end: number): Promise<void> {
  const sought = new RemovalRules(rules.filter(({ head }) => head === null));
  for (let to = end; to > 0 && sought.size > 0;) {
    const { items, from } = await readLink(archive, to - 1, sought);
    for (const [item, rule] of withRules(itemsWithin(items, from, to).reverse(), sought)) {
      rule.head = headAt(item);
      sought.delete(rule);
    }
    to = from;
  }
  for (const rule of sought.all) settle(rule);
}

/** Returns `StreamState.expiredRevision` of the streams that forget records for their age. */
async function newestExpired(
  archive: Archive,
  rules: readonly Rule[],
  end: number,
  now: number,
): Promise<ReadonlyMap<string, number>> {
  const expired = new Map<string, number>();
  const forgetting = rules.filter(({ streamId, retention }) => idsKeptFrom(streamId, retention, 0, now).createdAt > 0);
  for await (const { met } of walk(archive, startsOf(forgetting), end, now)) {
    for (const [item, rule] of met)
      if (isExpired(item, rule.retention, now)) expired.set(item.streamId, item.firstRevision);
  }
  return expired;
}

/** Returns where the walk of each stream begins, with the lowest position last. */
function startsOf(rules: readonly Rule[]): { readonly rule: Rule; readonly at: number }[] {
  const starts = rules.map((rule) => ({ rule, at: Math.max(rule.from ?? 0, rule.head?.streamNumber ?? 0) }));
  return starts.sort((a, b) => b.at - a.at);
}

/** Yields, file by file, the removed items of each stream and the first record that stays. */
async function* walk(
  archive: Archive,
  starts: ReturnType<typeof startsOf>,
  end: number,
  now: number,
): AsyncGenerator<{ readonly link: ReadLink; readonly met: readonly [StreamItem, Rule][] }> {
  const open = new RemovalRules();
  const nextStart = (): number => starts.at(-1)?.at ?? Infinity;
  for (let at = nextStart(); at < end;) {
    const link = await readLink(archive, at, open, ({ to }) => {
      // Streams that begin in this file must be open before its index is matched.
      while (nextStart() < to) open.set(defined(starts.pop(), 'the next start').rule);
      return false;
    });
    const met: [StreamItem, Rule][] = [];
    for (const [item, rule] of withRules(itemsWithin(link.items, at, Math.min(link.to, end)), open)) {
      met.push([item, rule]);
      if (!removes(rule, item, now) || headAt(item).lastRevision === rule.head?.lastRevision) open.delete(rule);
    }
    yield { link, met };
    at = open.size > 0 ? link.to : nextStart();
  }
}

function* withRules(items: readonly PageItem[], rules: RemovalRules): Generator<[StreamItem, Rule]> {
  for (const item of items) {
    if (item instanceof RemovedRange) continue;
    const rule = rules.get(item.streamId);
    if (rule !== undefined) yield [item, rule];
  }
}

/** Replaces the file of the link, unless all its items stay as they are. */
async function rewrite(pruning: Pruning, link: ReadLink, leftOf: (item: PageItem) => PageItem): Promise<void> {
  const { archive, position, known } = pruning;
  const { file, items } = link;
  const older = itemsWithin(items, 0, position);
  const left = older.map(leftOf);
  if (left.every((item, i) => item === older[i])) return;
  const provenance = provenanceOf(archive, [file]);
  // The newer items get a file of their own, because they may have a later gap.
  const newer = file.to > position ? [await archive.write(itemsWithin(items, position, file.to), provenance)] : [];
  const consistentFrom = gapAt(file, position)?.to ?? position;
  const written = [...newer, await archive.write(joinRanges(left), { ...provenance, consistentFrom, gaps: [] })];
  // A part that another file has covered so far may have records that earlier prunes did not see.
  const isWhole = link.from === file.from && link.to === file.to;
  if (isWhole && known.has(file.name)) for (const { name } of written) known.add(name);
  pruning.rewritten += 1;
  await archive.retrying(() => removeCovered(archive, written));
}

function joinRanges(items: readonly PageItem[]): readonly PageItem[] {
  const joined: PageItem[] = [];
  for (const item of items) {
    const last = joined.at(-1);
    if (last instanceof RemovedRange && item instanceof RemovedRange) {
      joined[joined.length - 1] = RemovedRange.of(last.firstPosition, last.count + item.count, last.createdAt);
    } else joined.push(item);
  }
  return joined;
}
