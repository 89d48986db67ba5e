/**
 * Opens the engines of both ends of a copy, and runs it.
 */
import { copyStore } from '../../transfer/copy/copy-store.ts';
import type { CopyOptions, CopyReport } from '../../transfer/copy/copy-store.ts';
import { openCqlSource } from '../../transfer/copy/cql-source.ts';
import { openCqlTarget } from '../../transfer/copy/cql-target.ts';
import { openDirectorySource } from '../../transfer/copy/directory-source.ts';
import { openDirectoryTarget } from '../../transfer/copy/directory-target.ts';
import { CopyRefused } from '../../transfer/copy/ports.ts';
import type { CopySource } from '../../transfer/copy/ports.ts';
import type { Settings } from '../../config/settings.ts';
import { EXIT } from '../../exit/exit-code.ts';
import { CommandFailure } from '../../exit/failure.ts';
import type { Clock } from '../../lib/clock.ts';
import { randomFraction } from '../../lib/random.ts';
import { useDatabase } from '../../server/connect-database.ts';
import { STORE } from '../../server/open-cql-member.ts';
import type { CqlTables } from '../../storage/cql/control-table.ts';
import { withDatabaseAdvice } from '../../storage/cql/database-damage.ts';
import { agreeOnConsistency } from '../../storage/cql/driver/agreed-consistency.ts';
import { checkDatabase } from '../../storage/cql/driver/check-database.ts';
import { databaseTables } from '../../storage/cql/driver/database-tables.ts';
import { askWithin } from '../../storage/cql/until-answered.ts';
import type { StorePlace } from './store-place.ts';

/** How long a database may be unreachable. Longer than in servers, as no client is waiting. */
const ANSWER_MILLIS = 120_000;

/** Rejects with errors that `describeFailure` can explain, and with the signal's reason. */
export async function copyPlaces(
  from: StorePlace,
  to: StorePlace,
  clock: Clock,
  options: CopyOptions,
): Promise<CopyReport> {
  const retries = { clock, random: randomFraction };
  // Cancels prefetches, which would keep the process alive.
  const ended = new AbortController();
  const end = (): void => {
    ended.abort();
  };
  options.signal.addEventListener('abort', end, { once: true });
  const ask = askWithin(retries, ended.signal, ANSWER_MILLIS);
  const copy = (source: CopySource): Promise<CopyReport> =>
    (to.kind === 'directory'
      ? copyStore(source, (purpose) => openDirectoryTarget(to.path, purpose), options)
      : useTables(to.settings, (tables) =>
          copyStore(source, (purpose) => openCqlTarget(tables, { ask, retries }, purpose), options),
        )
    ).finally(() => source.close());
  try {
    if (from.kind === 'directory') return await copy(await openDirectorySource(from.path));
    return await useTables(from.settings, async (tables) => copy(await openCqlSource(tables, ask)));
  } catch (error) {
    options.signal.throwIfAborted();
    if (error instanceof CopyRefused) throw new CommandFailure(error.message, EXIT.conflict, { cause: error });
    // Damage is most likely in the source: the target is new.
    throw from.kind === 'cql' ? withDatabaseAdvice(error) : error;
  } finally {
    options.signal.removeEventListener('abort', end);
    end();
  }
}

function useTables<T>(settings: Settings, work: (tables: CqlTables) => Promise<T>): Promise<T> {
  return useDatabase(settings, undefined, async (session) => {
    await checkDatabase(session);
    await agreeOnConsistency(session);
    return work(databaseTables(session, STORE));
  });
}
