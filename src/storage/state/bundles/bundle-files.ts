/**
 * The files of the bundles. New bytes go to the newest file, and the oldest file goes as a whole,
 * so nothing is ever compacted. A file is named after the offset of its first byte.
 *
 * Invariants: changes reach the disk one at a time, in the order of the calls. After a failed
 * change, nothing is read, and every further change fails until {@link BundleFiles.clear} succeeds.
 */
import { Buffer } from 'node:buffer';
import { defined } from '../../../lib/assert.ts';
import { ConcurrencyLimit } from '../../../lib/flow/concurrency-limit.ts';
import { emptyDirectory } from '../../files/empty-directory.ts';
import type { FileSystem, StorageFile } from '../../files/file-system.ts';
import type { BundlePlace } from './bundle.ts';

export interface BundleDirectory {
  readonly fileSystem: FileSystem;
  readonly path: string;
}

type Extent = Pick<BundlePlace, 'offset' | 'storedBytes'>;

interface Segment {
  readonly start: number;
  /** The bytes and the bundles that it has been given. */
  bytes: number;
  bundles: number;
  unwritten: Uint8Array[];
  writtenBytes: number;
  /** Null until the first write. */
  file: StorageFile | null;
  /** A descriptor that is closed during a read could be given to another file. */
  readonly reads: Set<Promise<unknown>>;
}

export class BundleFiles {
  /** The offset of the next bundle. */
  end = 0;
  unwrittenBytes = 0;
  readonly #directory: BundleDirectory;
  readonly #changes = new ConcurrencyLimit(1);
  readonly #segments: Segment[] = [];
  /** Files that are dropped, but not deleted yet. */
  readonly #dropped = new Set<Segment>();
  #failure: Error | null = null;

  constructor(directory: BundleDirectory) {
    this.#directory = directory;
  }

  /** The offset below which all is gone. */
  get start(): number {
    return this.#segments[0]?.start ?? this.end;
  }

  get starts(): number[] {
    return this.#segments.map(({ start }) => start);
  }

  /** Opens the files of an earlier process. They only get further bundles in a new file. */
  async open(starts: readonly number[], end: number): Promise<void> {
    for (const [i, start] of starts.entries()) {
      const file = await this.#directory.fileSystem.open(this.#pathOf(start), 'read');
      const bytes = (starts[i + 1] ?? end) - start;
      this.#segments.push({ ...emptySegment(start), bytes, writtenBytes: bytes, bundles: Infinity, file });
    }
    this.end = end;
  }

  /**
   * Takes bytes for the next {@link flush}. They begin a new file if the newest one has this much.
   */
  append(stored: Uint8Array, fileMax: Pick<Segment, 'bytes' | 'bundles'>): void {
    let segment = this.#segments.at(-1);
    if (segment === undefined || segment.bytes >= fileMax.bytes || segment.bundles >= fileMax.bundles) {
      this.#segments.push((segment = emptySegment(this.end)));
    }
    segment.unwritten.push(stored);
    segment.bytes += stored.length;
    segment.bundles += 1;
    this.unwrittenBytes += stored.length;
    this.end += stored.length;
  }

  /** Returns whether these bytes can be read now. */
  has({ offset, storedBytes }: Extent): boolean {
    const segment = this.#failure === null ? this.#segmentAt(offset) : undefined;
    return segment !== undefined && offset + storedBytes <= segment.start + segment.writtenBytes;
  }

