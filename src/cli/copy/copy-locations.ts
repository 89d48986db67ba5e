/**
 * Opens the engines of stores that offline commands read or write.
 */
import { copyStore } from '../../tools/copy/copy-store.ts';
import type { CopyOptions, CopyReport } from '../../tools/copy/copy-store.ts';
import { openCqlSource } from '../../tools/copy/cql-source.ts';
import { openCqlTarget } from '../../tools/copy/cql-target.ts';
import { openDirectorySource } from '../../tools/copy/directory-source.ts';
import { contentAt, openDirectoryTarget } from '../../tools/copy/directory-target.ts';
import { CopyRefused } from '../../tools/copy/ports.ts';
import type { CopyPurpose, CopySource, CopyTarget, PlaceContent } from '../../tools/copy/ports.ts';
import type { Settings } from '../../runtime/config/settings.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import type { Clock } from '../../lib/clock.ts';
import { randomFraction } from '../../lib/random.ts';
import { useDatabase } from '../../server/connect-database.ts';
import { STORE } from '../../server/open-cql-member.ts';
import type { CheckProgress } from '../../storage/check/check-directory.ts';
import { checkKeyspace } from '../../storage/cql/check/check-keyspace.ts';
import type { KeyspaceReport } from '../../storage/cql/check/check-keyspace.ts';
import type { CqlTables } from '../../storage/cql/control-table.ts';
import { copyNoteIn } from '../../storage/cql/copy-claim.ts';
import { withDatabaseAdvice } from '../../storage/cql/database-damage.ts';
import { agreeOnConsistency, checkConsistency } from '../../storage/cql/driver/agreed-consistency.ts';
import { checkDatabase, checkTables } from '../../storage/cql/driver/check-database.ts';
import { followReplication } from '../../storage/cql/driver/replication.ts';
import { databaseTables } from '../../storage/cql/driver/database-tables.ts';
import { askWithin } from '../../storage/cql/until-answered.ts';
import { fillDirectory } from '../../storage/files/directory/fill-directory.ts';
import type { StoreLocation } from './store-location.ts';

/** How long a database may be unreachable. Longer than in servers, as no client is waiting. */
const ANSWER_MILLIS = 120_000;

/** Opens the target for a purpose. */
type OpenTarget = (purpose: CopyPurpose) => Promise<CopyTarget>;

/** Rejects with errors that `describeFailure` can explain, and with the signal's reason. */
export function copyLocations(
  from: StoreLocation,
  to: StoreLocation,
  clock: Clock,
  options: CopyOptions,
): Promise<CopyReport> {
  return fillPlace(to, () =>
    useSource(from, clock, options.signal, (source) =>
      useTarget(to, clock, options.signal, (open) => copyStore(source, open, options)),
    ),
  );
}

/** Runs the whole of a command that fills the place, as `fillDirectory` does. */
export function fillPlace<T>(place: StoreLocation, work: () => Promise<T>): Promise<T> {
  return place.kind === 'directory' ? fillDirectory(place.path, work) : work();
}

/** Runs `work` with a store that it only reads. Rejects like {@link copyLocations}. */
export function useSource<T>(
  from: StoreLocation,
  clock: Clock,
  signal: AbortSignal,
  work: (source: CopySource) => Promise<T>,
): Promise<T> {
  const use = (source: CopySource): Promise<T> => work(source).finally(() => source.close());
  return asking(clock, signal, async ({ ask }) => {
    if (from.kind === 'directory') return use(await openDirectorySource(from.path));
    return useTables(from.settings, async (tables) => use(await openCqlSource(tables, ask))).catch((error: unknown) => {
      // Damage is most likely in the source: a target is new.
      throw withDatabaseAdvice(error);
    });
  });
}

/** Runs `work`, which opens and closes the target. Rejects like {@link copyLocations}. */
export function useTarget<T>(
  to: StoreLocation,
  clock: Clock,
  signal: AbortSignal,
  work: (open: OpenTarget) => Promise<T>,
): Promise<T> {
  return asking(clock, signal, (parts) =>
    to.kind === 'directory'
      ? work((purpose) => openDirectoryTarget(to.path, purpose))
      : useTables(to.settings, (tables) => work((purpose) => openCqlTarget(tables, parts, purpose))),
  );
}

/** Checks the store in a keyspace, which it only reads. Rejects like {@link copyLocations}. */
export function checkPlace(
  settings: Settings,
  clock: Clock,
  signal: AbortSignal,
  onProgress: CheckProgress,
): Promise<KeyspaceReport> {
  return asking(clock, signal, ({ ask }) =>
    useDatabase(settings, undefined, async (session) => {
      const { schema } = await checkTables(session);
      await followReplication(session);
      await checkConsistency(session);
      return checkKeyspace(databaseTables(session, STORE, schema), ask, session.keyspace, onProgress);
    }),
  );
}

/** What the place holds. Changes nothing. */
export async function contentOf(place: StoreLocation, clock: Clock, signal: AbortSignal): Promise<PlaceContent> {
  if (place.kind === 'directory') return contentAt(place.path);
  const record = await asking(clock, signal, ({ ask }) =>
    useTables(place.settings, ({ control }) => ask(() => control.read())),
  );
  if (record === null) return 'nothing';
  return copyNoteIn(record) === null ? 'store' : 'incomplete';
}

async function asking<T>(
  clock: Clock,
  signal: AbortSignal,
  work: (parts: Parameters<typeof openCqlTarget>[1]) => Promise<T>,
): Promise<T> {
  const retries = { clock, random: randomFraction };
  // Cancels prefetches, which would keep the process alive.
  const ended = new AbortController();
  const end = (): void => {
    ended.abort();
  };
  signal.addEventListener('abort', end, { once: true });
  try {
    return await work({ ask: askWithin(retries, ended.signal, ANSWER_MILLIS), retries });
  } catch (error) {
    signal.throwIfAborted();
    throw error instanceof CopyRefused ? new CommandFailure(error.message, EXIT.conflict, { cause: error }) : error;
  } finally {
    signal.removeEventListener('abort', end);
    end();
  }
}

function useTables<T>(settings: Settings, work: (tables: CqlTables) => Promise<T>): Promise<T> {
  return useDatabase(settings, undefined, async (session) => {
    const { schema } = await checkDatabase(session, settings);
    await followReplication(session);
    await agreeOnConsistency(session);
    return work(databaseTables(session, STORE, schema));
  });
}
