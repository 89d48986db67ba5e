/**
 * What a prune leaves for the next one. Layout: src/backup/FORMAT.md.
 *
 * Invariant: a summary only saves work. Nobody else keeps it up to date, so it counts only as far
 * as the names of the files show that no pruned record has come back.
 */
import type { Archive } from '../archive.ts';
import type { Link } from '../chain.ts';
import type { Pruning } from './apply-rules.ts';
import { isStanding, UNEXAMINED } from './removal-rules.ts';
import type { Rule } from './removal-rules.ts';

/** The rule of a stream with stubs in more files is kept, so that they are not read again. */
const STUB_FILES_MAX = 2;

type Outline = readonly [to: number, rawBytes: number, gapTo: number, lastTime: number];

/** The content of a summary. */
export interface PruneSummary {
  readonly position: number;
  /** Releases up to 0.8.0 set this if their prune has kept stubs that a later one must free. */
  readonly hasOlderMembers?: boolean;
  /** The links from position 0 on, as the prune has left them. */
  readonly links: readonly Outline[];
  readonly rules: readonly Rule[];
}

/** Returns the summary of a prune that has applied these rules. */
export function summaryOf({ archive, position, known }: Pruning, rules: readonly Rule[]): PruneSummary {
  const { links } = archive;
  const foreign = links.findIndex(({ from, file }) => from < position && !known.has(file.name));
  return {
    position,
    links: (foreign < 0 ? links : links.slice(0, foreign)).map(outlineOf),
    rules: rules.filter((rule) => isStanding(rule) || rule.stubFiles > STUB_FILES_MAX),
  };
}

/** Returns the position at which a prune goes on, and the rules as of that position. */
export function resumeFrom(
  { archive }: Pruning,
  summary: PruneSummary | null,
): { readonly start: number; readonly rules: readonly Rule[] } {
  if (summary === null || summary.hasOlderMembers === true) return { start: 0, rules: [] };
  const start = Math.min(summary.position, stillPrunedBelow(archive, summary.links));
  const rewound = (rule: Rule): Rule =>
    (rule.head?.lastPosition ?? 0) < start
      ? rule
      : { ...rule, head: null, from: Math.min(rule.from ?? start, start), oldest: UNEXAMINED };
  return { start, rules: summary.rules.filter(({ setAt }) => setAt < start).map(rewound) };
}

/**
 * Merging, erasing and pruning add no bytes and shorten no gap. A repair may do so, and so may a
 * writer with an outdated listing. The links are compared between the bounds that both lists share.
 */
function stillPrunedBelow(archive: Archive, earlier: readonly Outline[]): number {
  const current = archive.links.map(outlineOf);
  const before = joinedAtBoundsOf(current, earlier);
  let below = 0;
  for (const [i, [to, bytes, gapTo, time]] of joinedAtBoundsOf(earlier, current).entries()) {
    const [, oldBytes = 0, oldGapTo = 0, oldTime = 0] = before[i] ?? [];
    // Another time shows another history, except that a removed range has the time of its start.
    const isSameTime = bytes < oldBytes ? time <= oldTime : time === oldTime;
    if (bytes > oldBytes || gapTo < oldGapTo || !isSameTime) break;
    below = to;
  }
  return below;
}

function joinedAtBoundsOf(others: readonly Outline[], outlines: readonly Outline[]): readonly Outline[] {
  const bounds = new Set(others.map(([to]) => to));
  const joined: Outline[] = [];
  let open: Outline | null = null;
  for (const [to, bytes, gapTo, time] of outlines) {
    const [, openBytes, openGapTo]: Outline = open ?? [0, 0, 0, 0];
    const sum: Outline = [to, openBytes + bytes, Math.max(openGapTo, gapTo), time];
    if (bounds.has(to)) joined.push(sum);
    open = bounds.has(to) ? null : sum;
  }
  return joined;
}

function outlineOf({ to, file }: Link): Outline {
  return [to, file.rawBytes, file.gapTo, file.lastTime];
}
