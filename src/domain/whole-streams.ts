/**
 * An append may alternate between its streams, in thousands of parts. Work that needs a look-up is
 * done once for each stream instead. Pure.
 */
import type { StreamAppend } from './append.ts';

/** One part for each stream, with all its events, in the order of the streams' last parts. */
export function wholeStreams(parts: readonly StreamAppend[]): readonly StreamAppend[] {
  if (parts.length < 2 || parts.some(({ change, erasure }) => (change ?? erasure) !== undefined)) return parts;
  const byStream = Map.groupBy(parts, ({ streamId }) => streamId);
  if (byStream.size === parts.length) return parts;
  return parts.flatMap((part) => {
    const own = byStream.get(part.streamId);
    return own?.at(-1) === part ? [{ ...part, events: own.flatMap(({ events }) => events) }] : [];
  });
}
