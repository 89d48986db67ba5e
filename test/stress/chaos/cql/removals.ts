/**
 * Erasures and deletions during a chaos run over Cassandra. It reads the rows themselves to see
 * that erased content is gone when the store says so, and removed content in the end.
 */
import { bytesIn } from '../../../../src/storage/cql/driver/columns.ts';
import type { CqlConnection } from '../../../../src/storage/cql/driver/cql-connection.ts';
import { CqlFailure } from '../../../../src/storage/cql/log/log-table.ts';
import { pause } from '../../../support/within.ts';
import { runMortalLoad } from '../removals/mortal-load.ts';
import type { SideWork } from '../run.ts';

const REST_MILLIS = 500;
/** The last removals wait for the current pass, a rest as long as that, and the next pass. */
const RECLAIM_MILLIS = 600_000;

/** Lets streams live and die until the signal is aborted, and then waits for reclaiming. */
export function removals(session: CqlConnection, seed: number, report: (text: string) => void): SideWork {
  const stored = async (texts: readonly string[]): Promise<string[]> => {
    const content = await contentOf(session);
    return texts.filter((text) => content.includes(text));
  };
  return async (addresses, signal) => {
    const { erased, removed } = await runMortalLoad({ addresses, seed, streams: 2, signal, stored });
    for (const end = performance.now() + RECLAIM_MILLIS; ;) {
      await pause(4 * REST_MILLIS);
      const left = await stored([...erased, ...removed]);
      if (left.length === 0) break;
      if (performance.now() > end) throw new Error(`the database still has ${left.join()}`);
    }
    report(`${erased.length} events were erased and ${removed.length} reclaimed`);
  };
}

/** Returns the data of all rows. Waits for a database that does not answer. */
async function contentOf(session: CqlConnection): Promise<Buffer> {
  for (;;) {
    try {
      const tables = await Promise.all(['log', 'chunks'].map((table) => session.read(`SELECT data FROM ${table}`, [])));
      return Buffer.concat(tables.flat().flatMap((row) => bytesIn(row, 'data') ?? []));
    } catch (error) {
      if (!(error instanceof CqlFailure)) throw error;
    }
    await pause(REST_MILLIS);
  }
}
