/**
 * Appends the events that an offline tool adds to a store: its forks, and what a restore carries
 * over from later on.
 *
 * They get the time of the newest event. A later one would make members reclaim expired events.
 */
import { randomUUID } from 'node:crypto';
import type { StreamHead } from '../domain/append.ts';
import type { ProposedEvent } from '../domain/event.ts';
import { encodeFork, forksIn, isSameStore, LINEAGE_EVENT_TYPE, LINEAGE_STREAM } from '../domain/store-identity.ts';
import type { ForkPoint, StoreIdentity } from '../domain/store-identity.ts';
import { systemEvent } from '../domain/system-events.ts';
import { systemClock } from '../lib/clock.ts';
import type { RecordSink } from '../storage/ports/record-source.ts';
import { encodeGroup } from '../storage/record/group.ts';
import type { EventState } from '../storage/state/event-state.ts';

/**
 * This margin leaves 60 million positions to the parent. A larger margin would distort which
 * lineage is the newest.
 */
const MARGIN_MICROS = 60_000_000;

/** A store that is being written, with its state for reading. */
export interface OpenStore extends Pick<RecordSink, 'add'> {
  readonly state: EventState;
}

/** Returns an event with JSON as its data, and no metadata. */
export function ownEvent(type: string, data: Uint8Array): ProposedEvent {
  return systemEvent(randomUUID(), type, data);
}

/** Returns the end of a stream, even if it is deleted. */
export async function headOf(state: EventState, streamId: string): Promise<StreamHead | undefined> {
  return (await state.loadForDecision({ streams: new Map([[streamId, []]]) })).heads.get(streamId);
}

/** Appends at least one event to a system stream, atomically. */
export async function appendOwn(store: OpenStore, streamId: string, events: readonly ProposedEvent[]): Promise<void> {
  const head = await headOf(store.state, streamId);
  const { nextPosition: firstPosition, lastCreatedAt: createdAt } = store.state.tail();
  const place = { streamNumber: head?.streamNumber ?? firstPosition, firstRevision: (head?.lastRevision ?? -1) + 1 };
  await store.add(encodeGroup([{ streamId, ...place, firstPosition, createdAt, events }]));
}

/**
 * Records that the store leaves `parent` at `position`, after the `earlier` forks that it lacks. An
 * empty store shares nothing, and stays empty.
 */
export async function appendFork(
  store: OpenStore,
  parent: StoreIdentity,
  position: number,
  earlier: readonly ForkPoint[] = [],
): Promise<void> {
  const forks = [...earlier, { parent, position, at: await forkTime(store.state, earlier) }];
  const events = forks.map((fork) => ownEvent(LINEAGE_EVENT_TYPE, encodeFork(fork)));
  if (store.state.appliedEnd > 0) await appendOwn(store, LINEAGE_STREAM, events);
}

/**
 * KurrentDB clients see positions that continue at this time, so it must lie beyond the positions
 * of all ancestors. If this machine's clock is behind the store's, the store's time is taken, with
 * a margin. The clock's seconds then keep two forks of one store apart.
 */
async function forkTime(state: EventState, earlier: readonly ForkPoint[]): Promise<number> {
  const own = await forksIn(state.reads.readStream(LINEAGE_STREAM, 0, 'forwards'));
  const known = Math.max(state.tail().lastCreatedAt, ...[...own, ...earlier].map(({ at }) => at));
  const now = systemClock.nowMicros();
  return now >= known ? now : known + MARGIN_MICROS + (now % MARGIN_MICROS);
}

/**
 * Returns the position at which an earlier attempt has forked the state from `parent`, or null if
 * none has.
 */
export async function forkedAt(state: EventState, parent: StoreIdentity): Promise<number | null> {
  const fork = (await forksIn(state.reads.readStream(LINEAGE_STREAM, 0, 'forwards'))).at(-1);
  return fork !== undefined && isSameStore(fork.parent, parent) ? fork.position : null;
}
