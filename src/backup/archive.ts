/**
 * The archive of one lineage, as this process knows it: a listing, and its own changes since.
 *
 * Invariant: other processes may change the archive at any time. An outdated view only leads to
 * overlapping files, or to a MissingFile, after which {@link Archive.retrying} lists again.
 */
import type { PageItem } from '../storage/record/removed-records.ts';
import { ArchiveFiles } from './archive-files.ts';
import { isBackupError, MissingFile } from './backup-error.ts';
import { chainOf, linkAt } from './chain.ts';
import type { Link } from './chain.ts';
import { FileDraft } from './format/file-draft.ts';
import type { ArchiveManifest } from './format/manifest.ts';
import { digestOf, hasGapTable, MARKS, parseMark, parseRecordFile, RECORDS } from './format/names.ts';
import type { Mark, MarkFacts, RecordFile } from './format/names.ts';
import type { Provenance } from './format/record-file.ts';
import type { BackupTarget } from './targets/target.ts';

const LISTINGS_MAX = 4;
const TABLES_AT_ONCE = 8;

export class Archive {
  readonly target: BackupTarget;
  readonly manifest: ArchiveManifest;
  readonly key: Uint8Array | null;
  readonly io: ArchiveFiles;
  #files = new Map<string, RecordFile>();
  /** Damaged files. Their positions count as missing. */
  readonly #setAside = new Map<string, RecordFile>();
  #links: Link[] | null = null;
  /**
   * The cached position for {@link erasedBelow}. It is Infinity if no erasure is pending, and null
   * if it must be computed.
   */
  #pendingFrom: number | null = null;
  #marks: readonly Mark[] = [];
  /** The newest `erased` mark that could be read. */
  #erased = { position: 0, digests: new Set() as ReadonlySet<string> };
  /** For each listing under way, the files that were written since it began. */
  readonly #written = new Set<RecordFile[]>();

  /** The archive appears empty until {@link refresh} is called. */
  constructor(target: BackupTarget, manifest: ArchiveManifest, key: Uint8Array | null) {
    this.target = target;
    this.manifest = manifest;
    this.key = key;
    this.io = new ArchiveFiles(target, manifest.lineage, key);
  }

  /** Whether the archive was opened without its key. Then only names and digests can be read. */
  get isLocked(): boolean {
    return this.manifest.keyCheck !== null && this.key === null;
  }

