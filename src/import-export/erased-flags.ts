/**
 * Erases the imported events that should have arrived erased. Servers and imports before 0.8.0
 * store them as ordinary events without content. It runs last, because an erasure is an event with
 * the current time.
 */
import { PermissionDeniedError } from '../client/index.ts';
import type { GraveyarClient } from '../client/index.ts';
import { hasContent } from '../domain/event.ts';
import { limits } from '../domain/limits.ts';
import { stopIfInterrupted } from '../exit/failure.ts';
import type { StreamNotes } from './stream-notes.ts';

export type Range = [from: number, to: number];

const REASON = 'erased in the store that it was imported from';

export class ErasedFlags {
  /** By stream: the revisions to mark. */
  readonly #ranges = new Map<string, Range[]>();

  /** Takes an imported event that was erased. */
  note(stream: string, revision: number): void {
    const ranges = this.#ranges.get(stream) ?? [];
    this.#ranges.set(stream, ranges);
    extend(ranges, revision);
  }

  /** Idempotent. Names the streams whose events have lacked the flag, or may still lack it. */
  async apply(client: GraveyarClient, notes: StreamNotes, interrupted: AbortSignal): Promise<void> {
    for (const [stream, ranges] of this.#ranges) {
      stopIfInterrupted(interrupted);
      try {
        const missing = await unmarked(client, stream, ranges);
        if (missing.length > 0) notes.add('erasedLate', stream);
        while (missing.length > 0) {
          await client.eraseEvents(stream, missing.splice(0, limits.erasureRanges), { reason: REASON });
        }
      } catch (error) {
        if (!(error instanceof PermissionDeniedError)) throw error;
        notes.add('unflagged', stream);
      }
    }
  }
}

/** Leaves out what an earlier import has marked, and what has content here: no import destroys. */
async function unmarked(client: GraveyarClient, stream: string, ranges: readonly Range[]): Promise<Range[]> {
  const missing: Range[] = [];
  for (const [from, to] of ranges) {
    for await (const event of client.readStream(stream, { from, limit: to - from + 1 })) {
      if (event.revision <= to && !event.erased && !hasContent(event)) extend(missing, event.revision);
    }
  }
  return missing;
}

/** Adds a revision that lies above the ranges. */
export function extend(ranges: Range[], revision: number): void {
  const last = ranges.at(-1);
  if (last?.[1] === revision - 1) last[1] = revision;
  else ranges.push([revision, revision]);
}
