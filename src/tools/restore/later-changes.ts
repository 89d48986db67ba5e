/**
 * Appends to a restored store what must not be undone: erasures, and what was taken from users.
 */
import { decodeErasure, encodeErasure, ERASURE_EVENT_TYPE, ERASURES_STREAM } from '../../domain/removal/erasure.ts';
import type { RevisionRange } from '../../domain/removal/erasure.ts';
import type { ProposedEvent, RecordedEvent } from '../../domain/event.ts';
import { eventsOf } from '../../storage/record/stored-append.ts';
import { ACCESS_STREAMS, decodeChange, encodeChange, streamOf } from '../../security/access-events.ts';
import type { AccessChange } from '../../security/access-events.ts';
import { AccessDirectory } from '../../security/directory.ts';
import { ADMINISTRATOR } from '../../domain/access/role.ts';
import type { StoredAppend } from '../../storage/record/stored-append.ts';
import { appendOwn, headOf, ownEvent } from '../own-events.ts';
import type { OpenStore } from '../own-events.ts';
import { restrictionsBetween } from './restrictions.ts';
import type { Restriction } from './restrictions.ts';

/** Reads the records of system streams, in order. */
export type ReadOwn = (streamIds: readonly string[]) => AsyncIterable<readonly StoredAppend[]>;

const AUTHOR = 'backup restore';
const ERASURES_AT_ONCE = 64;

/**
 * Repeats the erasures among the `later` records, and resolves with their number. Each is cut to
 * the revisions that the store has: the others will be given to new events.
 */
export async function keepErasures(later: ReadOwn, store: OpenStore, signal: AbortSignal): Promise<number> {
  const events: ProposedEvent[] = [];
  let count = 0;
  for await (const { data, metadata } of eventsIn(later([ERASURES_STREAM]))) {
    signal.throwIfAborted();
    const erasure = decodeErasure(data);
    if (erasure === null) continue;
    const last = (await headOf(store.state, erasure.streamId))?.lastRevision ?? -1;
    const ranges = erasure.ranges.flatMap(([from, to]): RevisionRange[] =>
      from > last ? [] : [[from, Math.min(to, last)]],
    );
    if (ranges.length === 0) continue;
    count += 1;
    // The bytes are copied, because a view would keep its whole file in memory.
    events.push({
      ...ownEvent(ERASURE_EVENT_TYPE, encodeErasure({ ...erasure, ranges })),
      metadata: Buffer.from(metadata),
    });
    if (events.length === ERASURES_AT_ONCE) await appendOwn(store, ERASURES_STREAM, events.splice(0));
  }
  if (events.length > 0) await appendOwn(store, ERASURES_STREAM, events);
  return count;
}

/** Takes away what users had at `position`, but no longer at the end of `all` records. */
export async function keepRestrictions(
  all: ReadOwn,
  position: number,
  store: OpenStore,
): Promise<{
  readonly restrictions: readonly Restriction[];
  readonly administrators: readonly string[] | null;
  readonly needsAuthentication: boolean;
  readonly directory: AccessDirectory;
}> {
  const { earlier: then, now } = await directoriesIn(all, position);
  const hadUsers = then.users.length > 0;
  const found = restrictionsBetween(then, now);
  const changes: AccessChange[] = found.map(({ change }) => change);
  const { needsAuthentication } = now;
  if (needsAuthentication && !then.needsAuthentication) changes.push({ kind: 'roles-enforced', value: {} });
  for (const change of changes) {
    await appendOwn(store, streamOf(change), [encodeChange(change, AUTHOR)]);
    then.fold(change);
  }
  const administrators = then.users
    .filter(({ roles, disabled }) => disabled !== true && roles.includes(ADMINISTRATOR))
    .map(({ name }) => name);
  return {
    restrictions: found.flatMap(({ listed }) => listed),
    administrators: hadUsers ? administrators : null,
    needsAuthentication,
    directory: then,
  };
}

/** Returns the users, roles and tokens at `position`, and at the end of `all` records. */
export async function directoriesIn(
  all: ReadOwn,
  position: number,
): Promise<Record<'earlier' | 'now', AccessDirectory>> {
  const earlier = new AccessDirectory();
  const now = new AccessDirectory();
  for await (const event of eventsIn(all(ACCESS_STREAMS))) {
    const change = decodeChange(event);
    if (change === null) continue;
    now.fold(change);
    if (event.position < position) earlier.fold(change);
  }
  return { earlier, now };
}

/** Yields the events of the records. */
export async function* eventsIn(chunks: AsyncIterable<readonly StoredAppend[]>): AsyncGenerator<RecordedEvent> {
  for await (const records of chunks) {
    for (const record of records) yield* eventsOf(record);
  }
}
