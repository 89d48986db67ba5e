/**
 * A stepped pipeline whose store honours retentions and erasures, and whose searches wait for the
 * test.
 */
import type { Append, UnversionedAppend } from '../../../src/domain/append.ts';
import { erasureEvent, ERASURES_STREAM } from '../../../src/domain/removal/erasure.ts';
import { decodeRetention, KEEP_ALL, visibleFrom } from '../../../src/domain/removal/retention.ts';
import type { Retention } from '../../../src/domain/removal/retention.ts';
import { METADATA_EVENT_TYPE, metadataStreamOf } from '../../../src/domain/removal/stream-metadata.ts';
import { affectedBy } from '../../../src/storage/record/stored-append.ts';
import type { StoredAppend } from '../../../src/storage/record/stored-append.ts';
import { ANY, eventId, proposed, transaction } from '../events.ts';
import { settle } from '../store/controlled-store.ts';
import { AppendBench } from './stepped-pipeline.ts';

/** A deletion, an erasure of all events, or a metadata document. */
export type Change = 'delete' | 'erase' | Readonly<Record<string, number>>;

let ids = 1_000_000;

export function changeOf(streamId: string, change: Change): Append {
  const data = Buffer.from(JSON.stringify(typeof change === 'string' ? {} : change));
  const part: UnversionedAppend =
    change === 'erase'
      ? {
          streamId: ERASURES_STREAM,
          events: [erasureEvent(eventId(ids++), { requestedBy: 'test' })],
          erasure: { streamId, ranges: null, reason: 'test' },
        }
      : {
          streamId: metadataStreamOf(streamId),
          events: [proposed(ids++, { type: METADATA_EVENT_TYPE, data })],
          change: change === 'delete' ? change : 'set',
        };
  return transaction([{ ...part, expectedVersion: ANY }]);
}

export function retentionIn(log: readonly StoredAppend[], streamId: string): Retention {
  const newest = log.findLast((one) => one.streamId === metadataStreamOf(streamId));
  return newest === undefined ? KEEP_ALL : decodeRetention(newest.event(0).metadata);
}

/** The appends that are neither removed nor erased at `now`. Each must have one event. */
export function intactIn(log: readonly StoredAppend[], now: number): StoredAppend[] {
  return log.filter(({ streamId, firstRevision, createdAt }, at) => {
    const last = log.findLast((one) => one.streamId === streamId)?.firstRevision ?? 0;
    const from = visibleFrom(retentionIn(log, streamId), last, now);
    const isErased = log.slice(at).some((one) => one.streamId === ERASURES_STREAM && affectedBy(one)[0] === streamId);
    return firstRevision >= from.revision && createdAt >= from.createdAt && !isErased;
  });
}

export class RemovingBench extends AppendBench {
  /** The position at which each search has begun. */
  readonly searches: number[] = [];
  readonly #waiting: (() => void)[] = [];

  constructor() {
    super();
    const { store } = this;
    const applied = (): StoredAppend[] => store.log.slice(0, store.appliedAppends);
    Object.defineProperty(store, 'removals', { get: () => applied().filter(({ isSystem }) => isSystem).length });
    const load = store.loadForDecision.bind(store);
    store.loadForDecision = async (need) => ({
      ...(await load(need)),
      retentions: new Map([...need.streams.keys()].map((streamId) => [streamId, retentionIn(applied(), streamId)])),
    });
    const search = async (from: number): Promise<StoredAppend[]> => {
      this.searches.push(from);
      const found = intactIn(applied(), this.clock.nowMicros()).filter(({ firstPosition }) => firstPosition >= from);
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
      return found;
    };
    store.readQuery = async function* (_query, from) {
      yield await search(from);
    };
  }

  /** Lets the oldest search return what it saw when it began. */
  async search(): Promise<void> {
    this.#waiting.shift()?.();
    await settle();
  }

  /** Commits and applies all that is decided. */
  async drain(): Promise<void> {
    while (this.store.commits.length > 0) await this.commit();
    this.store.apply(this.store.log.length);
    await settle();
  }

  /** Decides, commits and applies the appends. */
  async write(...appends: readonly Append[]): Promise<void> {
    for (const append of appends) this.ask(append);
    await this.load();
    await this.drain();
  }
}
