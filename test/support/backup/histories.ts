/**
 * Histories for tests of archives, and what an archive holds of them.
 */
import type { DecidedAppend } from '../../../src/domain/append.ts';
import { encodeErasure, ERASURE_EVENT_TYPE, ERASURES_STREAM } from '../../../src/domain/removal/erasure.ts';
import { changeRetention, encodeRetention, KEEP_ALL } from '../../../src/domain/removal/retention.ts';
import { encodeFork, LINEAGE_EVENT_TYPE, LINEAGE_STREAM } from '../../../src/domain/store-identity.ts';
import { endOf, recordSource } from '../../../src/storage/ports/record-source.ts';
import type { RecordSource } from '../../../src/storage/ports/record-source.ts';
import { encodeGroup } from '../../../src/storage/record/group.ts';
import { recordsIn, RemovedRange } from '../../../src/storage/record/removed-records.ts';
import type { PageItem } from '../../../src/storage/record/removed-records.ts';
import { appendRecords } from '../../../src/backup/append-records.ts';
import type { Archive } from '../../../src/backup/archive.ts';
import type { ArchiveIdentity } from '../../../src/backup/format/manifest.ts';
import { openOrCreateArchive } from '../../../src/backup/open-archive.ts';
import { proposed } from '../events.ts';
import { Decider } from '../store/decided.ts';
import { memoryTarget } from './memory-target.ts';
import type { TargetFiles } from './memory-target.ts';

export const SHOP: ArchiveIdentity = { clusterId: 'shop', lineage: 'first', ancestors: [] };
export const KEY = Buffer.alloc(32, 7);
export const SECOND = 1_000_000;

/** An event of another type in a system stream would count as inherited. */
function typeIn(streamId: string): { readonly type?: string } {
  return streamId.startsWith('$graveyar-') ? { type: '$noted' } : {};
}

/** Records as a leader writes them. The nth transaction has the time n seconds. */
export class History {
  readonly items: PageItem[] = [];
  readonly #decider = new Decider();
  #time = 0;

  get end(): number {
    return this.#decider.log.length;
  }

  /** One transaction, with an event for each stream. Its data is `stream:position`. */
  append(...streamIds: readonly string[]): this {
    const data = (streamId: string, i: number): Buffer => Buffer.from(`${streamId}:${this.end + i}`);
    return this.#add(
      streamIds.map((streamId, i) => ({
        streamId,
        events: [proposed(0, { ...typeIn(streamId), data: data(streamId, i) })],
      })),
    );
  }

  /** One event with the nth id. Its data is `stream:position`. */
  appendId(streamId: string, n: number): this {
    const events = [proposed(n, { data: Buffer.from(`${streamId}:${this.end}`) })];
    return this.#add([{ streamId, events }], true);
  }

  /** Leaves only the positions of these events, as the reclaimer does after a deletion. */
  forget(...positions: readonly number[]): this {
    for (const at of positions) this.items[at] = RemovedRange.of(at, 1, this.items[at]?.createdAt ?? 0);
    return this;
  }

  /** The event by which a restore at this time has left a lineage of the shop. */
  fork(lineage: string, at: number): this {
    const data = encodeFork({ parent: { ...SHOP, lineage }, position: this.end, at });
    return this.#add([{ streamId: LINEAGE_STREAM, events: [proposed(0, { type: LINEAGE_EVENT_TYPE, data })] }]);
  }

  /** Delays all later transactions. */
  wait(micros: number): this {
    this.#time += micros;
    return this;
  }

  /** Erases the events that the stream has from a revision on. */
  erase(streamId: string, from = 0): this {
    const data = encodeErasure({ streamId, ranges: [[from, this.#lastRevision(streamId)]], reason: '' });
    return this.#add([{ streamId: ERASURES_STREAM, events: [proposed(0, { type: ERASURE_EVENT_TYPE, data })] }]);
  }

  delete(streamId: string): this {
    return this.setMetadata(streamId, '{"$tb":9223372036854775807}');
  }

  /** Disregards earlier documents of the stream. */
  setMetadata(streamId: string, document: string): this {
    const data = Buffer.from(document);
    const metadata = encodeRetention(changeRetention(KEEP_ALL, data, this.#lastRevision(streamId), this.#time));
    return this.#add([{ streamId: `$$${streamId}`, events: [proposed(0, { type: '$metadata', data, metadata })] }]);
  }

  /** The records that exist now. */
  source(): RecordSource {
    const { items } = this;
    return recordSource(async function* (from) {
      yield await Promise.resolve(items.filter((item) => endOf(item) > from));
    }, this.end);
  }

  #lastRevision(streamId: string): number {
    return this.#decider.log.findLast((event) => event.streamId === streamId)?.revision ?? 0;
  }

  #add(appends: readonly Pick<DecidedAppend, 'streamId' | 'events'>[], keepsIds = false): this {
    this.#time += SECOND;
    const decided = appends.map((one, i) => ({
      ...this.#decider.decide({ ...one, createdAt: this.#time }),
      ...(keepsIds ? { events: one.events } : {}),
      continues: i < appends.length - 1,
    }));
    this.items.push(...encodeGroup(decided).appends);
    return this;
  }
}

/** Archives the history, with a file for each transaction. */
export async function archived(
  files: TargetFiles,
  history: History,
  identity: ArchiveIdentity = SHOP,
  key: Buffer | null = null,
): Promise<Archive> {
  const archive = await openOrCreateArchive(memoryTarget(files), identity, key);
  await appendRecords(archive, history.source(), { fileBytes: 1 });
  return archive;
}

/** The data of the events that are neither removed, erased nor the store's own. */
export function dataIn(items: readonly PageItem[]): string[] {
  return recordsIn(items)
    .filter(({ isSystem }) => !isSystem)
    .flatMap((record) => Array.from({ length: record.count }, (_, i) => Buffer.from(record.event(i).data).toString()))
    .filter((data) => data !== '');
}

/** All items of a source. */
export async function itemsOf(source: RecordSource): Promise<PageItem[]> {
  return (await Array.fromAsync(source.records(0))).flat();
}

/** The items in all files that the target has now, also in those that others cover. */
export async function storedIn(archive: Archive): Promise<PageItem[]> {
  await archive.refresh();
  const files = archive.files.toSorted((a, b) => a.from - b.from);
  return (await Promise.all(files.map((file) => archive.io.items(file)))).flat();
}
