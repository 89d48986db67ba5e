/**
 * Creates a data directory, or repeats an interrupted creation.
 *
 * Invariants: the identity file is written last. A directory that has content but no identity is
 * refused, unless its creation was interrupted. Layout: src/storage/FORMAT.md, section "Data
 * directory".
 */
import { randomInt, randomUUID } from 'node:crypto';

import { StoreError } from '../../../domain/errors.ts';
import { emptyDirectory } from '../empty-directory.ts';
import type { FileSystem } from '../file-system.ts';
import { IDENTITY_FILE, NEW_IDENTITY_FILE, writeIdentity } from './identity-file.ts';
import type { Identity } from './identity.ts';
import { newMember } from './identity.ts';
import { textFile } from './text-file.ts';

export const LOCK_FILE = 'lock';
/** Exists from the first to the last step of creation. */
const CREATING_FILE = 'creating';
/**
 * Content of `creating` after a cluster member discarded the directory: the next member waits to be
 * added to a cluster. Otherwise the file is empty, so damaged content means the same.
 */
const SUCCESSOR = 'successor';
/** Only a restore, a copy or a fork may create a directory that has this file. */
export const INCOMPLETE_FILE = 'incomplete';
export const LOG_DIRECTORY = 'log';
export const STATE_DIRECTORY = 'state';
export const BUNDLE_DIRECTORY = 'bundles';
/** Names that may exist in an unused directory. The root of an ext4 volume has `lost+found`. */
const HARMLESS_NAMES: ReadonlySet<string> = new Set([LOCK_FILE, INCOMPLETE_FILE, `${CREATING_FILE}.new`, 'lost+found']);

/** Ids are below this: the largest range that node:crypto draws from uniformly. */
const ID_LIMIT = 2 ** 48 - 1;

/** The paths in a data directory, and the identity of its member. */
export interface DataDirectoryPaths {
  readonly path: string;
  /** Only for the segment log. */
  readonly logPath: string;
  /** Only for the key-value store. */
  readonly statePath: string;
  readonly identity: Identity;
}

export interface CreationOptions {
  /**
   * Overrides parts of the new identity. Other ids are random; without `clusterId`, the directory
   * starts its own cluster.
   */
  readonly newIdentity?: Partial<Identity>;
  /**
   * Creates what every directory must contain, such as an empty log. Runs before the identity is
   * written, so a log that is missing later is known to be lost. May run again after a crash, with
   * `log` and `state` emptied.
   */
  readonly initialise?: (directory: DataDirectoryPaths) => Promise<void>;
}

/** The paths in the directory at `path`. */
export function pathsOf(path: string, identity: Identity): DataDirectoryPaths {
  return { path, logPath: `${path}/${LOG_DIRECTORY}`, statePath: `${path}/${STATE_DIRECTORY}`, identity };
}

/** A random id for a member or a log, at least 1. */
export function newId(): number {
  return randomInt(1, ID_LIMIT);
}

/**
 * Creates the directory at `path`, which must exist and be locked. Throws STORAGE_CORRUPT if it has
 * other content, and IDENTITY_CONFLICT if a command has begun to fill it.
 */