  /** Returns the bytes, or null if they are gone. */
  async read({ offset, storedBytes }: Extent): Promise<Uint8Array | null> {
    const segment = this.#segmentAt(offset);
    if (segment?.file == null) return null;
    const target = Buffer.allocUnsafe(storedBytes);
    const reading = segment.file.read(target, offset - segment.start);
    segment.reads.add(reading);
    try {
      if ((await reading) === storedBytes) return target;
      // The file may have been replaced, so nothing is known about any of them.
      throw (this.#failure = new Error(`${segment.file.path} is too short`));
    } finally {
      segment.reads.delete(reading);
    }
  }

  /** Drops the oldest file. The next {@link flush} deletes it. */
  dropOldest(): void {
    const segment = defined(this.#segments.shift(), 'a file of bundles');
    this.unwrittenBytes -= segment.unwritten.splice(0).reduce((sum, { length }) => sum + length, 0);
    this.#dropped.add(segment);
  }

  /**
   * Deletes the dropped files, writes the appended bytes once `beforeWrite` has resolved, and
   * overwrites the extents with zeros. All of that is durable when it resolves.
   */
  flush(beforeWrite: () => Promise<void>, erased: readonly Extent[] = []): Promise<void> {
    return this.#change(async () => {
      if (this.#failure !== null) throw this.#failure;
      await this.#deleteDropped();
      if (this.unwrittenBytes > 0) await beforeWrite();
      for (const segment of this.#segments.filter(({ unwritten }) => unwritten.length > 0)) await this.#write(segment);
      for (const { offset, storedBytes } of erased) {
        const segment = this.#segmentAt(offset);
        if (segment !== undefined) await this.#writeAt(segment, [new Uint8Array(storedBytes)], offset - segment.start);
      }
      // An extent's file may have been dropped meanwhile.
      await this.#deleteDropped();
    });
  }

  /** Deletes everything in the directory. */
  clear(): Promise<void> {
    while (this.#segments.length > 0) this.dropOldest();
    return this.#change(async () => {
      await Promise.all([...this.#dropped].map(closeSegment));
      await emptyDirectory(this.#directory.fileSystem, this.#directory.path);
      this.#dropped.clear();
      this.#failure = null;
    });
  }

  /** Closes the files, and deletes none. */
  async close(): Promise<void> {
    const segments = [...this.#segments.splice(0), ...this.#dropped];
    await this.#changes.run(() => Promise.all(segments.map(closeSegment)));
  }

  #change(change: () => Promise<void>): Promise<void> {
    return this.#changes.run(() =>
      change().catch((error: unknown) => {
        throw (this.#failure = error as Error);
      }),
    );
  }

  async #write(segment: Segment): Promise<void> {
    const { fileSystem, path } = this.#directory;
    if (segment.file === null) {
      await fileSystem.makeDirectory(path);
      segment.file = await fileSystem.open(this.#pathOf(segment.start), 'create');
    }
    const chunks = segment.unwritten.splice(0);
    const bytes = chunks.reduce((sum, { length }) => sum + length, 0);
    this.unwrittenBytes -= bytes;
    await this.#writeAt(segment, chunks, segment.writtenBytes);
    segment.writtenBytes += bytes;
  }

  /** Opens the file anew, because somebody may have deleted or replaced the one that reads use. */
  async #writeAt({ start }: Segment, chunks: readonly Uint8Array[], at: number): Promise<void> {
    const file = await this.#directory.fileSystem.open(this.#pathOf(start), 'write');
    try {
      await file.write(chunks, at);
      await file.datasync();
    } finally {
      await file.close();
    }
  }

  async #deleteDropped(): Promise<void> {
    const { fileSystem, path } = this.#directory;
    for (const segment of this.#dropped) {
      if (segment.file !== null) {
        await closeSegment(segment);
        await fileSystem.unlink(this.#pathOf(segment.start));
        await fileSystem.syncDirectory(path);
      }
      this.#dropped.delete(segment);
    }
  }

  #segmentAt(offset: number): Segment | undefined {
    return this.#segments.findLast(({ start }) => start <= offset);
  }

  #pathOf(start: number): string {
    return `${this.#directory.path}/${String(start).padStart(16, '0')}.zst`;
  }
}

function emptySegment(start: number): Segment {
  return { start, bytes: 0, bundles: 0, unwritten: [], writtenBytes: 0, file: null, reads: new Set() };
}

async function closeSegment({ reads, file }: Segment): Promise<void> {
  await Promise.allSettled(reads);
  await file?.close();
}
