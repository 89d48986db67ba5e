/**
 * Erasures and deletions during a chaos run over Cassandra. It reads the rows themselves to see
 * that erased content is gone when the store says so, and removed content in the end.
 */
import { GraveyarClient, GraveyarError, DeadlineExceededError } from '../../../src/client/index.ts';
import { bytesIn } from '../../../src/storage/cql/driver/columns.ts';
import type { CqlConnection } from '../../../src/storage/cql/driver/cql-connection.ts';
import { CqlFailure } from '../../../src/storage/cql/log/log-table.ts';
import { MortalStreams } from '../../support/client/mortal-streams.ts';
import type { Death, MortalAccess } from '../../support/client/mortal-streams.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { pause } from '../../support/within.ts';
import type { SideWork } from '../run.ts';

const CALL = { deadlineMillis: 5_000 };
const REST_MILLIS = 500;
/** The last removals wait for the current pass, a rest as long as that, and the next pass. */
const RECLAIM_MILLIS = 600_000;
const REJECTIONS = ['WRONG_EXPECTED_VERSION', 'STREAM_NOT_FOUND', 'STREAM_TOMBSTONED'];

/** Lets streams live and die until the signal is aborted, and then waits for reclaiming. */
export function removals(session: CqlConnection, seed: number, report: (text: string) => void): SideWork {
  return async (addresses, signal) => {
    const random = new SeededRandom(seed, 'removals');
    const client = new GraveyarClient(addresses, CALL);
    const servers = addresses.map((address) => new GraveyarClient(address, { ...CALL, discover: false }));
    const access = accessOf(client, () => random.pick(servers) ?? client, session);
    const mortals = new MortalStreams(access, random);
    const repeat = async (work: () => Promise<void>): Promise<void> => {
      while (!signal.aborted) {
        await work();
        await pause(REST_MILLIS);
      }
    };
    try {
      await Promise.all([repeat(() => mortals.live()), repeat(() => mortals.live()), repeat(() => mortals.check())]);
      const { erased, removed } = mortals;
      for (const end = performance.now() + RECLAIM_MILLIS; ;) {
        await pause(4 * REST_MILLIS);
        const left = await access.stored([...erased, ...removed]);
        if (left.length === 0) break;
        if (performance.now() > end) throw new Error(`the database still has ${left.join()}`);
      }
      report(`${erased.length} events were erased and ${removed.length} reclaimed`);
    } finally {
      for (const each of [client, ...servers]) each.close();
    }
  };
}

function accessOf(client: GraveyarClient, anyServer: () => GraveyarClient, session: CqlConnection): MortalAccess {
  return {
    append: async (stream, events, after) => {
      const typed = events.map((event) => ({ ...event, type: 'tested' }));
      await untilAnswered(() => client.append(stream, typed, { expectedVersion: after ?? 'any' }));
    },
    kill: async (stream, death) => (await untilAnswered(() => kill(client, stream, death))) ?? 0,
    untilErased: async (position) => {
      await untilAnswered(() => client.untilErased(position, CALL));
    },
    read: (stream, options) => {
      const events = anyServer().readStream(stream, { ...options, ...CALL });
      return events.toArray().catch((error: unknown) => (fateOf(error) === 'rejected' ? [] : null));
    },
    stored: async (texts) => {
      const read = (table: string) => session.read(`SELECT data FROM ${table}`, []);
      const tables = await untilAnswered(() => Promise.all(['log', 'chunks'].map(read)));
      const content = Buffer.concat((tables ?? []).flat().flatMap((row) => bytesIn(row, 'data') ?? []));
      return texts.filter((text) => content.includes(text));
    },
  };
}

function kill(client: GraveyarClient, stream: string, death: Death): Promise<number> {
  if (death.kind === 'erase') return client.eraseEvents(stream, [[death.from, death.to]], { reason: 'chaos' });
  if (death.kind === 'truncate') return client.setStreamMetadata(stream, { truncateBefore: death.before });
  return client.deleteStream(stream, { expectedVersion: death.last, tombstone: death.kind === 'tombstone' });
}

/** Null: it was rejected. */
async function untilAnswered<T>(call: () => Promise<T>): Promise<T | null> {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (fateOf(error) === 'rejected') return null;
    }
    await pause(REST_MILLIS);
  }
}

/** Throws errors that a correct store never returns. */
function fateOf(error: unknown): 'rejected' | 'unknown' {
  if (error instanceof CqlFailure || error instanceof DeadlineExceededError) return 'unknown';
  if (error instanceof GraveyarError && REJECTIONS.includes(error.code)) return 'rejected';
  if (error instanceof GraveyarError && error.retryable) return 'unknown';
  throw error;
}
