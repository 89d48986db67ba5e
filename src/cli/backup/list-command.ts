/**
 * `graveyar backup list`: shows the lineages of a target, and the points in time that each can
 * restore.
 */
import type { Command } from 'commander';
import { MiB } from '../../lib/sizes.ts';
import { printable } from '../../lib/text/printable.ts';
import { counted } from '../../lib/text/quantities.ts';
import type { Archive } from '../../backup/archive.ts';
import { ArchiveDamage } from '../../backup/backup-error.ts';
import type { ArchiveIdentity } from '../../backup/format/manifest.ts';
import { restorableWindows } from '../../backup/restore-points.ts';
import type { RestorableWindow } from '../../backup/restore-points.ts';
import { checkFiles, findMissing } from '../../backup/maintenance/verify-archive.ts';
import { formatEventTime } from '../events/event-time.ts';
import { renderTable } from '../table.ts';
import { write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { addLineagesFlags, openNamed, sizeText, warn, withTarget } from './archive-flags.ts';
import type { LineagesFlags } from './archive-flags.ts';

/**
 * A listing checks only the most recently modified files, up to this many bytes. A file that was
 * altered is among the newest.
 */
const CHECKED_BYTES = 4 * MiB;
const CHECKED_FILES = 64;

/** One lineage in the listing. `--json` prints these field names. */
interface Listed {
  readonly clusterId: string;
  readonly lineage: string;
  readonly parent: ArchiveIdentity['ancestors'][number] | null;
  readonly encrypted: boolean;
  readonly events: number;
  readonly files: number;
  readonly bytes: number;
  /** Whether files are missing at the position `events`. */
  readonly incomplete: boolean;
  /** The damage that shows without reading the whole archive. */
  readonly problems: readonly string[];
  /** Null means that the windows cannot be known without the key. */
  readonly restorable: readonly { from: number; to: number; fromTime: string; toTime: string }[] | null;
}

export function addListCommand(backup: Command, terminal: Terminal): void {
  addLineagesFlags(
    backup.command('list').description('show the archives of a target, and the points in time that each can restore'),
  ).action((flags: LineagesFlags) =>
    withTarget(flags.from, flags, terminal, async (target, key) => {
      const lineages: Listed[] = [];
      const { archives, unusable } = await openNamed(target, key, flags, terminal);
      warn(
        terminal,
        unusable.map(({ error }) => error.message),
      );
      for (const archive of archives) lineages.push(await listed(archive));
      if (flags.json === true) await writeJson(terminal.stdout, { lineages });
      else await write(terminal.stdout, lineages.map(textOf).join('\n'));
    }),
  );
}

/**
 * Returns the names of the files that were modified last, and of those too short for their own
 * index.
 */
function suspects({ files }: Archive): ReadonlySet<string> {
  const names = new Set(
    files
      .filter(({ bytes, streams }) => bytes <= 4 * streams)
      .slice(0, CHECKED_FILES)
      .map(({ name }) => name),
  );
  let sum = 0;
  for (const { name, bytes } of files.toSorted((a, b) => (b.modifiedAt ?? 0) - (a.modifiedAt ?? 0))) {
    if (sum >= CHECKED_BYTES || names.size >= CHECKED_FILES) break;
    names.add(name);
    sum += bytes;
  }
  return names;
}

/**
 * Returns the periods that can be restored. Any damaged file leaves none, because a restore also
 * reads the later files for their erasures.
 */
async function offered(archive: Archive, problems: string[]): Promise<readonly RestorableWindow[] | null> {
  const names = suspects(archive);
  const { damaged, mixed } = await checkFiles(archive, undefined, ({ name }) => names.has(name));
  problems.push(...damaged.values(), ...(mixed === null ? [] : [mixed.message]));
  findMissing(archive, problems, []);
  if (damaged.size > 0) return [];
  if (archive.isLocked) return null;
  try {
    return (await restorableWindows(archive)).filter(({ to }) => to <= (mixed?.position ?? Infinity));
  } catch (error) {
    if (!(error instanceof ArchiveDamage)) throw error;
    problems.push(error.message);
    return [];
  }
}

async function listed(archive: Archive): Promise<Listed> {
  const { clusterId, lineage, ancestors, keyCheck } = archive.manifest;
  const problems: string[] = [];
  const windows = await offered(archive, problems);
  const { files, end } = archive;
  return {
    clusterId,
    lineage,
    parent: ancestors[0] ?? null,
    encrypted: keyCheck !== null,
    events: end,
    files: files.length,
    bytes: files.reduce((sum, { bytes }) => sum + bytes, 0),
    incomplete: end < (archive.mark('end')?.position ?? 0),
    problems,
    restorable:
      windows?.map(({ from, to, fromTime, toTime }) => {
        return { from, to, fromTime: formatEventTime(fromTime), toTime: formatEventTime(toTime) };
      }) ?? null,
  };
}

function textOf({
  clusterId,
  lineage,
  parent,
  encrypted,
  events,
  files,
  bytes,
  incomplete,
  problems,
  restorable,
}: Listed): string {
  const lines = [
    `lineage ${lineage} of cluster ${clusterId}`,
    ...(parent === null ? [] : [`forked from lineage ${parent.lineage} at position ${parent.position}`]),
    `${counted(events, 'event')} in ${counted(files, 'file')}, ${sizeText(bytes)}${encrypted ? ', encrypted' : ''}`,
    ...problems,
    ...(incomplete ? ['later files are missing: run "graveyar backup verify"'] : []),
  ].map(printable);
  if (restorable === null) lines.push('pass the --key-file of this archive to see the restorable points in time');
  else if (restorable.length === 0)
    lines.push(
      problems.length === 0
        ? 'no point in time is restorable yet'
        : 'no point in time is listed as restorable, because of these problems: run "graveyar backup verify"',
    );
  else {
    const rows = restorable.map(({ from, to, fromTime, toTime }) => [fromTime, toTime, `${from} to ${to}`]);
    lines.push(renderTable([{ title: 'RESTORABLE FROM' }, { title: 'TO' }, { title: 'POSITIONS' }], rows));
  }
  return `${lines.join('\n')}\n`;
}
