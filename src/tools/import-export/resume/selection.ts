/**
 * Remembers which events of which store an export selects. For lines of JSON, a hidden file beside
 * the export does that, because programs that read the lines expect only events. It has a digest of
 * the filters, and not their text, which may have to be erased.
 */
import { readFile, realpath, stat, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import type { StoreIdentity } from '../../../domain/store-identity.ts';
import { errorMessage } from '../../../lib/error-message.ts';
import { parseObject } from '../../../lib/text/raw-members.ts';

/** What the hidden file has. */
export interface SavedSelection {
  readonly digest: string;
  /** Releases up to 0.3.0 kept deleted events in some files, which may be their only copy. */
  readonly keepsDeleted: boolean;
  /** Missing in the exports of 0.5.0, whose `!=` passed over objects. */
  readonly seesObjects?: boolean;
  /** Releases before 0.8.0 have saved neither the store nor `--from`. */
  readonly store?: StoreIdentity | undefined;
  readonly from?: number | undefined;
}

/** Returns null if the hidden file is missing or unreadable. The caller must say so. */
export async function savedSelection(file: string): Promise<SavedSelection | null> {
  const { digest, keepsDeleted, seesObjects, store, from } =
    parseObject(await readFile(await pathFor(file), 'utf8').catch(() => '')) ?? {};
  if (typeof digest !== 'string') return null;
  return {
    digest,
    keepsDeleted: keepsDeleted === true,
    seesObjects: seesObjects === true,
    store: store instanceof Object ? (store as StoreIdentity) : undefined,
    from: typeof from === 'number' ? from : undefined,
  };
}

/** Only warns of a failure, because the export itself may be the only writable file. */
export async function saveSelection(file: string, saved: SavedSelection, warn: (text: string) => void): Promise<void> {
  try {
    const found = await stat(file);
    if (found.isFile()) await writeFile(await pathFor(file), JSON.stringify(saved), { mode: found.mode });
  } catch (error) {
    warn(`cannot record the filters for a later --resume: ${errorMessage(error)}`);
  }
}

async function pathFor(file: string): Promise<string> {
  const path = await realpath(file);
  return join(dirname(path), `.${basename(path)}.export`);
}
