/**
 * Chooses among the lineages of a target when a command names none, so that scripts keep working
 * after a restore has added one.
 *
 * Invariant: a lineage with newer events is never passed over because it is damaged.
 */
import { forksIn, LINEAGE_STREAM } from '../domain/store-identity.ts';
import { defined } from '../lib/assert.ts';
import { recordsIn } from '../storage/record/removed-records.ts';
import { Archive } from './archive.ts';
import { ArchiveDamage, BackupError } from './backup-error.ts';
import { keyCheckOf, sharedEvents } from './format/manifest.ts';
import type { ArchiveManifest } from './format/manifest.ts';
import { folderOf } from './format/names.ts';
import { currentAt } from './restore-points.ts';
import { assertKey, openArchive, recordFilesIn, surveyTarget } from './open-archive.ts';
import type { UnusableFolder } from './open-archive.ts';
import { recordsOfStreams } from './read-archive.ts';
import type { BackupTarget } from './targets/target.ts';

/**
 * If two lineages took events at the same time, one is chosen only after it has run alone for a
 * day.
 */
const ALONE_MICROS = 86_400_000_000;

/** The lineage and the key that a command names. Each is null if it was not given. */
interface Wanted {
  readonly lineage: string | null;
  readonly key: Uint8Array | null;
}

export interface Lineages {
  /**
   * At least one archive, ordered by the time of the last event. Archives with another key are
   * locked.
   */
  readonly archives: readonly Archive[];
  readonly unusable: readonly UnusableFolder[];
}

/**
 * When a lineage was made, and when it was made or last took an event. Both times are in
 * microseconds.
 */
interface Life {
  readonly archive: Archive;
  readonly began: number;
  readonly active: number;
}

/**
 * Opens the named lineage, or all. With a named lineage, it also opens those of `others` that
 * exist. Their keys may differ, so the key need fit only one.
 */
export async function openLineages(
  target: BackupTarget,
  { lineage, key }: Wanted,
  others: readonly string[] = [],
): Promise<Lineages> {
  const survey = await surveyTarget(target);
  const named = survey.manifests.some((one) => one.lineage === lineage) ? [lineage, ...others] : [];
  const manifests = survey.manifests.filter((one) => lineage === null || named.includes(one.lineage));
  const fits = (manifest: ArchiveManifest): boolean => key !== null && manifest.keyCheck === keyCheckOf(manifest, key);
  if (key === null ? manifests.length === 0 : !manifests.some(fits)) {
    // No archive fits, so `openArchive` fails here, with an error that says why.
    return {
      archives: [await openArchive(target, { lineage: lineage ?? manifests[0]?.lineage ?? null, key })],
      unusable: [],
    };
  }
  const archives = manifests.map((manifest) => new Archive(target, manifest, fits(manifest) ? key : null));
  for (const archive of archives) await archive.refresh();
  return {
    archives: archives.sort((a, b) => a.lastTime - b.lastTime),
    unusable: survey.unusable.filter(({ folder }) => lineage === null || others.map(folderOf).includes(folder)),
  };
}

/**
 * Opens the named lineage, or else the one that was made or written last. It reports its choice
 * through `tell`. Rejects with INVALID_ARGUMENT if that would be a guess.
 */
