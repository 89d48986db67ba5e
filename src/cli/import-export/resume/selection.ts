/**
 * Remembers which events an export selects. For lines of JSON, a hidden file beside the export does
 * that, because programs that read the lines expect only events. It has a digest of the filters,
 * and not their text, which may have to be erased.
 */
import { hash } from 'node:crypto';
import { readFile, realpath, stat, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { Command } from 'commander';
import { errorMessage } from '../../../lib/error-message.ts';
import { parseObject } from '../../../lib/text/raw-members.ts';
import { eventTimeOf } from '../../events/event-time.ts';
import { addSearchFlags } from '../../events/search-flags.ts';
import type { SearchFlags } from '../../events/search-flags.ts';

/** What the hidden file has. */
export interface SavedSelection {
  readonly digest: string;
  /** Releases up to 0.3.0 kept deleted events in some files, which may be their only copy. */
  readonly keepsDeleted: boolean;
}

/** Returns null if the hidden file is missing or unreadable. The caller must say so. */
export async function savedSelection(file: string): Promise<SavedSelection | null> {
  const { digest, keepsDeleted } = parseObject(await readFile(await pathFor(file), 'utf8').catch(() => '')) ?? {};
  return typeof digest === 'string' ? { digest, keepsDeleted: keepsDeleted === true } : null;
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

/** The digest depends neither on the order of the flags, nor on flags that later releases add. */
export function digestOf(flags: SearchFlags, from = 0): string {
  const names = addSearchFlags(new Command()).options.map((option) => option.attributeName() as keyof SearchFlags);
  // The same text may mean another time in another time zone.
  const resolved = (name: string, value: unknown): unknown =>
    name === 'since' || name === 'before' ? eventTimeOf(name, String(value)) : value;
  const given = names
    .filter((name) => name !== 'system')
    .flatMap((name) => [flags[name] ?? []].flat().map((value) => JSON.stringify([name, resolved(name, value)])));
  return hash('sha256', JSON.stringify([from, ...new Set(given.sort())]));
}

async function pathFor(file: string): Promise<string> {
  const path = await realpath(file);
  return join(dirname(path), `.${basename(path)}.export`);
}
