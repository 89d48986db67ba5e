/**
 * Finds, opens and creates the archives of a target. A refused call changes nothing.
 */
import { ArchiveFiles, readChecked } from './archive-files.ts';
import { Archive } from './archive.ts';
import { ArchiveDamage, BackupError, isBackupError } from './backup-error.ts';
import { decodeManifest, encodeManifest, keyCheckOf, MANIFEST_NAME, sharedEvents } from './format/manifest.ts';
import type { ArchiveIdentity, ArchiveManifest } from './format/manifest.ts';
import { folderOf, parseRecordFile, RECORDS } from './format/names.ts';
import type { RecordFile } from './format/names.ts';
import type { BackupTarget } from './targets/target.ts';

/** The key is tried on up to this many files, because one file may be damaged. */
const KEY_TRIALS_MAX = 4;
const RANDOM_LINEAGE = /^[\da-f-]{36}$/;

/** A folder that does not open as an archive: a stray copy, or an archive with a bad manifest. */
export interface UnusableFolder {
  readonly folder: string;
  readonly error: BackupError;
  /** Whether its name or its manifest shows it to be a copy of an archive beside it. */
  readonly isCopy: boolean;
}

class MisnamedFolder extends BackupError {
  readonly lineage: string;

  constructor(where: string, lineage: string) {
    super(
      'STORAGE_CORRUPT',
      `${where} was copied or renamed: to be used as an archive, the folder must be named ${folderOf(lineage)}`,
    );
    this.lineage = lineage;
  }
}

/** What the folders of a target hold. */
export interface Survey {
  readonly manifests: readonly ArchiveManifest[];
  readonly unusable: readonly UnusableFolder[];
}

/** Looks into each folder of the target. Needs no key. */
export async function surveyTarget(target: BackupTarget): Promise<Survey> {
  const { files, folders } = await target.list('');
  if (files.some(({ name }) => MANIFEST_NAME.test(name))) {
    throw new BackupError(
      'INVALID_ARGUMENT',
      `${target.url} is the folder of one lineage: use its parent folder as the target`,
    );
  }
  const manifests: ArchiveManifest[] = [];
  const failures = new Map<string, BackupError>();
  for (const folder of folders.toSorted()) {
    try {
      const manifest = await manifestIn(target, folder);
      if (manifest !== null) manifests.push(manifest);
    } catch (error) {
      if (!(error instanceof BackupError) || error.code === 'UNAVAILABLE') throw error;
      failures.set(folder, error);
    }
  }
  const unusable = [...failures].map(([folder, error]) => {
    const named = error instanceof MisnamedFolder ? error.lineage : null;
    // The name of an old cluster may be part of a random lineage by chance.
    const isCopied = ({ lineage }: ArchiveManifest): boolean =>
      lineage === named || (!RANDOM_LINEAGE.test(folder) && folder.includes(lineage));
    return { folder, error, isCopy: manifests.some(isCopied) };
  });
  return { manifests, unusable };
}

/** Returns the manifests of the archives in the target. Rejects if it has only damaged archives. */
export async function listLineages(target: BackupTarget): Promise<readonly ArchiveManifest[]> {
  const { manifests, unusable } = await surveyTarget(target);
  if (manifests.length === 0 && unusable[0] !== undefined) throw unusable[0].error;
  return manifests;
}

/** Returns the files of records in a folder, whether it has a manifest or not. */
export async function recordFilesIn(target: BackupTarget, folder: string): Promise<readonly RecordFile[]> {
  return (await target.list(`${folder}/${RECORDS}`)).files.flatMap((file) => parseRecordFile(file) ?? []);
}

/** Opens the archive of a lineage. Without a lineage, the target must have exactly one. */
export async function openArchive(
  target: BackupTarget,
  { lineage, key }: { readonly lineage: string | null; readonly key: Uint8Array | null },
): Promise<Archive> {
  const named = lineage === null || lineage === '' ? null : await manifestIn(target, folderOf(lineage));
  if (named !== null) return withKey(target, named, key);
  const all = await listLineages(target);
  const [only] = all;
  if (only === undefined) throw new BackupError('INVALID_ARGUMENT', `${target.url} has no archive`);
  if (lineage === null && all.length === 1) return withKey(target, only, key);
  const problem = lineage === null ? 'has several lineages' : `has no lineage ${lineage}`;
  const names = all.map((one) => one.lineage).join(', ');
  throw new BackupError(
    'INVALID_ARGUMENT',
    `${target.url} ${problem}: choose one of ${names} with --lineage; "graveyar backup list" describes them`,
  );
}

/**
 * Opens the archive of a store, or creates it if the target is new or has the store's family.
 * Writes a lost or altered manifest again.
 */
export async function openOrCreateArchive(
  target: BackupTarget,
  identity: ArchiveIdentity,
  key: Uint8Array | null,
): Promise<Archive> {
  const manifest = (await ownManifest(target, identity, key)) ?? (await create(target, identity, key));
  if (manifest.clusterId !== identity.clusterId) throw anotherStore(target, manifest, identity);
  const archive = await withKey(target, manifest, key);
  if (archive.mark('end') === undefined) await archive.setMark({ kind: 'end', position: archive.end, time: 0 });
  return archive;
}

