/**
 * `graveyar import --from`: connects to both stores, and shows the progress.
 */
import { readFileSync } from 'node:fs';
import { openTls } from '../../../client/connection/open-tls.ts';
import { EXIT } from '../../../exit/exit-code.ts';
import { CommandFailure, stopIfInterrupted } from '../../../exit/failure.ts';
import { parseConnectionString, PASSWORD_VARIABLE } from '../../../grpc/kurrent/source/connection-string.ts';
import { SourceError, SourceStore } from '../../../grpc/kurrent/source/source-store.ts';
import { Progress } from '../../progress.ts';
import { withClient } from '../../server-address.ts';
import type { ServerFlags } from '../../server-address.ts';
import { warningsTo } from '../../terminal.ts';
import type { Terminal } from '../../terminal.ts';
import { importStore } from './import-store.ts';
import type { StoreImportResult } from './import-store.ts';

/** The flags, as commander passes them. */
export interface StoreImportFlags extends ServerFlags {
  readonly exclude?: readonly string[];
  readonly eventsOnly?: boolean;
  readonly originalTimes?: boolean;
  readonly dryRun?: boolean;
}

/** Imports the store with the connection string `from`. */
export async function runStoreImport(
  from: string,
  flags: StoreImportFlags,
  terminal: Terminal,
): Promise<StoreImportResult & { readonly seconds: number }> {
  const { clock, interrupted } = terminal;
  const { exclude = [], eventsOnly = false, originalTimes = false, dryRun = false } = flags;
  const source = openSource(from, terminal);
  const progress = new Progress({ clock, stream: terminal.stderr, unit: 'events' });
  const options = {
    exclude,
    eventsOnly,
    originalTimes,
    dryRun,
    interrupted,
    onProgress: progress.update.bind(progress),
  };
  try {
    await source.checkAdministrator();
    const result = await withClient(flags, terminal, (client) => importStore(source, client, options));
    progress.update(result.events, 1);
    return { ...result, seconds: progress.seconds };
  } catch (error) {
    stopIfInterrupted(interrupted);
    throw error instanceof SourceError ? new CommandFailure(`${error.message}\nimport again to continue`) : error;
  } finally {
    progress.finish();
  }
}

function openSource(from: string, terminal: Terminal): SourceStore {
  const { clock, environment, interrupted } = terminal;
  try {
    const address = parseConnectionString(from, '--from', environment[PASSWORD_VARIABLE], warningsTo(terminal));
    const { tls } = address;
    const given = Object.entries({ ...tls }).flatMap(([part, path]) =>
      path === null ? [] : [[part, readFileSync(path)] as const],
    );
    const files = tls === null ? null : openTls(Object.fromEntries(given), { clock, warn: () => undefined });
    return new SourceStore(address, files, clock, interrupted);
  } catch (error) {
    throw new CommandFailure((error as Error).message, EXIT.usage);
  }
}
