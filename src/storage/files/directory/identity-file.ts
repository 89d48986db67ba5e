/**
 * Reads and writes the identity file.
 */
import type { FileSystem } from '../file-system.ts';
import type { Identity } from './identity.ts';
import { decodeIdentity, encodeIdentity } from './identity.ts';
import { textFile } from './text-file.ts';

export const IDENTITY_FILE = 'identity.json';
/** The next identity, until it replaces the old one. */
export const NEW_IDENTITY_FILE = `${IDENTITY_FILE}.new`;

/**
 * The identity of the directory at `path`, which must have one. Takes no lock, so inspection tools
 * can use it. Throws STORAGE_CORRUPT, STORAGE_FORMAT_TOO_NEW and STORAGE_IO.
 */
export async function readIdentity(fileSystem: FileSystem, path: string): Promise<Identity> {
  const text = await textFile(fileSystem, path, IDENTITY_FILE).read();
  return decodeIdentity(text ?? '', `${path}/${IDENTITY_FILE}`);
}

/** Replaces the identity. Durable when it resolves; a crash leaves the old one or the new one. */
export async function writeIdentity(fileSystem: FileSystem, path: string, identity: Identity): Promise<void> {
  await textFile(fileSystem, path, IDENTITY_FILE).write(encodeIdentity(identity));
}
