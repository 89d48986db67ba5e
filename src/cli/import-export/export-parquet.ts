/**
 * `graveyar export --format parquet`: opens the source and the folder, and updates the folder.
 *
 * Invariant: a folder has one selection of one history. Its source never goes back, because an
 * older source could bring back erased content.
 */
import type { ReadLimits } from '../../client/index.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { counted } from '../../lib/text/quantities.ts';
import { localFilter } from '../events/local-filter.ts';
import { searchOf, warnOfOldMeaning } from '../events/search-flags.ts';
import type { SearchFlags } from '../events/search-flags.ts';
import { CommandProgress } from '../progress.ts';
import { withClient } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import { warningsTo } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { checkBackupRight } from '../../tools/import-export/backup-right.ts';
import { digestOf } from './selection-digest.ts';
import { ExportFolder, START_OVER, withFolder } from '../../tools/import-export/parquet/export-folder.ts';
import type { ExportManifest } from '../../tools/import-export/parquet/export-folder.ts';
import type { ExportSource } from '../../tools/import-export/parquet/export-source.ts';
import { storeSource } from '../../tools/import-export/parquet/store-source.ts';
import { updateFolder } from '../../tools/import-export/parquet/update-folder.ts';

export interface ParquetFlags extends ServerFlags, SearchFlags {
  readonly from?: number;
  readonly partial?: boolean;
  readonly archive?: string;
  readonly lineage?: string;
  readonly keyFile?: string;
}

const PARTIAL_NOTE =
  'note: the folder has only what the user may read; if the user gains rights, later exports do not add the earlier events';

/** Creates or updates the export in the folder `path`. */
export async function exportParquet(
  path: string,
  flags: ParquetFlags,
  limits: ReadLimits,
  terminal: Terminal,
): Promise<void> {
  if (path === '-' || /^\w+:\/\//.test(path)) {
    throw new CommandFailure(`--format parquet writes to a local folder, and cannot write to ${path}`, EXIT.usage);
  }
  const selection = await searchOf(flags, undefined, terminal);
  const passesFilter = localFilter(selection.filter);
  const selects = (event: RecordedEvent): boolean => passesFilter(event) && (selection.matches?.(event) ?? true);
  const { clock, stderr, interrupted } = terminal;
  const exportFrom = (source: ExportSource): Promise<void> =>
    withFolder(path, async (found) => {
      const folder = new ExportFolder(path, await manifestFor(path, found, source, flags));
      if (folder.manifest.seesObjects !== true) warnOfOldMeaning(path, flags, terminal);
      const hadMatches = folder.manifest.files.length > 0;
      for (const foreign of await folder.foreignFiles()) {
        warningsTo(terminal)(
          `${foreign} is not part of the export: queries over the folder may read this file, and erasures are not applied to it`,
        );
      }
      const progress = new CommandProgress({ clock, stream: stderr, unit: 'events' });
      const lines: string[] = [];
      try {
        const report = (line: string): number => lines.push(line);
        const count = await updateFolder({ folder, source, selects, progress, interrupted, report });
        report(`exported ${counted(count, 'event')} in ${progress.seconds.toFixed(1)} s`);
        if (folder.manifest.isPartial) report(PARTIAL_NOTE);
        if (flags.archive !== undefined) selection.onFindings(passesFilter.findings?.(), count === 0);
      } finally {
        progress.finish();
        for (const line of lines) stderr.write(`${line}\n`);
        selection.printWarnings(false, hadMatches);
      }
    });
  if (flags.archive === undefined) {
    return withClient(flags, terminal, async (client) => {
      if (selection.filter === null && flags.partial !== true) await checkBackupRight(client, limits);
      await exportFrom(await storeSource(client, selection, limits));
    });
  }
  const { withArchive } = await import('../backup/archive-flags.ts');
  const { shortfallOf } = await import('../../backup/restore-points.ts');
  const { archiveSource } = await import('../../tools/import-export/parquet/archive-source.ts');
  await withArchive({ ...flags, from: flags.archive }, terminal, async (archive) => {
    for (const shortfall of shortfallOf(archive)) warningsTo(terminal)(shortfall);
    await exportFrom(await archiveSource(archive, selects));
  });
}

/** Returns the manifest with which this export begins. Rejects if it cannot continue `found`. */
async function manifestFor(
  path: string,
  found: ExportManifest | null,
  source: ExportSource,
  flags: ParquetFlags,
): Promise<ExportManifest> {
  const { store, edition, end } = source;
  const selection = digestOf(flags, flags.from);
  const conflict = found && (await conflictOf(found, source, selection));
  if (conflict !== null) throw new CommandFailure(`cannot continue ${path}: ${conflict} ${START_OVER}`, EXIT.conflict);
  const empty = {
    selection,
    seesObjects: true,
    isPartial: source.mayRead !== null,
    removalsEnd: 0,
    next: flags.from ?? 0,
  };
  // A restore may undo a deletion that happened during the last export, and so lies beyond its end.
  const isCurrent = found?.store.lineage === store.lineage && found.edition === edition;
  const files = found?.files.map((file) => (isCurrent ? file : { ...file, version: 'outdated' })) ?? [];
  return { format: 1, ...(found ?? empty), store, edition, files, end, newest: await source.newestBelow(end) };
}

/** Returns the start of a refusal, or null if the source and the flags fit the folder. */
async function conflictOf(found: ExportManifest, source: ExportSource, selection: string): Promise<string | null> {
  const { store, end, newest, isPartial } = found;
  if (selection !== found.selection) return 'it was exported with other filters or another --from; repeat those, or';
  if (!(await source.continues(store, end))) {
    return `it is from another store, or from before a restore (cluster ${store.clusterId}, lineage ${store.lineage});`;
  }
  if (isPartial !== (source.mayRead !== null)) {
    return `it was exported ${isPartial ? 'without' : 'with'} the action "backup" on *; use the same rights, or`;
  }
  if (source.end < end) {
    return `it reaches position ${end}, but the source ends at ${source.end}. If the source is an archive, wait for the next backup. If the store was rolled back to older data,`;
  }
  const now = newest && (await source.newestBelow(newest.position + 1));
  if (newest === null || now === null) return null;
  // The event may have been removed since, but no event before it can be younger.
  const fits =
    now.position === newest.position ? now.createdAt === newest.createdAt : now.createdAt <= newest.createdAt;
  return fits
    ? null
    : `the store was rolled back to older data, and has a different event at position ${now.position};`;
}