/** Returns null if the store has no archive here yet. */
async function ownManifest(
  target: BackupTarget,
  identity: ArchiveIdentity,
  key: Uint8Array | null,
): Promise<ArchiveManifest | null> {
  const folder = folderOf(identity.lineage);
  try {
    return await manifestIn(target, folder);
  } catch (error) {
    const { name, content } = encodeManifest(identity, key);
    // The name of an altered manifest still proves the identity and the key.
    if (!(error instanceof ArchiveDamage) || (error.file ?? name) !== name) throw error;
    if (error.file === null) await assertKeyFits(target, identity.lineage, key);
    await target.write(`${folder}/${name}`, content);
    return manifestIn(target, folder);
  }
}

/**
 * Opens an archive without its manifest, for a salvage. The cluster id and the ancestors are
 * unknown, and nothing is written.
 */
export async function openWithoutManifest(
  target: BackupTarget,
  lineage: string,
  key: Uint8Array | null,
): Promise<Archive> {
  await assertKeyFits(target, lineage, key);
  const identity = { clusterId: lineage, lineage, ancestors: [] };
  return withKey(target, { ...identity, keyCheck: key && keyCheckOf(identity, key) }, key);
}

/** Without a manifest, only a file that opens shows that the lineage and the key are right. */
async function assertKeyFits(target: BackupTarget, lineage: string, key: Uint8Array | null): Promise<void> {
  const io = new ArchiveFiles(target, lineage, key);
  for (const file of (await recordFilesIn(target, folderOf(lineage))).slice(0, KEY_TRIALS_MAX)) {
    try {
      await io.streams(file);
      return;
    } catch (error) {
      if (!isBackupError(error, 'STORAGE_CORRUPT')) throw error;
    }
  }
  throw new BackupError(
    'PERMISSION_DENIED',
    `${target.url}/${folderOf(lineage)} has no intact manifest, and its files cannot be read ${key === null ? 'without a key' : 'with this key'}: use the key file that wrote them, or remove the folder`,
  );
}

async function create(
  target: BackupTarget,
  identity: ArchiveIdentity,
  key: Uint8Array | null,
): Promise<ArchiveManifest> {
  const { manifests: all } = await surveyTarget(target);
  const isFamily = (other: ArchiveManifest): boolean => sharedEvents(identity, other) >= 0;
  if (all[0] !== undefined && !all.some(isFamily)) throw anotherStore(target, all[0], identity);
  const folder = folderOf(identity.lineage);
  const { name, content } = encodeManifest(identity, key);
  await target.prepare(folder);
  await target.write(`${folder}/${name}`, content);
  // Of two writers with different keys, at least one sees the other here, and yields.
  if ((await target.list(folder)).files.some((one) => MANIFEST_NAME.test(one.name) && one.name !== name)) {
    await target.remove(`${folder}/${name}`);
  }
  const manifest = await manifestIn(target, folder);
  if (manifest !== null) return manifest;
  throw new BackupError(
    'UNAVAILABLE',
    `${target.url}/${folder} lacks the manifest that was just written: another process writes there with a different key, or the endpoint is not an object store`,
  );
}

/** Returns null if the folder is no archive. */
export async function manifestIn(target: BackupTarget, folder: string): Promise<ArchiveManifest | null> {
  const where = `${target.url}/${folder}`;
  const { files, folders } = await target.list(folder);
  const found: ArchiveManifest[] = [];
  for (const { name } of files.filter((file) => MANIFEST_NAME.test(file.name))) {
    found.push(await readChecked(target, `${folder}/${name}`, (content) => decodeManifest(where, name, content)));
  }
  const [manifest = null] = found;
  if (found.length > 1)
    throw new BackupError('STORAGE_CORRUPT', `${where} is damaged: it has several manifests; remove the newer ones`);
  if (manifest !== null && folderOf(manifest.lineage) !== folder) throw new MisnamedFolder(where, manifest.lineage);
  if (manifest === null && folders.includes(RECORDS) && (await recordFilesIn(target, folder)).length > 0) {
    const advice = `run "graveyar backup create", or restore with --salvage --lineage ${folder} if the store is gone`;
    throw new ArchiveDamage(`${where} is damaged: its manifest is missing; ${advice}`);
  }
  return manifest;
}

async function withKey(target: BackupTarget, manifest: ArchiveManifest, key: Uint8Array | null): Promise<Archive> {
  assertKey(target, manifest, key);
  const archive = new Archive(target, manifest, key);
  await archive.refresh();
  return archive;
}

/** Throws PERMISSION_DENIED unless the archive has this key, or neither has one. */
export function assertKey(target: BackupTarget, manifest: ArchiveManifest, key: Uint8Array | null): void {
  const what = `the archive of lineage ${manifest.lineage} in ${target.url}`;
  if (manifest.keyCheck !== (key === null ? null : keyCheckOf(manifest, key))) {
    const isPlain = manifest.keyCheck === null;
    const hasKey = key !== null;
    const encrypted = hasKey ? 'is encrypted with another key' : 'is encrypted, but no key file was given';
    const plain = 'is not encrypted, but a key file was given: leave it out, or use a new target';
    const advice = 'name its key file with --key-file (servers: --archive-key-file)';
    throw new BackupError('PERMISSION_DENIED', `${what} ${isPlain ? plain : `${encrypted}: ${advice}`}`);
  }
}

function anotherStore(target: BackupTarget, found: ArchiveManifest, own: ArchiveIdentity): BackupError {
  return new BackupError(
    'IDENTITY_CONFLICT',
    `${target.url} has the archive of another store (cluster ${found.clusterId}, lineage ${found.lineage}, but this is cluster ${own.clusterId}, lineage ${own.lineage}): give each store its own directory or prefix`,
  );
}
