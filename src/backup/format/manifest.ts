/**
 * The manifest: whose archive a folder is, in which format, and under which key. Equal facts give
 * equal bytes, so two writers that create one archive agree. Layout:
 * src/backup/FORMAT.md. Pure.
 */
import { createHmac } from 'node:crypto';
import * as z from 'zod';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { parseObject } from '../../lib/text/raw-members.ts';
import { BackupError } from '../backup-error.ts';
import { deriveKey } from './encryption.ts';
import { isIntact, nameOf } from './names.ts';

/** The newest format of manifests that this release reads, and the one that it writes. */
export const ARCHIVE_FORMAT = 1;
/** Only a file with imported places has this format, so older releases read the others. */
export const IMPORTS_FORMAT = 2;
/** Likewise, for a file with erased fields, or with an erasure of fields. */
export const FIELDS_FORMAT = 3;
export const MANIFEST_NAME = /^manifest\.[\da-f]{32}$/;

/** A store, and where its history came from. */
export interface ArchiveIdentity extends StoreIdentity {
  /**
   * The parent comes first. `position` is the number of events that the store shares with that
   * lineage.
   */
  readonly ancestors: readonly { readonly lineage: string; readonly position: number }[];
}

export interface ArchiveManifest extends ArchiveIdentity {
  /**
   * Proves the key, and that its holder wrote the manifest. Null means that nothing is encrypted.
   */
  readonly keyCheck: string | null;
}

const MANIFEST = z.object({
  clusterId: z.string(),
  lineage: z.string(),
  ancestors: z.array(z.object({ lineage: z.string(), position: z.int().nonnegative() })),
  keyCheck: z.string().nullable(),
});

/** Returns the value of {@link ArchiveManifest.keyCheck}. */
export function keyCheckOf({ clusterId, lineage, ancestors }: ArchiveIdentity, key: Uint8Array): string {
  const facts = [clusterId, lineage, ...ancestors.flatMap((one) => [one.lineage, one.position])];
  return createHmac('sha256', deriveKey(key, lineage, 'manifest'))
    .update(JSON.stringify(facts))
    .digest('hex');
}

/** Returns the file of a new archive. */
export function encodeManifest(identity: ArchiveIdentity, key: Uint8Array | null): { name: string; content: Buffer } {
  const manifest = MANIFEST.parse({ ...identity, keyCheck: key === null ? null : keyCheckOf(identity, key) });
  const content = Buffer.from(`${JSON.stringify({ format: ARCHIVE_FORMAT, ...manifest }, null, 2)}\n`);
  return { name: nameOf(identity.lineage, 'manifest', content), content };
}

/**
 * Returns null if the manifest is damaged. Throws STORAGE_FORMAT_TOO_NEW, which names the archive
 * as `where`.
 */
export function decodeManifest(where: string, name: string, content: Buffer): ArchiveManifest | null {
  const found = parseObject(content.toString());
  const format = found?.['format'];
  // The format is checked first, because a newer format may have other fields and digests.
  if (typeof format === 'number' && format > ARCHIVE_FORMAT) throw tooNew(where, format);
  const { data } = MANIFEST.safeParse(found);
  return data !== undefined && isIntact(data.lineage, name, content) ? data : null;
}

/** Returns the error for something of a newer format. */
export function tooNew(what: string, format: number, newest = ARCHIVE_FORMAT): BackupError {
  const message = `${what} has format ${format}, but this release reads formats up to ${newest}: upgrade graveyar`;
  return new BackupError('STORAGE_FORMAT_TOO_NEW', message);
}

/** Returns how many events two lineages share at their start, or -1 if they are unrelated. */
export function sharedEvents(a: ArchiveIdentity, b: ArchiveIdentity): number {
  const line = ({ lineage, ancestors }: ArchiveIdentity): ArchiveIdentity['ancestors'] => [
    { lineage, position: Infinity },
    ...ancestors,
  ];
  const common = line(a).flatMap((one) =>
    line(b).map((other) => (one.lineage === other.lineage ? Math.min(one.position, other.position) : -1)),
  );
  return Math.max(...common);
}
