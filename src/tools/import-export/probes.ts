/**
 * Asks the store what an import would meet there, without writing.
 *
 * A search by id needs the right to read. But the server checks rights and tombstones, and
 * recognises a repeated append, before it checks the expected version. So an append that expects an
 * impossible version finds all this, and never stores anything.
 */
import { BACKDATES } from '../../client/graveyar-client.ts';
import { GraveyarError, PermissionDeniedError, WrongExpectedVersionError } from '../../client/index.ts';
import type { GraveyarClient } from '../../client/index.ts';
import { limits } from '../../domain/limits.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { forEachConcurrently, mapConcurrently } from '../../lib/flow/for-each-concurrently.ts';
import { isTemporary } from './ordered-writer.ts';
import { readNewest } from './read-streams.ts';

interface Sought {
  readonly stream: string;
  readonly event: { readonly id: string };
}

/** Callers ask for this many ids at a time, which fit into one append. */
export const IDS_PER_PROBE = 1000;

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

/** Rejects if the server is older than 0.8.0, because it would silently drop the flag `erased`. */
export async function checkRelease(client: GraveyarClient): Promise<void> {
  try {
    if ((await client[BACKDATES]()) !== undefined) return;
  } catch (error) {
    // The import itself says which right is missing.
    if (error instanceof PermissionDeniedError) return;
    if (!(error instanceof GraveyarError) || error.code !== 'UNIMPLEMENTED') throw error;
  }
  throw new CommandFailure('an import needs a server of 0.8.0 or later; upgrade all members first', EXIT.conflict);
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

/** Probes for each event, in order. */
export async function probeEach(client: GraveyarClient, events: readonly Sought[]): Promise<readonly ProbeResult[]> {
  const streams = [...Map.groupBy(events, ({ stream }) => stream)];
  const groups: (typeof streams)[] = [];
  while (streams.length > 0) groups.push(streams.splice(0, limits.streamsPerTransaction));
  const found = new Map<Sought, ProbeResult>();
  await forEachConcurrently(groups, (group) => probeTogether(client, group, found));
  return mapConcurrently(events, async (one) => found.get(one) ?? probe(client, one.stream, [one.event.id]));
}

/** One transaction adds answers for all events to `found`, if all are new or all exist. */
async function probeTogether(
  client: GraveyarClient,
  streams: readonly (readonly [string, readonly Sought[]])[],
  found: Map<Sought, ProbeResult>,
): Promise<void> {
  const parts = streams.map(([streamId, own]) => ({
    streamId,
    events: own.map(({ event }) => ({ id: event.id, type: 'probe' })),
    expectedVersion: Number.MAX_SAFE_INTEGER,
  }));
  try {
    for (const [at, { firstRevision }] of (await client.transaction(parts)).entries()) {
      streams[at]?.[1].forEach((one, n) => found.set(one, { exists: true, revision: firstRevision + n }));
    }
  } catch (error) {
    if (isTemporary(error)) throw error;
    if (!(error instanceof WrongExpectedVersionError)) return;
    for (const one of streams.flatMap(([, own]) => own)) found.set(one, { exists: false });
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
