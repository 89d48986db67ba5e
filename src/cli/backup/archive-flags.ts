/**
 * The flags that the `backup` commands share, and the target and archive that they name.
 */
import type { Command } from 'commander';
import { listArgument } from '../../runtime/config/warnings/flag-warnings.ts';
import { printable } from '../../lib/text/printable.ts';
import type { Archive } from '../../backup/archive.ts';
import { ArchiveDamage } from '../../backup/backup-error.ts';
import { openLineages, openNewest } from '../../backup/choose-lineage.ts';
import type { Lineages } from '../../backup/choose-lineage.ts';
import { readKeyFile } from '../../backup/format/encryption.ts';
import { assertKey, openWithoutManifest } from '../../backup/open-archive.ts';
import { openTarget } from '../../backup/targets/open-target.ts';
import type { BackupTarget } from '../../backup/targets/target.ts';
import type { Terminal } from '../terminal.ts';

/** The flags of {@link addKeyFlags}. */
export interface KeyFlags {
  readonly keyFile?: string;
  readonly json?: boolean;
}

/** The flags of {@link addArchiveFlags}. */
export interface ArchiveFlags extends KeyFlags {
  readonly from: string;
  readonly lineage?: string;
}

/** The flags of {@link addLineagesFlags}. */
export interface LineagesFlags extends KeyFlags {
  readonly from: string;
  readonly lineage?: readonly string[];
}

const FROM_HELP = 'where the archive is: a directory, s3://bucket/prefix or azure://account/container/prefix';

/** Adds `--key-file` and `--json`. */
export function addKeyFlags(command: Command): Command {
  return command
    .option('--key-file <path>', 'file with the key of an encrypted archive; "openssl rand -hex 32" creates a key')
    .option('--json', 'print JSON');
}

/** Adds the flags that name an existing archive. */
export function addArchiveFlags(command: Command): Command {
  command
    .requiredOption('--from <target>', FROM_HELP)
    .option('--lineage <id>', 'use the archive of this lineage (default: the newest lineage)');
  return addKeyFlags(command);
}

/** Adds the flags that name some or all archives of a target. */
export function addLineagesFlags(command: Command): Command {
  command
    .requiredOption('--from <target>', FROM_HELP)
    .option('--lineage <id>', 'use only the archive of this lineage; repeatable (default: all lineages)', listArgument);
  return addKeyFlags(command);
}

/** Runs `work` with a target that it closes afterwards. */
export async function withTarget<T>(
  url: string,
  { keyFile }: KeyFlags,
  { clock, environment, interrupted: signal }: Terminal,
  work: (target: BackupTarget, key: Uint8Array | null) => Promise<T>,
): Promise<T> {
  const key = keyFile === undefined ? null : await readKeyFile(keyFile);
  const target = await openTarget(url, { clock, environment, signal });
  try {
    return await work(target, key);
  } finally {
    target.close();
  }
}

/** Runs `work` with the archive that the flags name, or else with the newest. */
export function withArchive<T>(
  flags: ArchiveFlags & { readonly salvage?: boolean },
  terminal: Terminal,
  work: (archive: Archive) => Promise<T>,
): Promise<T> {
  const { from, lineage = null, salvage = false } = flags;
  return withTarget(from, flags, terminal, async (target, key) => {
    const archive = await openNewest(target, { lineage, key }, (text) => warn(terminal, [text])).catch(
      (error: unknown) => {
        if (!salvage || lineage === null || !(error instanceof ArchiveDamage)) throw error;
        warn(terminal, ['the archive has no intact manifest, so its cluster id is unknown: --cluster-id sets one']);
        return openWithoutManifest(target, lineage, key);
      },
    );
    return work(archive);
  });
}

/**
 * Opens the archives that the flags name, or else all. The last named lineage must exist. An
 * earlier one gets a warning if it does not, because released versions never looked at it.
 */
export async function openNamed(
  target: BackupTarget,
  key: Uint8Array | null,
  { lineage = [] }: LineagesFlags,
  terminal: Terminal,
): Promise<Lineages> {
  const earlier = lineage.slice(0, -1);
  const found = await openLineages(target, { lineage: lineage.at(-1) ?? null, key }, earlier);
  for (const name of earlier) {
    if (found.archives.some(({ manifest }) => manifest.lineage === name)) continue;
    warn(terminal, [`--lineage: ${target.url} has no lineage ${name}, so that value is ignored`]);
  }
  return found;
}

/** Runs `work` with the archives of {@link openNamed}. At least one of them is unlocked. */
export function withLineages<T>(
  flags: LineagesFlags,
  terminal: Terminal,
  work: (found: Lineages) => Promise<T>,
): Promise<T> {
  return withTarget(flags.from, flags, terminal, async (target, key) => {
    const found = await openNamed(target, key, flags, terminal);
    if (found.archives.every(({ isLocked }) => isLocked)) {
      for (const { manifest } of found.archives) assertKey(target, manifest, key);
    }
    return work(found);
  });
}

/** Prints each warning on standard error. */
export function warn({ stderr }: Terminal, warnings: readonly string[]): void {
  for (const warning of warnings) stderr.write(`graveyar: ${printable(warning)}\n`);
}

/** Formats a size for people: `812 B`, `3.4 MiB`. */
export function sizeText(bytes: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  const power = units.findLastIndex((_, i) => i === 0 || bytes >= 1024 ** i);
  return `${(bytes / 1024 ** power).toFixed(power === 0 ? 0 : 1)} ${units[power] ?? ''}`;
}