  /** All files of records, also those that others cover. */
  get files(): readonly RecordFile[] {
    return [...this.#files.values()];
  }

  get links(): readonly Link[] {
    return (this.#links ??= chainOf(this.#files.values()));
  }

  /** The first position that no file has. */
  get end(): number {
    let end = 0;
    for (const { from, to } of this.links) if (from === end) end = to;
    return end;
  }

  /** What {@link end} would be if no file were missing. */
  get reach(): number {
    const known = Math.max(this.links.at(-1)?.to ?? 0, this.mark('end')?.position ?? 0);
    return [...this.#setAside.values()].reduce((reach, { to }) => Math.max(reach, to), known);
  }

  /** The positions from <= position < to that no file has, below {@link reach}. */
  get missing(): readonly { readonly from: number; readonly to: number }[] {
    const { links, reach } = this;
    const starts = [...links.map(({ from }) => from), reach];
    return starts.map((to, i) => ({ from: links[i - 1]?.to ?? 0, to })).filter(({ from, to }) => from < to);
  }

  /** The time of the event before {@link end}, in microseconds, or 0 if there is no such event. */
  get lastTime(): number {
    return this.links[linkAt(this.links, this.end - 1)]?.file.lastTime ?? 0;
  }

  /** The erasures below this position are carried out. It is {@link end} if none is pending. */
  get erasedBelow(): number {
    return Math.min((this.#pendingFrom ??= this.#findPending()), this.end);
  }

  /** Returns the position below which all erasures are carried out in this file. */
  erasedBelowIn(file: RecordFile): number {
    const { position, digests } = this.#erased;
    return file.erasedBelow < position && digests.has(digestOf(file)) ? position : file.erasedBelow;
  }

  /** Returns the newest mark of a kind. */
  mark(kind: Mark['kind']): Mark | undefined {
    return this.#marks.findLast((mark) => mark.kind === kind);
  }

  /** Whether the last listing lacks a mark that the archive must have. */
  get lacksMark(): boolean {
    return this.mark('end') === undefined || this.#erased.position > (this.mark('erased')?.position ?? 0);
  }

  /**
   * From now on, this process treats a damaged file as missing. Returns false if the archive has no
   * such file.
   */
  setAside(name: string | null): boolean {
    const file = this.#files.get(name ?? '');
    if (file === undefined) return false;
    this.#setAside.set(file.name, file);
    this.#files.delete(file.name);
    this.#links = null;
    this.#pendingFrom = null;
    return true;
  }

  /** Removes the files that were set aside, if their positions have been written again. */
  async removeDamaged(): Promise<void> {
    const replaced = [...this.#setAside.values()].filter(({ to }) => to <= this.end);
    for (const file of replaced) {
      // Somebody may have put the intact file back, and it may have events that the store lacks.
      await this.io.items(file).catch((error: unknown) => {
        if (!isBackupError(error, 'STORAGE_CORRUPT')) throw error;
        return this.io.remove(RECORDS, file);
      });
      this.#setAside.delete(file.name);
    }
    if (replaced.length > 0) await this.refresh();
  }

  /** Lists the archive. */
  async refresh(): Promise<void> {
    let lacking = '';
    for (let listings = 0; listings < LISTINGS_MAX; listings += 1) {
      const isWhole = await this.#list();
      // A listing misses a file that replaces others meanwhile. Real damage looks the same twice.
      const now = `${this.end} ${this.mark('end')?.name ?? ''}`;
      if (isWhole || now === lacking) return;
      lacking = now;
    }
  }

  /** Runs `work`, and again on a new listing if a file is gone. */
  async retrying<T>(work: () => Promise<T>): Promise<T> {
    for (let missing = ''; ;) {
      try {
        return await work();
      } catch (error) {
        if (!(error instanceof MissingFile) || error.message === missing) throw error;
        missing = error.message;
        await this.refresh();
      }
    }
  }

  /** Writes consecutive items as a file. */
  async write(items: readonly PageItem[] | FileDraft, provenance: Provenance): Promise<RecordFile> {
    const file = await this.io.writeRecords(items instanceof FileDraft ? items : FileDraft.of(items), provenance);
    this.#files.set(file.name, file);
    this.#setAside.delete(file.name);
    this.#pendingFrom = null;
    for (const written of this.#written) written.push(file);
    if (this.#links?.at(-1)?.to === file.from) this.#links.push({ file, from: file.from, to: file.to });
    else this.#links = null;
    return file;
  }

  /** Removes a file that higher files (see `chain.ts`) cover. */
  async remove(file: RecordFile): Promise<void> {
    await this.io.remove(RECORDS, file);
    this.#files.delete(file.name);
    this.#pendingFrom = null;
  }

  /** Writes a mark with these lines, and removes the older marks of its kind. */
  async setMark(facts: Omit<MarkFacts, 'erased'> & Partial<MarkFacts>, lines: readonly string[] = []): Promise<void> {
    const mark = await this.io.writeMark({ erased: this.#erased.position, ...facts }, lines);
    if (mark.kind === 'erased') this.#noteErased(mark.position, new Set(lines));
    const marks = [...this.#marks.filter(({ name }) => name !== mark.name), mark].sort(byAge);
    const older = marks.filter(({ kind }) => kind === mark.kind).slice(0, -1);
    this.#marks = marks.filter((one) => !older.includes(one));
    try {
      for (const one of older) await this.io.remove(MARKS, one);
    } catch (error) {
      // Credentials that cannot delete are enough to append.
      if (!isBackupError(error, 'PERMISSION_DENIED')) throw error;
    }
  }

  #findPending(): number {
    let below = this.#erased.position;
    let erasuresEnd = 0;
    for (const file of this.#files.values()) {
      below = Math.min(below, this.erasedBelowIn(file));
      erasuresEnd = Math.max(erasuresEnd, file.erasuresEnd);
    }
    return below >= erasuresEnd ? Infinity : below;
  }

  #noteErased(position: number, digests: ReadonlySet<string>): void {
    this.#erased = { position, digests };
    this.#pendingFrom = null;
  }

  async #listFiles(): Promise<readonly RecordFile[]> {
    const listed = (await this.io.list(RECORDS)).flatMap((one) => parseRecordFile(one) ?? []);
    if (this.isLocked) return listed;
    const files = listed.filter((file) => !hasGapTable(file));
    for (const due = listed.filter(hasGapTable); due.length > 0;) {
      files.push(...(await Promise.all(due.splice(-TABLES_AT_ONCE).map((file) => this.#withGaps(file)))).flat());
    }
    return files;
  }

  /** Returns the file with its exact gaps, or nothing if it has been replaced since the listing. */
  async #withGaps(file: RecordFile): Promise<readonly RecordFile[]> {
    const known = this.#files.get(file.name)?.gaps ?? [];
    try {
      return [{ ...file, gaps: known.length > 1 ? known : await this.io.gaps(file) }];
    } catch (error) {
      // The single gap in the file's name is a safe bound. A later read of the records reports the
      // damage.
      if (!isBackupError(error, 'STORAGE_CORRUPT')) throw error;
      return error instanceof MissingFile ? [] : [file];
    }
  }

  /** Resolves with whether the listing has everything that it should. */
  async #list(): Promise<boolean> {
    const written: RecordFile[] = [];
    this.#written.add(written);
    try {
      // Marks are listed first, because they are written after the files that they describe.
      const marks = (await this.io.list(MARKS)).flatMap((one) => parseMark(one) ?? []).sort(byAge);
      const files = await this.#listFiles();
      this.#marks = marks;
      this.#files = new Map([...files, ...written].map((file) => [file.name, file]));
      for (const name of this.#setAside.keys()) this.#files.delete(name);
      this.#links = null;
      this.#pendingFrom = null;
    } finally {
      this.#written.delete(written);
    }
    const erased = this.mark('erased');
    try {
      if (erased !== undefined) this.#noteErased(erased.position, await this.io.lines(erased));
    } catch (error) {
      // Losing the mark is harmless: the erasures are merely carried out again.
      if (!isBackupError(error, 'STORAGE_CORRUPT')) throw error;
    }
    const { position = Infinity, erased: known = 0 } = this.mark('end') ?? {};
    return this.end >= Math.max(position, this.links.at(-1)?.to ?? 0) && (erased?.position ?? 0) >= known;
  }
}

function byAge(a: Mark, b: Mark): number {
  return a.position - b.position || a.time - b.time || a.erased - b.erased || (a.name < b.name ? -1 : 1);
}
