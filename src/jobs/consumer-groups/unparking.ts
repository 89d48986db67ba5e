/**
 * Chooses the parked events that a replay or a discard takes out.
 */
import { NO_PLACE, sortedEvents } from './dispatch/checkpoint.ts';
import type { HashedEvents } from './dispatch/checkpoint.ts';
import { HELD } from '../../domain/removal/erased-part.ts';
import type { Replay } from './dispatch/replay.ts';
import { EventKeys } from './feed/event-keys.ts';
import type { StoredParkedEvent, Unparking, UnparkReason } from './state/parked-events.ts';
import type { ParkedList } from './state/parked-list.ts';
import type { GroupDefinition } from './state/records.ts';

/** What to do with which parked events. All conditions must hold; without any, all are meant. */
export interface UnparkRequest {
  readonly reason: UnparkReason;
  readonly ids?: ReadonlySet<number> | undefined;
  /**
   * Replaces `ids`. It runs within the change, when no further event is parked as a held one, and
   * nobody can delete the consumer group. Ids that were found earlier would leave a busy key held.
   */
  readonly findIds?: () => Promise<ReadonlySet<number>>;
  /** Only the events that were parked before this time, in microseconds since the epoch. */
  readonly before?: number | undefined;
  /** Only this many of the oldest events. */
  readonly most?: number;
  /**
   * Whether a discard replays the held events that no failed one precedes then, as a replay does.
   */
  readonly releasesHeld?: boolean | undefined;
}

/** How many events were taken out. */
export type UnparkCounts = Readonly<Record<UnparkReason, number>>;

/** The chosen events, for the stream of parked events and for the dispatcher. */
export interface Unparked extends Unparking {
  readonly places: readonly number[];
  readonly replay: HashedEvents;
  /** See `GroupCheckpoint.links`. */
  readonly links: ReadonlyMap<number, number>;
}

type Taken = Pick<StoredParkedEvent, 'id' | 'place' | 'key'> & { readonly link?: number | undefined };

/** Reads the parked events that the request can affect. It changes nothing. */
export async function chooseUnparked(
  parkedList: ParkedList,
  definition: GroupDefinition,
  hashes: Pick<Replay, 'hashOf'>,
  { reason, ids, before = Infinity, most = Infinity, releasesHeld }: UnparkRequest,
  signal: AbortSignal,
): Promise<Unparked> {
  const { ids: all } = await parkedList.index(definition, signal);
  const releases = definition.settings.parkedPolicy === 'hold' && (reason === 'replayed' || releasesHeld === true);
  const keys = new EventKeys(definition.settings);
  const chosen = { replayed: Array<number>(), discarded: Array<number>(), places: Array<number>() };
  const replay: HashedEvents = { places: [], hashes: [] };
  const links = new Map<number, number>();
  const take = ({ id, place, link, key }: Taken, why: UnparkReason): void => {
    chosen[why].push(id);
    chosen.places.push(place);
    if (why === 'discarded' || place === NO_PLACE) return;
    replay.places.push(place);
    replay.hashes.push(hashes.hashOf(key));
    if (link !== undefined) links.set(place, link);
  };
  const isNamed = (id: number): boolean => ids?.has(id) ?? true;
  const held = new HeldEvents();
  let selected = 0;
  for await (const batch of parkedList.read(definition, releases ? all : all.filter(isNamed), signal)) {
    for (const { id, place, link, key, ...parked } of batch) {
      const event = { id, place, link, key: keys.current(key) };
      const isSelected = isNamed(id) && parked.parkedAt < before && selected++ < most;
      const isHeld = releases && parked.reason === HELD;
      if (isSelected && releases) held.touch(event.key);
      // A held event that is replayed behind a failed one would only be parked again.
      if (isSelected && (!isHeld || reason === 'discarded')) take(event, reason);
      else if (releases) held.add(event, isHeld);
    }
  }
  for (const event of held.freed()) take(event, 'replayed');
  const taken = chosen.replayed.concat(chosen.discarded).sort((a, b) => a - b);
  return { ...chosen, replay: sortedEvents(replay), links, firstLeft: all.find((id, at) => id !== taken[at]) ?? null };
}

/** Finds the held events whose key a selection touches, and that no failed event precedes then. */
class HeldEvents {
  readonly #touched = new Set<string>();
  readonly #firstFailed = new Map<string, number>();
  readonly #held: Taken[] = [];

  touch(key: string): void {
    this.#touched.add(key);
  }

  add(event: Taken, isHeld: boolean): void {
    const { key, place } = event;
    if (isHeld) this.#held.push(event);
    else this.#firstFailed.set(key, Math.min(place, this.#firstFailed.get(key) ?? Infinity));
  }

  freed(): Taken[] {
    return this.#held.filter(
      ({ key, place }) => this.#touched.has(key) && place < (this.#firstFailed.get(key) ?? Infinity),
    );
  }
}
