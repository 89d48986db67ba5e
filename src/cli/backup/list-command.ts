/**
 * `graveyar backup list`: the lineages of a target, and the moments that each can restore.
 */
import type { Command } from 'commander';
import { printable } from '../../lib/text/printable.ts';
import { counted } from '../../lib/text/quantities.ts';
import { Archive } from '../../transfer/backup/archive.ts';
import { keyCheckOf } from '../../transfer/backup/format/manifest.ts';
import type { ArchiveIdentity, Manifest } from '../../transfer/backup/format/manifest.ts';
import { restorableWindows } from '../../transfer/backup/moments.ts';
import { listLineages, openArchive } from '../../transfer/backup/open-archive.ts';
import type { BackupTarget } from '../../transfer/backup/target/target.ts';
import { formatEventTime } from '../events/event-time.ts';
import { renderTable } from '../table.ts';
import { write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { addArchiveFlags, sizeText, withTarget } from './archive-flags.ts';
import type { ArchiveFlags } from './archive-flags.ts';

/** `--json` prints these names. */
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
  /** Null: unknown without the key. */
  readonly restorable: readonly { from: number; to: number; fromTime: string; toTime: string }[] | null;
}

/** Adds the command. */
export function addListCommand(backup: Command, terminal: Terminal): void {
  addArchiveFlags(
    backup.command('list').description('show the archives of a target, and their restorable moments'),
  ).action((flags: ArchiveFlags) =>
    withTarget(flags.from, flags, terminal, async (target, key) => {
      const lineages: Listed[] = [];
      for (const archive of await archivesIn(target, flags.lineage ?? null, key)) lineages.push(await listed(archive));
      if (flags.json === true) await writeJson(terminal.stdout, { lineages });
      else await write(terminal.stdout, lineages.map(textOf).join('\n'));
    }),
  );
}

/** Lineages may have different keys, so a key must only fit one of them. */
async function archivesIn(target: BackupTarget, lineage: string | null, key: Uint8Array | null): Promise<Archive[]> {
  const manifests = (await listLineages(target)).filter((one) => lineage === null || one.lineage === lineage);
  const fits = (manifest: Manifest): boolean => key !== null && manifest.keyCheck === keyCheckOf(manifest, key);
  // It fails, and says why.
  if (key === null ? manifests.length === 0 : !manifests.some(fits)) {
    return [await openArchive(target, { lineage: lineage ?? manifests[0]?.lineage ?? null, key })];
  }
  const archives = manifests.map((manifest) => new Archive(target, manifest, fits(manifest) ? key : null));
  for (const archive of archives) await archive.refresh();
  return archives.sort((a, b) => a.lastTime - b.lastTime);
}

async function listed(archive: Archive): Promise<Listed> {
  const { clusterId, lineage, ancestors, keyCheck } = archive.manifest;
  const windows = keyCheck !== null && archive.key === null ? null : await restorableWindows(archive);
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
  restorable,
}: Listed): string {
  const lines = [
    `lineage ${lineage} of cluster ${clusterId}`,
    ...(parent === null ? [] : [`forked from lineage ${parent.lineage} at position ${parent.position}`]),
    `${counted(events, 'event')} in ${counted(files, 'file')}, ${sizeText(bytes)}${encrypted ? ', encrypted' : ''}`,
    ...(incomplete ? ['later files are missing: run "graveyar backup verify"'] : []),
  ].map(printable);
  if (restorable === null) lines.push('its --key-file shows the restorable moments');
  else if (restorable.length === 0) lines.push('no moment is restorable yet');
  else {
    const rows = restorable.map(({ from, to, fromTime, toTime }) => [fromTime, toTime, `${from} to ${to}`]);
    lines.push(renderTable([{ title: 'RESTORABLE FROM' }, { title: 'TO' }, { title: 'POSITIONS' }], rows));
  }
  return `${lines.join('\n')}\n`;
}
