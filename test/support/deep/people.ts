/**
 * People whose events have markers, and a deep store that has them. Each place of each event has a
 * marker of its own, whose text names that place.
 *
 * A compaction for one place can clean another place by chance, and so hide a fault. Therefore not
 * every person has an indexed field or a state, and the old events lie far from the new ones.
 */
import type { GraveyarClient, NewEvent } from '../../../src/client/index.ts';
import { INLINE_PAGE_BYTES } from '../../../src/storage/record/page.ts';
import { BLOB_BYTES_MIN } from '../../../src/storage/rocks/rocks-key-value.ts';
import { appendFiller, buildDeepStore } from './deep-store.ts';

/** A record of each size is stored in another way. */
const PADDING_BYTES = { small: 0, large: 2 * INLINE_PAGE_BYTES, blob: BLOB_BYTES_MIN };
/** RocksDB compacts the old and the new events apart, because it can skip 8 MiB between them. */
const FILLER_MEBIBYTES = 8;

export const PROJECTION = 'notes';
const SCRIPT = `fromCategory('projected').foreachStream().when({
  $init: () => ({ notes: [] }),
  noted(state, event) { state.notes.push(event.data.note?.replace('data', 'state')) },
}).outputState()`;

/**
 * The revisions of a person. The old event is in the first table and in a stored run of the index,
 * and the recent event in the last table. A test appends the fresh event, which is in the logs.
 */
export const REVISIONS = { old: 0, recent: 1, fresh: 2 } as const;

export interface Traits {
  /** The size of the old event. Default: small. */
  readonly size?: keyof typeof PADDING_BYTES;
  readonly isIndexed?: boolean;
  readonly isProjected?: boolean;
}

export type Place = 'data' | 'metadata' | 'tag' | 'field' | 'state';

export class Person {
  readonly streamId: string;
  readonly traits: Traits;
  readonly #name: string;

  constructor(name: string, traits: Traits = {}) {
    // The full stop keeps the id from being a prefix of another id.
    this.streamId = `${traits.isProjected === true ? 'projected' : 'person'}-${name}.`;
    this.traits = traits;
    this.#name = name;
  }

  marker(place: Place, revision: number): string {
    return `~${place}:${this.#name}:${revision}~`;
  }

  /** Returns the markers in the events themselves. */
  markers(revisions: readonly number[]): string[] {
    const places: Place[] = ['data', 'metadata', 'tag'];
    if (this.traits.isIndexed === true) places.push('field');
    return revisions.flatMap((revision) => places.map((place) => this.marker(place, revision)));
  }

  /** Returns the markers that the projection derives from the events. */
  stateMarkers(revisions: readonly number[]): string[] {
    return this.traits.isProjected === true ? revisions.map((revision) => this.marker('state', revision)) : [];
  }

  /** Appends the next event, and waits until the projection has handled it. */
  async append(client: GraveyarClient, revision: number): Promise<void> {
    const { lastPosition: atLeast } = await client.append(this.streamId, [this.#event(revision)]);
    if (this.traits.isProjected !== true) return;
    await client.serverProjections.state(PROJECTION, { partition: this.streamId, atLeast });
  }

  #event(revision: number): NewEvent {
    const { size = 'small', isIndexed = false } = this.traits;
    const field = isIndexed ? { customer: this.marker('field', revision) } : {};
    const padding = ' '.repeat(revision === REVISIONS.old ? PADDING_BYTES[size] : 0);
    return {
      type: 'noted',
      data: { note: this.marker('data', revision), ...field, padding },
      metadata: { note: this.marker('metadata', revision) },
      tags: [this.marker('tag', revision)],
    };
  }
}

/** Builds a deep store with the old and the recent event of each person. */
export function buildStoreOf(dataDirectory: string, people: readonly Person[]): Promise<void> {
  return buildDeepStore(dataDirectory, {
    before: async (client) => {
      // Among the many hashes of this index, one could equal that of a marker.
      await client.indexes.switch('event-id', false);
      if (people.some(({ traits }) => traits.isProjected)) await client.serverProjections.create(PROJECTION, SCRIPT);
      await Promise.all(people.map((person) => person.append(client, REVISIONS.old)));
      await appendFiller(client, FILLER_MEBIBYTES);
    },
    after: (client) => Promise.all(people.map((person) => person.append(client, REVISIONS.recent))),
  });
}
