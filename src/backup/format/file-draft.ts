/**
 * Collects the items of one file of records. It keeps their bytes and facts, but not the items, so
 * that their objects die young.
 */
import { subjectOf } from '../../domain/removal/stream-metadata.ts';
import { assert, defined } from '../../lib/assert.ts';
import { fnv1a } from '../../lib/fnv.ts';
import { endOf } from '../../storage/ports/record-source.ts';
import { readU16, writeU32 } from '../../lib/big-endian.ts';
import { RECORD_LENGTH_SIZE } from '../../storage/record/group.ts';
import { RECORD_HEADER_BYTES, StoredRecord } from '../../storage/record/record.ts';
import { RemovedRange } from '../../storage/record/removed-records.ts';
import type { PageItem } from '../../storage/record/removed-records.ts';
import { erasuresIn } from '../../storage/state/erasures.ts';
import { needsFormat5, needsFormat6 } from '../../storage/state/state-meta.ts';
import type { Gap } from './gaps.ts';
import { ARCHIVE_FORMAT, FIELDS_FORMAT, IMPORTS_FORMAT } from './manifest.ts';
import type { FileFacts } from './names.ts';
import { endsTransaction } from './record-file.ts';
import type { Provenance } from './record-file.ts';

/** Where an item begins. */
type Start = Pick<PageItem, 'firstPosition' | 'createdAt'>;

const startOf = ({ firstPosition, createdAt }: PageItem): Start => ({ firstPosition, createdAt });

function formatOf(record: StoredRecord): number {
  if (needsFormat6(record)) return FIELDS_FORMAT;
  return needsFormat5(record) ? IMPORTS_FORMAT : ARCHIVE_FORMAT;
}

export class FileDraft {
  /** The format that the items need. */
  format: number = ARCHIVE_FORMAT;
  /** Whether an item belongs to a metadata stream. */
  hasMetadata = false;
  #raw: Buffer;
  #length = 0;
  /**
   * Holds one stream hash for each record, because sorting them costs less than a set. The hashes
   * are signed, so that V8 stores them as small integers.
   */
  readonly #hashes: number[] = [];
  #distinct: Uint32Array | null = null;
  #first: Start | null = null;
  #to = 0;
  #lastTime = 0;
  #erasuresEnd = 0;
  /** The first item of the open transaction, and of the first one with a removed item. */
  #opening: Start | null = null;
  #gap: Start | null = null;

  /**
   * `memory` is a number of bytes to allocate, or a finished draft whose buffer is reused. The
   * buffer grows as needed.
   */
  constructor(memory: number | FileDraft) {
    this.#raw = typeof memory === 'number' ? Buffer.allocUnsafeSlow(memory) : memory.#raw;
  }

  static of(items: readonly PageItem[]): FileDraft {
    const draft = new FileDraft(items.reduce((sum, { bytes }) => sum + RECORD_LENGTH_SIZE + bytes.length, 0));
    for (const item of items) draft.add(item);
    return draft;
  }

  /** The size of the items with their lengths. */
  get length(): number {
    return this.#length;
  }

  /** The items, each after its length. */
  get raw(): Buffer {
    return this.#raw.subarray(0, this.#length);
  }

  /** The position of the first item. There must be one. */
  get from(): number {
    return defined(this.#first, 'the first item of a file').firstPosition;
  }

  /** Whether no item is removed. */
  get isWhole(): boolean {
    return this.#gap === null;
  }

  /** The distinct hashes of its streams, ascending. */
  get hashes(): Uint32Array {
    this.#distinct ??= new Uint32Array(this.#hashes).sort().filter((hash, i, all) => i === 0 || hash !== all[i - 1]);
    return this.#distinct;
  }

  /** Copies the item, which must follow the one before. */
  add(item: PageItem): void {
    const { bytes } = item;
    assert(this.#first === null || item.firstPosition === this.#to, 'the items of a file are consecutive');
    const end = this.#length + RECORD_LENGTH_SIZE + bytes.length;
    if (end > this.#raw.length) this.#grow(end);
    writeU32(this.#raw, this.#length, bytes.length);
    this.#raw.set(bytes, this.#length + RECORD_LENGTH_SIZE);
    this.#length = end;
    this.#first ??= startOf(item);
    this.#to = endOf(item);
    this.#lastTime = Math.max(this.#lastTime, item.createdAt);
    if (!(item instanceof StoredRecord)) this.#gap ??= this.#opening ?? startOf(item);
    else if (item.isSystem)
      this.#erasuresEnd = Math.max(this.#erasuresEnd, (erasuresIn([item]).at(-1)?.position ?? -1) + 1);
    if (item instanceof StoredRecord) this.format = Math.max(this.format, formatOf(item));
    this.#opening = endsTransaction(item) ? null : (this.#opening ?? startOf(item));
    if (item instanceof RemovedRange) return;
    this.hasMetadata ||= (!(item instanceof StoredRecord) || item.isSystem) && subjectOf(item.streamId) !== null;
    this.#distinct = null;
    this.#hashes.push(fnv1a(bytes, RECORD_HEADER_BYTES, RECORD_HEADER_BYTES + readU16(bytes, 2)) | 0);
  }

  facts({ generation, erasedBelow, consistentFrom, gaps = [] }: Provenance): FileFacts {
    const gap = this.#gap;
    return {
      from: this.from,
      to: this.#to,
      generation,
      firstTime: this.#first?.createdAt ?? 0,
      lastTime: this.#lastTime,
      gapFrom: gap?.firstPosition ?? 0,
      gapTo: gap === null ? 0 : consistentFrom,
      gapTime: gap?.createdAt ?? 0,
      gaps: this.#ownGaps(gaps, consistentFrom),
      erasuresEnd: this.#erasuresEnd,
      erasedBelow,
      streams: this.hashes.length,
      rawBytes: this.#length,
    };
  }

  /** The file may have only a part of the items of the files that it replaces. */
  #ownGaps(inherited: readonly Gap[], consistentFrom: number): readonly Gap[] {
    if (this.#gap === null) return [];
    const { firstPosition: from, createdAt: time } = this.#gap;
    const [first, ...later] = inherited.filter((gap) => gap.to > from && gap.from < this.#to);
    return [{ from, to: first === undefined || later.length === 0 ? consistentFrom : first.to, time }, ...later];
  }

  #grow(bytes: number): void {
    const grown = Buffer.allocUnsafeSlow(Math.max(bytes, Math.ceil(1.5 * this.#raw.length)));
    grown.set(this.raw);
    this.#raw = grown;
  }
}
