/**
 * The garbage note: what rewritten pages have left in the engine's files and in the indexes. With
 * it, an erasure works only where content can be. Layout: src/storage/FORMAT.md, "Garbage".
 *
 * Invariant: the note is written with each page that loses content. Older releases delete the note
 * before they rewrite a page. So a stored note is complete, and without one, garbage may be
 * anywhere.
 */
import type { KeyValueReader, WriteBatch } from '../key-value/key-value.ts';
import { GARBAGE_NOTE, keyAfter } from './keys.ts';
import { ALL_POSITIONS, covering, difference } from './position-ranges.ts';
import type { PositionRange, PositionRanges } from './position-ranges.ts';
import { decodePosition, decodeRanges, encodePosition, encodeRanges } from './values.ts';

/** With this many ranges, the note is as large as a page. */
const GARBAGE_RANGES_MAX = 256;

export class Garbage {
  #isNoted = false;
  #pages: PositionRanges;
  #events = 0;

  constructor(pages: PositionRanges) {
    this.#pages = pages;
  }

  /** Reads the note. Throws STORAGE_CORRUPT. */
  static async open(reader: KeyValueReader): Promise<Garbage> {
    const [note] = await reader.scan({ gte: GARBAGE_NOTE, lt: keyAfter(GARBAGE_NOTE) }, { limit: 1 });
    if (note === undefined) return new Garbage([ALL_POSITIONS]);
    const garbage = new Garbage(decodeRanges(note.value.subarray(8)));
    garbage.#events = decodePosition(note.value.subarray(0, 8));
    garbage.#isNoted = true;
    return garbage;
  }

  /** If this is false, an older release may have left keys with the text of erased tags. */
  get isNoted(): boolean {
    return this.#isNoted;
  }

  /** The positions of all pages whose former content may be in a file or in an index. */
  get pages(): PositionRanges {
    return this.#pages;
  }

  /** The number of reclaimed events that may still have entries in the indexes. */
  get events(): number {
    return this.#events;
  }

  /** Sets {@link events} for an engine that stores this number without the note. */
  resumeEvents(events: number): void {
    this.#events = events;
  }

  /** Writes the first note. No file may have a key with the text of a tag. */
  begin(batch: WriteBatch): void {
    this.#isNoted = true;
    this.#write(batch);
  }

  /** Notes pages that lose content in the same batch, and the events that it reclaims. */
  add(batch: WriteBatch, pages: readonly PositionRange[], events = 0): void {
    if (pages.length === 0) return;
    this.#pages = covering([...this.#pages, ...pages], GARBAGE_RANGES_MAX);
    this.#events += events;
    this.#write(batch);
  }

  /** Notes that no file and no index has the former content of these pages. */
  removePages(batch: WriteBatch, pages: PositionRanges): void {
    this.#pages = covering(difference(this.#pages, pages), GARBAGE_RANGES_MAX);
    this.#write(batch);
  }

  /** Notes that the indexes have lost the entries of all reclaimed events. */
  removeEvents(batch: WriteBatch): void {
    this.#events = 0;
    this.#write(batch);
  }

  #write(batch: WriteBatch): void {
    if (!this.#isNoted) return;
    batch.put(GARBAGE_NOTE, Buffer.concat([encodePosition(this.#events), encodeRanges(this.#pages)]));
  }
}