export async function openNewest(target: BackupTarget, wanted: Wanted, tell: (text: string) => void): Promise<Archive> {
  if (wanted.lineage !== null) return openArchive(target, wanted);
  const { archives, unusable } = await openLineages(target, wanted);
  const lives = await livesOf(archives);
  const newest = defined(lives.pop(), 'a lineage');
  const { lineage } = newest.archive.manifest;
  for (const { folder, error, isCopy } of unusable) {
    const files = isCopy ? [] : await recordFilesIn(target, folder);
    if (error.code === 'STORAGE_FORMAT_TOO_NEW' || files.some(({ lastTime }) => lastTime > newest.active)) throw error;
    tell(`skipped a folder: ${error.message}`);
  }
  for (const other of lives) {
    const doubt = doubtAbout(newest, other);
    if (doubt === null) continue;
    const problem = `${target.url} has several lineages, and ${lineage} and ${other.archive.manifest.lineage} ${doubt}`;
    throw new BackupError(
      'INVALID_ARGUMENT',
      `${problem}: choose one with --lineage; "graveyar backup list" describes them`,
    );
  }
  if (lives.length > 0) tell(`using lineage ${lineage}, the newest of ${archives.length}; --lineage chooses another`);
  // A trial copy looks the same as a promoted standby whose old primary has returned.
  const fork = lives.findLast(({ archive }) => isLiveForkOf(lineage, archive))?.archive.manifest.lineage;
  if (fork !== undefined) {
    tell(
      `the chosen lineage lacks the events of one of its forks; if that fork has replaced the store, pass --lineage ${fork}`,
    );
  }
  assertKey(target, newest.archive.manifest, wanted.key);
  return newest.archive;
}

/** Returns the lifetimes of the lineages, with the newest lineage last. */
async function livesOf(archives: readonly Archive[]): Promise<Life[]> {
  const lives = new Map<string, Life>();
  for (const archive of archives.toSorted((a, b) => a.manifest.ancestors.length - b.manifest.ancestors.length)) {
    const { lineage, ancestors } = archive.manifest;
    const made = archives.length === 1 ? null : await forkTime(archive);
    // The clock that made an ancestor may have been ahead.
    const began = made === null ? 0 : Math.max(made, ...ancestors.map((one) => lives.get(one.lineage)?.began ?? 0));
    lives.set(lineage, { archive, began, active: Math.max(began, archive.links.at(-1)?.file.lastTime ?? 0) });
  }
  // If the times are equal, a descendant stays last, unless its first backup has not reached its
  // fork.
  return [...lives.values()].sort(
    (a, b) => a.active - b.active || Number(hasOwnEvents(a.archive)) - Number(hasOwnEvents(b.archive)),
  );
}

function isLiveForkOf(lineage: string, archive: Archive): boolean {
  return (
    !isRetired(archive) && hasOwnEvents(archive) && archive.manifest.ancestors.some((one) => one.lineage === lineage)
  );
}

function isRetired(archive: Archive): boolean {
  return archive.reach <= (archive.mark('retired')?.position ?? 0);
}

function hasOwnEvents({ manifest, reach }: Archive): boolean {
  return reach > (manifest.ancestors[0]?.position ?? 0);
}

/**
 * Returns the time at which the lineage left its parent. Returns null if it has no parent, or if
 * the archive does not tell.
 */
async function forkTime(archive: Archive): Promise<number | null> {
  const [parent] = archive.manifest.ancestors;
  if (parent === undefined || archive.isLocked) return null;
  try {
    for await (const items of recordsOfStreams(archive, [LINEAGE_STREAM], parent.position, Infinity)) {
      const fork = (await forksIn([recordsIn(items)])).find((one) => one.parent.lineage === parent.lineage);
      if (fork !== undefined) return fork.at;
    }
  } catch (error) {
    // The names of its files still tell when it took events.
    if (!(error instanceof ArchiveDamage)) throw error;
  }
  return null;
}

/** Returns a reason why the user may mean the other lineage, or null if there is no doubt. */
function doubtAbout(newest: Life, { archive, began, active }: Life): string | null {
  const { manifest, reach, links } = archive;
  if (isRetired(archive)) return null;
  if (sharedEvents(newest.archive.manifest, manifest) < 0) return 'are unrelated';
  const isAncestor = newest.archive.manifest.ancestors.some(({ lineage }) => lineage === manifest.lineage);
  if (!isAncestor && reach > (links.at(-1)?.to ?? 0))
    return 'cannot be compared, because the newest files of the second lineage are missing';
  const wentOn = active > newest.began && newest.active - active < ALONE_MICROS;
  // A quiet store takes no events, but its backups still note the time.
  const outlived = currentAt(archive) > Math.max(newest.active, currentAt(newest.archive));
  return began < newest.began && (wentOn || outlived)
    ? 'were in use at the same time, so the first lineage may be only a test copy of the store'
    : null;
}
