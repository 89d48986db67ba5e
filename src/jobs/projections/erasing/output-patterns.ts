/**
 * Describes the streams to which a projection has written, in a few patterns. No tag leads to a
 * stream whose output is all removed, so a reset finds such streams by these patterns. Pure.
 *
 * Invariant: the patterns may match further streams, but match every stream that was added.
 */

/** Matches the stream ids that have this beginning and this end, which may overlap. */
export type OutputPattern = readonly [prefix: string, suffix: string];

/** Every checkpoint has the patterns, so they must be few and short. */
export const PATTERNS_MAX = 8;
const CHARACTERS_MAX = 64;

/** Returns patterns that also match these streams. Beyond the limit, similar patterns merge. */
export function withStreams(patterns: readonly OutputPattern[], streamIds: Iterable<string>): readonly OutputPattern[] {
  let all = patterns;
  for (const id of streamIds) {
    if (all.some(([prefix, suffix]) => id.startsWith(prefix) && id.endsWith(suffix))) continue;
    const characters = Array.from(id);
    all = [...all, [characters.slice(0, CHARACTERS_MAX).join(''), characters.slice(-CHARACTERS_MAX).join('')]];
    if (all.length > PATTERNS_MAX) all = withClosestMerged(all);
  }
  return all;
}

function withClosestMerged(all: readonly OutputPattern[]): OutputPattern[] {
  const merges = all.flatMap((one, at) => all.slice(0, at).map((other) => merge(one, other)));
  const [prefix, suffix] = merges.reduce((best, one) => (one.join('').length > best.join('').length ? one : best));
  return [...all.filter((one) => !one[0].startsWith(prefix) || !one[1].endsWith(suffix)), [prefix, suffix]];
}

function merge(one: OutputPattern, other: OutputPattern): OutputPattern {
  const prefix = commonStart(Array.from(one[0]), Array.from(other[0]));
  const suffix = commonStart(Array.from(one[1]).reverse(), Array.from(other[1]).reverse()).reverse();
  return [prefix.join(''), suffix.join('')];
}

function commonStart(one: readonly string[], other: readonly string[]): string[] {
  const differs = one.findIndex((character, at) => character !== other[at]);
  return one.slice(0, differs < 0 ? undefined : differs);
}
