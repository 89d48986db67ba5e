/**
 * Reads and writes single files of one lineage. Nothing that it returns is unchecked.
 */
import { fnv1a } from '../lib/fnv.ts';
import type { PageItem } from '../storage/record/removed-records.ts';
import { ArchiveDamage, MissingFile } from './backup-error.ts';
import { sealOf } from './format/encryption.ts';
import type { FileDraft } from './format/file-draft.ts';
import type { Gap } from './format/gaps.ts';
import { folderOf, isIntact, MARKS, markStemOf, nameOf, RECORDS, SUMMARIES, summaryStemOf } from './format/names.ts';
import type { Mark, MarkFacts, Named, RecordFile, SummaryFacts, SummaryFile } from './format/names.ts';
import {
  chunksIn,
  compress,
  decodeGaps,
  decodeStreamIndex,
  decompress,
  encodeRecordFile,
  indexEndOf,
  unpackRecordFile,
} from './format/record-file.ts';
import type { Provenance, Sealing } from './format/record-file.ts';
import type { BackupTarget } from './targets/target.ts';

type Kind = typeof RECORDS | typeof MARKS | typeof SUMMARIES;

/** Bytes may be altered on the way, so damage counts only if it shows every time. */
const READS_MAX = 3;

/**
 * Reads a file until `decode` accepts it. Rejects with MissingFile, and with ArchiveDamage if
 * `decode` returns null each time.
 */
export async function readChecked<T>(
  target: BackupTarget,
  path: string,
  decode: (content: Buffer) => T | null | Promise<T | null>,
  length?: number,
): Promise<T> {
  for (let reads = 0; reads < READS_MAX; reads += 1) {
    const content = await target.read(path, length);
    if (content === null) throw new MissingFile(`${target.url}/${path} is missing`);
    const found = await decode(content);
    if (found !== null) return found;
  }
  throw damaged(target, path);
}

function damaged({ url }: BackupTarget, path: string): ArchiveDamage {
  return new ArchiveDamage(`${url}/${path} is damaged: it was truncated, altered or renamed`, path.split('/').at(-1));
}

export class ArchiveFiles {
  readonly #target: BackupTarget;
  readonly #sealing: Sealing;
  readonly #folder: string;

  constructor(target: BackupTarget, lineage: string, key: Uint8Array | null) {
    this.#target = target;
    this.#sealing = { lineage, seal: sealOf(key, lineage) };
    this.#folder = folderOf(lineage);
  }

  async list(kind: Kind): Promise<readonly Named[]> {
    return (await this.#target.list(`${this.#folder}/${kind}`)).files;
  }

  remove(kind: Kind, { name }: Named): Promise<void> {
    return this.#target.remove(`${this.#folder}/${kind}/${name}`);
  }

  /** Removes half-written files. */
  sweep(kind: Kind = RECORDS): Promise<void> {
    return this.#target.sweep(`${this.#folder}/${kind}`);
  }

  /** Compares a file with the digest in its name. Needs no key. A missing file is not altered. */
  async findAlteration(kind: Kind, { name }: Named): Promise<ArchiveDamage | null> {
    const accept = (content: Buffer): true | null => isIntact(this.#sealing.lineage, name, content) || null;
    try {
      await readChecked(this.#target, `${this.#folder}/${kind}/${name}`, accept);
    } catch (error) {
      if (error instanceof ArchiveDamage) return error;
      if (!(error instanceof MissingFile)) throw error;
    }
    return null;
  }

  /** Returns all items of a file. Rejects as {@link readChecked} does. */
  async items(file: RecordFile): Promise<readonly PageItem[]> {
    const [items = []] = await this.chunks(file, Infinity);
    return items;
  }

  /** Like {@link items}, in chunks of about this size. Iterating may throw STORAGE_CORRUPT too. */
  async chunks(file: RecordFile, chunkBytes: number): Promise<Iterable<readonly PageItem[]>> {
    const path = `${this.#folder}/${RECORDS}/${file.name}`;
    const raw = await readChecked(this.#target, path, (content) => unpackRecordFile(this.#sealing, file, content));
    return chunksIn(file, raw, chunkBytes, () => damaged(this.#target, path));
  }

  /** Returns the hashes of a file's streams. Reads only its start. */
  streams(file: RecordFile): Promise<readonly number[]> {
    return this.#readIndex(file, (start) => decodeStreamIndex(this.#sealing, file, start));
  }

  /** Returns a filter that accepts the files that may have records of these streams. */
  hasAnyOf(streamIds: Iterable<string>): (file: RecordFile) => Promise<boolean> {
    const hashes = new Set([...streamIds].map((streamId) => fnv1a(Buffer.from(streamId))));
    return async (file) => (await this.streams(file)).some((hash) => hashes.has(hash));
  }

  /** Returns the gaps of a file that has a gap table. Reads only its start. */
  gaps(file: RecordFile): Promise<readonly Gap[]> {
    return this.#readIndex(file, (start) => decodeGaps(this.#sealing, file, start));
  }

  #readIndex<T>(file: RecordFile, decode: (start: Buffer) => T | null): Promise<T> {
    return readChecked(
      this.#target,
      `${this.#folder}/${RECORDS}/${file.name}`,
      decode,
      indexEndOf(this.#sealing, file),
    );
  }

  async writeRecords(draft: FileDraft, provenance: Provenance): Promise<RecordFile> {
    const { file, content } = await encodeRecordFile(this.#sealing, draft, draft.facts(provenance));
    await this.#target.write(`${this.#folder}/${RECORDS}/${file.name}`, content);
    return file;
  }

  /** Returns the JSON value in a summary. Rejects as {@link readChecked} does. */
  summary(file: SummaryFile): Promise<unknown> {
    const { lineage, seal } = this.#sealing;
    return readChecked(this.#target, `${this.#folder}/${SUMMARIES}/${file.name}`, async (content) => {
      if (!isIntact(lineage, file.name, content)) return null;
      const packed = seal.open(`${lineage}/${summaryStemOf(file)}`, content);
      return packed && (JSON.parse((await decompress(packed)).toString()) as unknown);
    });
  }

  async writeSummary(facts: SummaryFacts, value: unknown): Promise<SummaryFile> {
    const { lineage, seal } = this.#sealing;
    const stem = summaryStemOf(facts);
    const content = Buffer.concat(seal.close(`${lineage}/${stem}`, await compress(JSON.stringify(value))));
    const name = nameOf(lineage, stem, content);
    await this.#target.write(`${this.#folder}/${SUMMARIES}/${name}`, content);
    return { ...facts, name, bytes: content.length };
  }

  /** Returns the lines of a mark after its stem. */
  lines({ name }: Mark): Promise<ReadonlySet<string>> {
    return readChecked(this.#target, `${this.#folder}/${MARKS}/${name}`, (content) =>
      isIntact(this.#sealing.lineage, name, content) ? new Set(content.toString().split('\n').slice(1, -1)) : null,
    );
  }

  async writeMark(facts: MarkFacts, lines: readonly string[]): Promise<Mark> {
    const stem = markStemOf(facts);
    const content = Buffer.from([stem, ...lines, ''].join('\n'));
    const name = nameOf(this.#sealing.lineage, stem, content);
    await this.#target.write(`${this.#folder}/${MARKS}/${name}`, content);
    return { ...facts, name, bytes: content.length };
  }
}
