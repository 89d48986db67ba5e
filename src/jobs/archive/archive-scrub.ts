/**
 * Looks for objects of the archive that were lost or altered behind the leader's back. It outlives
 * the open archive, because damage is repaired by opening the archive again.
 *
 * It reads each file that a listing shows as new or modified. It also reads a few of the others
 * each minute, in turn, because a failing disk changes no time of modification.
 */
import type { Clock } from '../../lib/clock.ts';
import { MiB } from '../../lib/sizes.ts';
import type { Archive } from '../../backup/archive.ts';
import { ArchiveDamage, isBackupError } from '../../backup/backup-error.ts';
import { folderOf, MARKS, RECORDS } from '../../backup/format/names.ts';
import type { RecordFile } from '../../backup/format/names.ts';
import { manifestIn } from '../../backup/open-archive.ts';

/** How often the archive's manifest and marker files are verified. */
export const SCRUB_MILLIS = 60_000;
/** A batch ends with the file that reaches one of these limits, so erasures need not wait long. */
const BATCH_BYTES = MiB;
const BATCH_FILES = 8;

export class ArchiveScrub {
  readonly #clock: Clock;
  #nextAt = -Infinity;
  /** When each file was modified, as of the last round. Null means that there was no round yet. */
  #modifiedAt: ReadonlyMap<string, number | undefined> | null = null;
  /**
   * The files to verify soon (`#due`), and those that are verified in rotation (`#waiting`). Both
   * queues are taken from their end.
   */
  #due: RecordFile[] = [];
  #waiting: RecordFile[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Does what is due. Rejects with ArchiveDamage, and with the errors of the target. */
  async step(archive: Archive): Promise<void> {
    const isRound = this.#clock.monotonicMillis() >= this.#nextAt;
    // The end of an erasure is reported to a person, who then relies on the archive.
    if (isRound || archive.erasedBelow < archive.end) await checkManifest(archive);
    if (isRound) {
      await checkMarks(archive);
      this.#plan(archive.files);
      this.#nextAt = this.#clock.monotonicMillis() + SCRUB_MILLIS;
      await checkBatch(archive, this.#waiting);
    }
    await checkBatch(archive, this.#due);
  }

  #plan(files: readonly RecordFile[]): void {
    const before = this.#modifiedAt;
    const due = new Set(this.#due.map(({ name }) => name));
    this.#due = files.filter(
      ({ name, modifiedAt }) => due.has(name) || (before !== null && before.get(name) !== modifiedAt),
    );
    this.#modifiedAt = new Map(files.map(({ name, modifiedAt }) => [name, modifiedAt]));
    // A file that was altered while nobody led is among those that were modified last.
    if (this.#waiting.length === 0) this.#waiting = files.toSorted((a, b) => (a.modifiedAt ?? 0) - (b.modifiedAt ?? 0));
  }
}

async function checkManifest({ target, manifest }: Archive): Promise<void> {
  const folder = folderOf(manifest.lineage);
  const found = await manifestIn(target, folder).catch((error: unknown) => {
    if (!isBackupError(error, 'STORAGE_CORRUPT') && !isBackupError(error, 'STORAGE_FORMAT_TOO_NEW')) throw error;
    return null;
  });
  if (found?.keyCheck !== manifest.keyCheck)
    throw new ArchiveDamage(`the manifest in ${target.url}/${folder} is missing or altered`);
}

async function checkMarks(archive: Archive): Promise<void> {
  const { io, target, lacksMark } = archive;
  if (lacksMark)
    throw new ArchiveDamage(
      `${target.url} has lost a file in its "marks" folder, which records how far the archive is complete`,
    );
  for (const mark of [archive.mark('end'), archive.mark('erased')].filter((one) => one !== undefined)) {
    const damage = await io.findAlteration(MARKS, mark);
    if (damage === null) continue;
    await io.remove(MARKS, mark);
    throw damage;
  }
}

/** Takes a file off the queue only after it was read. */
async function checkBatch({ io }: Archive, queue: RecordFile[]): Promise<void> {
  let bytes = 0;
  for (const file of queue.slice(-BATCH_FILES).reverse()) {
    const damage = await io.findAlteration(RECORDS, file);
    queue.pop();
    if (damage !== null) throw damage;
    bytes += file.bytes;
    if (bytes >= BATCH_BYTES) return;
  }
}
