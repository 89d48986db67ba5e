/**
 * Finds, opens and creates the archives of a target. What is refused changes nothing.
 */
import { readChecked } from './archive-files.ts';
import { Archive } from './archive.ts';
import { BackupError } from './backup-error.ts';
import { decodeManifest, encodeManifest, keyCheckOf, MANIFEST_NAME } from './format/manifest.ts';
import type { ArchiveIdentity, Manifest } from './format/manifest.ts';
import { folderOf, parseRecordFile, RECORDS } from './format/names.ts';
import type { BackupTarget } from './target/target.ts';

/** The manifests of all archives in the target. Needs no key. */
export async function listLineages(target: BackupTarget): Promise<readonly Manifest[]> {
  const { files, folders } = await target.list('');
  if (files.some(({ name }) => MANIFEST_NAME.test(name))) {
    throw new BackupError('INVALID_ARGUMENT', `${target.url} is the folder of one lineage: name the folder above it`);
  }
  const manifests: Manifest[] = [];
  for (const folder of folders.toSorted()) {
    const manifest = await manifestIn(target, folder);
    if (manifest !== null) manifests.push(manifest);
  }
  return manifests;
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

/** Opens the archive of a store, or creates it if the target is new or has the store's family. */
export async function openOrCreateArchive(
  target: BackupTarget,
  identity: ArchiveIdentity,
  key: Uint8Array | null,
): Promise<Archive> {
  const manifest = (await manifestIn(target, folderOf(identity.lineage))) ?? (await create(target, identity, key));
  if (manifest.clusterId !== identity.clusterId) throw anotherStore(target, manifest, identity);
  const archive = await withKey(target, manifest, key);
  if (archive.mark('end') === undefined) await archive.setMark({ kind: 'end', position: archive.end, time: 0 });
  return archive;
}

async function create(target: BackupTarget, identity: ArchiveIdentity, key: Uint8Array | null): Promise<Manifest> {
  const all = await listLineages(target);
  const isFamily = ({ clusterId, lineage }: Manifest): boolean =>
    clusterId === identity.clusterId || identity.ancestors.some((one) => one.lineage === lineage);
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
    `${target.url}/${folder} lacks the manifest that was just written: another process uses another key, or the endpoint is no S3 server`,
  );
}

/** Null: the folder is no archive. */
export async function manifestIn(target: BackupTarget, folder: string): Promise<Manifest | null> {
  const where = `${target.url}/${folder}`;
  const { files, folders } = await target.list(folder);
  const found: Manifest[] = [];
  for (const { name } of files.filter((file) => MANIFEST_NAME.test(file.name))) {
    found.push(await readChecked(target, `${folder}/${name}`, (content) => decodeManifest(where, name, content)));
  }
  const damaged = (why: string): Error => new BackupError('STORAGE_CORRUPT', `${where} is damaged: ${why}`);
  const [manifest = null] = found;
  if (found.length > 1) throw damaged('it has several manifests; remove the newer ones');
  if (manifest !== null && folderOf(manifest.lineage) !== folder) {
    throw damaged(`it was renamed; its name must be ${folderOf(manifest.lineage)}`);
  }
  const records = manifest === null && folders.includes(RECORDS) ? await target.list(`${folder}/${RECORDS}`) : null;
  if (records?.files.some((file) => parseRecordFile(file) !== null) === true) {
    throw damaged('its manifest is missing; put it back, or remove the folder');
  }
  return manifest;
}

async function withKey(target: BackupTarget, manifest: Manifest, key: Uint8Array | null): Promise<Archive> {
  const what = `the archive of lineage ${manifest.lineage} in ${target.url}`;
  if (manifest.keyCheck !== (key === null ? null : keyCheckOf(manifest, key))) {
    const [isPlain, hasKey] = [manifest.keyCheck === null, key !== null];
    const encrypted = hasKey ? 'is encrypted with another key' : 'is encrypted, but no key file was given';
    const plain = 'is not encrypted, but a key file was given: leave it out, or use a new target';
    const advice = 'name its key file with --key-file (servers: --archive-key-file)';
    throw new BackupError('PERMISSION_DENIED', `${what} ${isPlain ? plain : `${encrypted}: ${advice}`}`);
  }
  const archive = new Archive(target, manifest, key);
  await archive.refresh();
  return archive;
}

function anotherStore(target: BackupTarget, found: Manifest, own: ArchiveIdentity): BackupError {
  return new BackupError(
    'IDENTITY_CONFLICT',
    `${target.url} has the archive of another store (cluster ${found.clusterId}, but this is ${own.clusterId}): give each store its own directory or prefix`,
  );
}
