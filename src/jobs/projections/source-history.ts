/**
 * KurrentDB keeps a position for each source of a projection, so an update that adds a source makes
 * it read that source from its beginning. Here a projection has one position. Its checkpoint gets a
 * backlog instead, and its definition says what the earlier sources have covered. Pure.
 *
 * Invariant: the backlog lies below the checkpoint's `end`, which never goes back.
 */
import { isDeepStrictEqual } from 'node:util';
import { MiB } from '../../lib/sizes.ts';
import { completeEnd } from './records.ts';
import type { Backlog, Checkpoint, Covered, Definition } from './records.ts';
import { KurrentSelection } from './sandbox/kurrent/selection.ts';
import type { ScriptDefinition, ScriptInput } from './sandbox/script.ts';

type Source = ScriptDefinition['source'];

/** The oldest ranges are forgotten beyond this size. Their sources then count as new ones. */
const COVERED_CHARACTERS = 1 * MiB;

/** Returns what an update from one source to another changes in the definition and checkpoint. */
export function changeOfSource(
  { covered }: Definition,
  checkpoint: Checkpoint,
  [old, source]: readonly [Source, Source],
  emitFrom = 0,
): [Partial<Definition>, Partial<Checkpoint>] {
  const { end, emptyAt, backlog } = checkpoint;
  if (end === 0 || isDeepStrictEqual(old, source)) return [{}, {}];
  const complete = completeEnd(checkpoint);
  const ranges = (covered?.emptyAt === emptyAt ? covered.ranges : [])
    .map((range) => (range.end <= complete ? { ...range, source: without(range.source, old) } : range))
    .filter((range) => !isEmpty(range.source));
  ranges.push({ source: old, from: 0, end: complete });
  // A leader of release 0.4.0 has gone on without the backlog.
  if (backlog !== null && backlog.until < end) ranges.push({ source: old, from: backlog.until, end });
  while (ranges.length > 2 && JSON.stringify(ranges).length > COVERED_CHARACTERS) ranges.shift();
  // KurrentDB cannot change from or to `fromAll()`. Here such a projection goes on where it is.
  const hasAdded = source !== null && !isEmpty(without(source, old));
  return [{ covered: { emptyAt, ranges } }, hasAdded ? { backlog: { from: 0, until: end, emitFrom, emptyAt } } : {}];
}

/** Returns a test of whether an input of the present source still waits in the backlog. */
export function inBacklog(
  { from, until }: Backlog,
  covered: Covered | undefined,
  script: ScriptDefinition,
): (input: ScriptInput) => boolean {
  const ranges = (covered?.ranges ?? []).map((range) => ({
    ...range,
    selection: new KurrentSelection({ ...script, source: range.source, types: null, includesLinks: true }),
  }));
  return (input) => {
    const { position } = input;
    if (position < from || position >= until) return false;
    const event = { ...input, isDeletion: false };
    return !ranges.some((range) => range.from <= position && position < range.end && range.selection.has(event));
  };
}

/** Returns the streams and filters that the other source lacks. Null stands for all events. */
function without(source: Source, other: Source): Source {
  if (other === null) return { streams: [], filters: [] };
  if (source === null) return null;
  const streams = new Set(other.streams);
  const filters = new Set(other.filters.map((filter) => JSON.stringify(filter)));
  return {
    streams: source.streams.filter((streamId) => !streams.has(streamId)),
    filters: source.filters.filter((filter) => !filters.has(JSON.stringify(filter))),
  };
}

function isEmpty(source: Source): boolean {
  return source !== null && source.streams.length + source.filters.length === 0;
}