export async function createDirectory(
  fileSystem: FileSystem,
  path: string,
  { newIdentity, initialise }: CreationOptions,
): Promise<Identity> {
  if (newIdentity?.forking !== true && (await fileSystem.exists(`${path}/${INCOMPLETE_FILE}`))) {
    const advice =
      'run the same "graveyar backup restore", "graveyar copy" or "graveyar cluster fork" again; for an empty store, empty the directory';
    const message = `${path} is an incomplete copy: ${advice}`;
    throw new StoreError('IDENTITY_CONFLICT', message, { path, advice });
  }
  const identity = {
    ...newMember({ memberId: newId(), logId: newId(), clusterId: randomUUID() }),
    ...newIdentity,
    ...((await awaitsSuccessor(fileSystem, path)) ? { clusterId: null } : {}),
  };
  const paths = pathsOf(path, identity);
  if (await fileSystem.exists(`${path}/${CREATING_FILE}`)) {
    // An interrupted creation belongs to an identity that was never written.
    await emptyDirectory(fileSystem, paths.logPath);
    await emptyDirectory(fileSystem, paths.statePath);
  } else {
    await refuseContent(fileSystem, path);
    await markCreation(fileSystem, path, '');
  }
  await fileSystem.makeDirectory(paths.logPath);
  await fileSystem.makeDirectory(paths.statePath);
  await fileSystem.syncDirectory(path);
  await initialise?.(paths);
  await writeIdentity(fileSystem, path, identity);
  await removeLeftovers(fileSystem, path);
  return identity;
}

/**
 * Discards all data and marks the directory as not yet created. The next opening empties it and
 * creates it for a new member, which waits to be added to a cluster. Durable when it resolves.
 */
export async function discardDirectory(fileSystem: FileSystem, path: string): Promise<void> {
  await markCreation(fileSystem, path, SUCCESSOR);
  await fileSystem.unlink(`${path}/${IDENTITY_FILE}`);
  await fileSystem.syncDirectory(path);
}

/**
 * Removes the files that an interrupted creation or identity write left next to a valid identity.
 */
export async function removeLeftovers(fileSystem: FileSystem, path: string): Promise<void> {
  await fileSystem.unlink(`${path}/${CREATING_FILE}`);
  await fileSystem.unlink(`${path}/${INCOMPLETE_FILE}`);
  await fileSystem.unlink(`${path}/${NEW_IDENTITY_FILE}`);
  await fileSystem.syncDirectory(path);
}

/** Returns whether a member has discarded the directory, and is about to join its cluster again. */
export async function awaitsSuccessor(fileSystem: FileSystem, path: string): Promise<boolean> {
  return ((await textFile(fileSystem, path, CREATING_FILE).read()) ?? '') !== '';
}

/** Returns whether the existing directory has no content that matters. */
export async function isUnused(fileSystem: FileSystem, path: string): Promise<boolean> {
  return (await fileSystem.list(path)).every((name) => HARMLESS_NAMES.has(name));
}

/** Returns whether opening the existing directory would create a data directory in it. */
export async function isCreatable(fileSystem: FileSystem, path: string): Promise<boolean> {
  if (await fileSystem.exists(`${path}/${IDENTITY_FILE}`)) return false;
  return (await fileSystem.exists(`${path}/${CREATING_FILE}`)) || isUnused(fileSystem, path);
}

/** Returns whether a server without other members would begin a new store at this path. */
export async function createsStore(fileSystem: FileSystem, path: string): Promise<boolean> {
  if (!(await fileSystem.exists(path))) return true;
  return (await isCreatable(fileSystem, path)) && !(await awaitsSuccessor(fileSystem, path));
}

/** Throws STORAGE_CORRUPT unless the directory, which has no identity, is unused. */
export async function refuseContent(fileSystem: FileSystem, path: string): Promise<void> {
  const names = await fileSystem.list(path);
  const unexpected = names.find((name) => !HARMLESS_NAMES.has(name));
  if (unexpected === undefined) return;
  const advice = `If it is a data directory, put ${IDENTITY_FILE} back, or run "graveyar backup restore" into a new one; otherwise use an empty directory.`;
  const message = `${path} contains ${unexpected} but no ${IDENTITY_FILE}. ${advice}`;
  throw new StoreError('STORAGE_CORRUPT', message, { path, advice });
}

async function markCreation(fileSystem: FileSystem, path: string, text: string): Promise<void> {
  await textFile(fileSystem, path, CREATING_FILE).write(text);
  const slash = path.lastIndexOf('/');
  if (slash > 0) await fileSystem.syncDirectory(path.slice(0, slash));
}
