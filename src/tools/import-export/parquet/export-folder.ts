/**
 * The folder of a Parquet export: its lock, its manifest and its files.
 *
 * Invariants:
 * - A file keeps its name, and is only replaced by a rename. So no row is ever in two files.
 * - The manifest names a file's new version before the rename. After a crash in between, the file
 *   has the wrong version, and is exported again like a file that the user has deleted.
 * - All other names begin with a dot or an underscore, which readers of Parquet folders skip.
 */
import { randomUUID } from 'node:crypto';
import { lstatSync, statSync } from 'node:fs';
import { mkdir, open, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { isStoreError } from '../../../domain/errors.ts';
import { EXIT } from '../../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../../runtime/exit/failure.ts';
import { parseObject } from '../../../lib/text/raw-members.ts';
import { lockFile } from '../../../storage/files/directory/file-lock.ts';
import { syncDirectory } from '../../../backup/targets/sync-directory.ts';
import { writeParquet } from './parquet-file.ts';
import type { ExportBatches } from './parquet-file.ts';

export const START_OVER = 'export into a new folder, and delete this one';
const MANIFEST_NAME = '_manifest.json';
const DRAFT_NAME = '.events.tmp';
const IGNORED_NAME = /^[._]|^lost\+found$/;
const COUNT = z.int().nonnegative();

const MANIFEST = z.object({
  format: z.literal(1),
  /** A digest of the filter flags. Their text is not kept, because it may have to be erased. */
  selection: z.string(),
  /** Missing in the exports of 0.5.0, whose `!=` passed over objects. */
  seesObjects: z.boolean().optional(),
  /** Whether the user may read only some streams. */
  isPartial: z.boolean(),
  store: z.object({ clusterId: z.string(), lineage: z.string() }),
  edition: z.string().optional(),
  /** The end of the source when the last export began. */
  end: COUNT,
  /** The newest event below `end`. It reveals a store that was rolled back and has grown again. */
  newest: z.object({ position: COUNT, createdAt: z.number() }).nullable(),
  /** The deletions and erasures below this position are applied to all files. */
  removalsEnd: COUNT,
  /** The events below this position are exported. */
  next: COUNT,
  /** Each file reaches up to the following file. `size` is that of its uncompressed rows. */
  files: z.array(z.object({ from: COUNT, version: z.string(), size: COUNT })),
});

export type ExportManifest = Readonly<z.infer<typeof MANIFEST>>;

/** Creates and locks the folder, and runs `work` with its manifest, which a new folder lacks. */
export async function withFolder(path: string, work: (found: ExportManifest | null) => Promise<void>): Promise<void> {
  try {
    await mkdir(path, { recursive: true });
    // A folder with other content is refused before it gets a lock file.
    await readManifest(path);
    const lock = await lockFile(join(path, '.lock'));
    const removeDraft = (): Promise<void> => rm(join(path, DRAFT_NAME), { force: true });
    try {
      await removeDraft();
      await work(await readManifest(path)).finally(removeDraft);
    } finally {
      await lock.release();
    }
  } catch (cause) {
    if (isStoreError(cause) && cause.is('STORAGE_LOCKED')) {
      throw new CommandFailure(`another export is writing to ${path}; wait until it ends`, EXIT.locked, { cause });
    }
    if (!(cause instanceof Error && 'syscall' in cause)) throw cause;
    throw new CommandFailure(`cannot write the folder ${path}: ${cause.message}`, EXIT.disk, { cause });
  }
}

async function readManifest(folder: string): Promise<ExportManifest | null> {
  const names = await readdir(folder);
  if (!names.includes(MANIFEST_NAME)) {
    if (names.every((name) => IGNORED_NAME.test(name))) return null;
    throw new CommandFailure(`${folder} has files, but no ${MANIFEST_NAME}; export into an empty folder`, EXIT.usage);
  }
  const path = join(folder, MANIFEST_NAME);
  const found = parseObject(await readFile(path, 'utf8'));
  if (Number(found?.['format']) > 1) throw new CommandFailure(`${path} needs a newer graveyar`, EXIT.tooNew);
  const { data } = MANIFEST.safeParse(found);
  if (data === undefined) throw new CommandFailure(`${path} is damaged; ${START_OVER}`, EXIT.corrupt);
  return data;
}

/** A folder that {@link withFolder} has locked. */
export class ExportFolder {
  readonly #path: string;
  manifest: ExportManifest;

  constructor(path: string, manifest: ExportManifest) {
    this.#path = path;
    this.manifest = manifest;
  }

  /** Returns the path of the file that begins at a position. */
  pathOf(from: number): string {
    return join(this.#path, `events-${String(from).padStart(16, '0')}.parquet`);
  }

  /**
   * Returns the paths of the user's own files. Rejects if one has a name like those of exports, or
   * is a link in place of an exported file.
   */
  async foreignFiles(): Promise<readonly string[]> {
    const own = new Set(this.manifest.files.map(({ from }) => this.pathOf(from)));
    const link = [...own].find((path) => lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true);
    if (link !== undefined) {
      const problem = `${link} is a symbolic link, and erasures would not reach its target`;
      throw new CommandFailure(`${problem}; move the file back, or link the whole folder`, EXIT.conflict);
    }
    const names = (await readdir(this.#path)).filter((name) => !IGNORED_NAME.test(name));
    const foreign = names.map((name) => join(this.#path, name)).filter((path) => !own.has(path));
    const alike = foreign.find((path) => /events-\d{16}\.parquet$/.test(path));
    if (alike === undefined) return foreign;
    throw new CommandFailure(`${alike} is from another export, and may repeat rows; remove it`, EXIT.conflict);
  }

  /** Changes the manifest atomically and durably. */
  async save(changes: Partial<ExportManifest>): Promise<void> {
    this.manifest = { ...this.manifest, ...changes };
    const draft = join(this.#path, '.manifest.tmp');
    await writeFile(draft, JSON.stringify(this.manifest), { flush: true });
    await rename(draft, join(this.#path, MANIFEST_NAME));
    await syncDirectory(this.#path);
  }

  /** Creates or replaces a file. After the last batch, `next` says how far the export has got. */
  async write(from: number, batches: ExportBatches, next = (): number => this.manifest.next): Promise<void> {
    const version = randomUUID();
    const draft = join(this.#path, DRAFT_NAME);
    const replaced = statSync(this.pathOf(from), { throwIfNoEntry: false });
    const file = await open(draft, 'wx', replaced?.mode);
    try {
      // The umask must not lock out the readers of the replaced file.
      if (replaced && replaced.mode !== (await file.stat()).mode) await file.chmod(replaced.mode);
      const size = await writeParquet(file, version, batches);
      await file.sync();
      const files = [...this.manifest.files.filter((other) => other.from !== from), { from, version, size }];
      await this.save({ next: next(), files: files.sort((a, b) => a.from - b.from) });
    } finally {
      await file.close();
    }
    await rename(draft, this.pathOf(from));
    await syncDirectory(this.#path);
  }
}
