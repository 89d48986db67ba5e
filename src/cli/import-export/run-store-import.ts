/**
 * `graveyar import --from`: connects to both stores, and shows the progress.
 */
import { readFileSync } from 'node:fs';
import { openTls } from '../../client/connection/open-tls.ts';
import { GraveyarError } from '../../client/index.ts';
import type { GraveyarClient } from '../../client/index.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure, stopIfInterrupted } from '../../runtime/exit/failure.ts';
import { parseConnectionString, PASSWORD_VARIABLE } from '../../tools/import-export/source/connection-string.ts';
import { SourceCalls, SourceError } from '../../tools/import-export/source/source-calls.ts';
import { SourceStore } from '../../tools/import-export/source/source-store.ts';
import { delay } from '../../lib/clock.ts';
import { printable } from '../../lib/text/printable.ts';
import { CommandProgress } from '../progress.ts';
import { withClient } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import { warningsTo } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { checkRelease } from '../../tools/import-export/probes.ts';
import { importStore } from '../../tools/import-export/from-store/import-store.ts';
import type { StoreImportResult } from '../../tools/import-export/from-store/import-store.ts';
import type { StoreImportOptions } from '../../tools/import-export/from-store/move.ts';

/** The flags, as commander passes them. */
export interface StoreImportFlags extends ServerFlags {
  readonly exclude?: readonly string[];
  readonly eventsOnly?: boolean;
  readonly follow?: boolean;
  readonly takeOver?: boolean;
  readonly originalTimes?: boolean;
  readonly dryRun?: boolean;
}

const RETRY_MILLIS = 1000;

/** Imports the store with the connection string `from`. */
export async function runStoreImport(
  from: string,
  flags: StoreImportFlags,
  terminal: Terminal,
): Promise<StoreImportResult & { readonly seconds: number }> {
  const { clock, interrupted } = terminal;
  const { follow = false, eventsOnly = follow, takeOver = false, originalTimes = false, dryRun = false } = flags;
  const calls = openSource(from, terminal);
  const source = new SourceStore(calls);
  let [copied, status, backlogMicros] = [0, '', 0];
  let caughtUpAt: number | null = null;
  // The lag is computed when it is shown, so it also grows while a call hangs.
  const lag = (): string =>
    caughtUpAt === null
      ? `catching up, lag at least ${Math.max(0, Math.round(backlogMicros / 1e6))} s`
      : `lag ${((clock.monotonicMillis() - caughtUpAt) / 1000).toFixed(1)} s`;
  const remark = (): string => (follow ? `${lag()}  ${status}` : status);
  const progress = new CommandProgress({ clock, stream: terminal.stderr, unit: 'events', remark });
  const options: StoreImportOptions = {
    exclude: new Set(flags.exclude),
    eventsOnly,
    follow,
    takeOver,
    originalTimes,
    dryRun,
    clock,
    interrupted,
    onProgress: (events, fraction, lagMicros) => {
      copied = events;
      backlogMicros = lagMicros;
      status = '';
      progress.update(events, caughtUpAt === null ? fraction : null);
    },
    onCaughtUp: (at) => {
      caughtUpAt = at;
      options.onStatus('');
    },
    onWarning: (text) => {
      progress.clear();
      warningsTo(terminal)(printable(text));
    },
    onStatus: (text) => {
      status = text;
      progress.update(copied, null);
    },
  };
  calls.onOutage = options.onStatus;
  try {
    await source.checkAdministrator();
    if (follow) calls.outlastOutages();
    const result = await withClient(flags, terminal, (client) => outlastTarget(source, client, options));
    options.onStatus('');
    return { ...result, seconds: progress.seconds };
  } catch (error) {
    stopIfInterrupted(interrupted);
    throw error instanceof SourceError ? new CommandFailure(error.message) : error;
  } finally {
    calls.close();
    progress.finish();
  }
}

/** An import that follows goes on from its checkpoint when the target is available again. */
async function outlastTarget(
  source: SourceStore,
  client: GraveyarClient,
  options: StoreImportOptions,
): Promise<StoreImportResult> {
  // A wrong address fails here, before any waiting.
  await checkRelease(client);
  for (;;) {
    try {
      return await importStore(source, client, options);
    } catch (error) {
      if (!options.follow || !(error instanceof GraveyarError)) throw error;
      if (!error.retryable && error.code !== 'DEADLINE_EXCEEDED') throw error;
      options.onStatus(`cannot write to this store: ${error.message}`);
      await delay(options.clock, RETRY_MILLIS, options.interrupted);
    }
  }
}

function openSource(from: string, terminal: Terminal): SourceCalls {
  const { clock, environment, interrupted } = terminal;
  try {
    const address = parseConnectionString(from, '--from', environment[PASSWORD_VARIABLE], warningsTo(terminal));
    const { tls } = address;
    const given = Object.entries({ ...tls }).flatMap(([part, path]) =>
      path === null ? [] : [[part, readFileSync(path)] as const],
    );
    const files = tls === null ? null : openTls(Object.fromEntries(given), { clock, warn: () => undefined });
    return new SourceCalls(address, files, clock, interrupted);
  } catch (error) {
    throw new CommandFailure((error as Error).message, EXIT.usage);
  }
}
