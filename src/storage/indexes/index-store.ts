/**
 * The port below the indexes: a manifest, and the numbered blocks of runs. Layout:
 * src/storage/FORMAT.md, "Indexes".
 *
 * Invariant: a stored manifest names each run before its first block is written, and until its last
 * block is deleted. So a crash leaves no block that nobody knows of.
 */
import type { IndexDefinition } from '../../domain/query/index-definition.ts';
import { decodeObject } from '../../lib/text/raw-members.ts';
import { corruption } from '../record/corruption.ts';

/** The facts from which the numbers of a run's blocks follow. */
export interface RunSize {
  /** No two runs of a state ever have the same id. */
  readonly id: number;
  readonly entries: number;
  /** The number of entries in a full block. */
  readonly width: number;
}

/** The sorted entries of the events at first <= position < end. A run never changes. */
export interface Run extends RunSize {
  readonly first: number;
  readonly end: number;
  readonly bytes: number;
  /** Whether an entry has the hash `ANY_VALUE`. */
  readonly hasAnyValue: boolean;
}

export interface IndexManifest {
  readonly nextRun: number;
  /** No run has entries of the content that the erasures below this position have erased. */
  readonly erasedBelow: number;
  /** The runs of an index cover the positions from 0 on, without gaps. */
  readonly indexes: readonly { readonly definition: IndexDefinition; readonly runs: readonly Run[] }[];
  /** The runs that are being written or deleted, with the most entries that they may have. */
  readonly unused: readonly RunSize[];
}

export interface IndexReader {
  /** Returns null if no run was ever begun. */
  readManifest(): Promise<Uint8Array | null>;
  /** Returns the blocks in the given order, with null for a missing one. */
  get(run: number, blocks: readonly number[]): Promise<readonly (Uint8Array | null)[]>;
}

/** After a crash, the store has all writes up to some point. */
export interface IndexStore extends IndexReader {
  /** Rejects unless the next builder is certain to find this manifest, or a later one. */
  writeManifest(manifest: Uint8Array): Promise<void>;
  put(run: number, blocks: ReadonlyMap<number, Uint8Array>): Promise<void>;
  /** Deletes these blocks, and perhaps others of the run. */
  delete(run: number, blocks: readonly number[]): Promise<void>;
  /** Removes the deleted blocks of the runs from <= id < to from the files of the engine. */
  compact?(from: number, to: number, signal: AbortSignal): Promise<void>;
  /** Removes what an older release has left when it deleted the manifest. */
  clear?(): Promise<void>;
}

/** Returns null if there is no manifest. Throws STORAGE_CORRUPT. */
export async function readManifest(reader: IndexReader): Promise<IndexManifest | null> {
  const bytes = await reader.readManifest();
  if (bytes === null) return null;
  const manifest: Partial<IndexManifest> | null = decodeObject(bytes);
  if (!Array.isArray(manifest?.indexes)) throw corruption('manifest of the indexes', 'it has no list of indexes');
  return manifest as IndexManifest;
}
