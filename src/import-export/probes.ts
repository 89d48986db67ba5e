/**
 * Asks the store what an import would meet there, without writing.
 *
 * A search by id needs the right to read, and older servers have none. But every server checks
 * rights and tombstones, and recognises a repeated append, before it checks the expected version.
 * So an append that expects an impossible version finds all this, and never stores anything.
 */
import { PermissionDeniedError, WrongExpectedVersionError } from '../client/index.ts';
import type { GraveyarClient } from '../client/index.ts';
import { limits } from '../domain/limits.ts';
import { isTemporary } from './ordered-writer.ts';
import { readNewest } from './read-streams.ts';

interface Sought {
  readonly stream: string;
  readonly event: { readonly id: string };
}

/** What the store says to an append. */
export interface ProbeResult {
  /** Whether the stream has any of the ids. */
  readonly exists: boolean;
  /** The revision of the first id, if the stream has all of them in this order. */
  readonly revision?: number;
  /** Why the stream takes no events from this user. */
  readonly refusal?: unknown;
  /** The last revision of the stream, if it has events, but none of the ids. */
  readonly lastRevision?: number | null;
}

/** Rejects only if the server gives no answer about the stream. */
export async function probe(client: GraveyarClient, stream: string, ids: readonly string[]): Promise<ProbeResult> {
  const events = ids.map((id) => ({ id, type: 'probe' }));
  try {
    const found = await client.append(stream, events, { expectedVersion: Number.MAX_SAFE_INTEGER });
    return { exists: found.duplicate, revision: found.firstRevision };
  } catch (error) {
    if (isTemporary(error)) throw error;
    if (error instanceof WrongExpectedVersionError) return { exists: false, lastRevision: error.actualRevision };
    if ((error as { code?: unknown }).code === 'EVENT_ID_CONFLICT') return { exists: true };
    return { exists: false, refusal: error };
  }
}

/** Probes for each event, in order. The answers need not have revisions. */
export async function probeEach(client: GraveyarClient, events: readonly Sought[]): Promise<readonly ProbeResult[]> {
  const answers: ProbeResult[] = [];
  while (answers.length < events.length) {
    const next = events.slice(answers.length, answers.length + limits.streamsPerTransaction);
    const common = await probeTogether(client, next);
    answers.push(
      ...(await Promise.all(next.map(async ({ stream, event }) => common ?? probe(client, stream, [event.id])))),
    );
  }
  return answers;
}

/** One transaction answers for all events if all are new, or all exist. Otherwise returns null. */
async function probeTogether(client: GraveyarClient, events: readonly Sought[]): Promise<ProbeResult | null> {
  const parts = Array.from(
    Map.groupBy(events, ({ stream }) => stream),
    ([streamId, own]) => ({
      streamId,
      events: own.map(({ event }) => ({ id: event.id, type: 'probe' })),
      expectedVersion: Number.MAX_SAFE_INTEGER,
    }),
  );
  try {
    await client.transaction(parts);
    return { exists: true };
  } catch (error) {
    if (isTemporary(error)) throw error;
    return error instanceof WrongExpectedVersionError ? { exists: false } : null;
  }
}

/** The time of the newest event that this user may see, in microseconds, or 0 if there is none. */
export async function newestTime(client: GraveyarClient): Promise<number> {
  try {
    return (await readNewest(client, { includeSystem: true }))?.createdAt ?? 0;
  } catch (error) {
    // The server still refuses an event that cannot have its time.
    if (error instanceof PermissionDeniedError) return 0;
    throw error;
  }
}
