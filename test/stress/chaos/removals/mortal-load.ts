/**
 * Lets streams live and die on real servers: they are filled, erased, truncated and deleted, and
 * read at any server.
 */
import { GraveyarClient, GraveyarError } from '../../../../src/client/index.ts';
import { MortalStreams } from '../../../support/client/mortal-streams.ts';
import type { Death, MortalAccess } from '../../../support/client/mortal-streams.ts';
import { isUnknown } from '../../../support/client/sdk-clients.ts';
import { SeededRandom } from '../../../support/seeded-random.ts';
import { pause } from '../../../support/within.ts';

export interface MortalLoadOptions {
  readonly addresses: readonly string[];
  readonly seed: number;
  /** How many streams may live at once. A stream lives until its erasures are done. */
  readonly streams: number;
  readonly signal: AbortSignal;
  /** Is asked for the secrets of each erasure that the store reports as done. */
  readonly stored: MortalAccess['stored'];
}

/** The fate of each secret, which is the content of one event. */
export interface Secrets {
  readonly erased: readonly string[];
  readonly removed: readonly string[];
  readonly kept: readonly string[];
}

const CALL = { deadlineMillis: 5_000 };
const REST_MILLIS = 500;
const REJECTIONS = ['WRONG_EXPECTED_VERSION', 'STREAM_NOT_FOUND', 'STREAM_TOMBSTONED'];

/** Returns the secrets that the bytes contain. */
export function secretsIn(bytes: Uint8Array): Set<string> {
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
  return new Set(text.match(/<secret \d+ of life-\d+>/g));
}

/**
 * Works until the signal is aborted and the last erasure is done. Rejects with a violation, or when
 * a client gets an unexpected error.
 */
export async function runMortalLoad({ addresses, seed, streams, signal, stored }: MortalLoadOptions): Promise<Secrets> {
  const random = new SeededRandom(seed, 'removals');
  const client = new GraveyarClient(addresses, CALL);
  const servers = addresses.map((address) => new GraveyarClient(address, { ...CALL, discover: false }));
  const appended: string[] = [];
  const access = accessOf(client, () => random.pick(servers) ?? client, appended);
  const mortals = new MortalStreams({ ...access, stored, erasesFields: true }, random);
  const repeat = async (work: () => Promise<void>, rest: () => Promise<void>): Promise<void> => {
    await rest();
    while (!signal.aborted) {
      await work();
      await rest();
    }
  };
  const rest = (): Promise<void> => pause(REST_MILLIS, signal);
  // Streams begin in turn. Otherwise they would all begin when a round of erasures ends, which
  // needs all members, and so no removal would meet a fault.
  let turn = Promise.resolve();
  const nextTurn = (): Promise<void> => (turn = turn.then(rest));
  try {
    const lives = Array.from({ length: streams }, () => repeat(() => mortals.live(), nextTurn));
    await Promise.all([...lives, repeat(() => mortals.check(), rest)]);
  } finally {
    for (const each of [client, ...servers]) each.close();
  }
  const { erased, removed } = mortals;
  const gone = new Set([...erased, ...removed]);
  return { erased, removed, kept: appended.filter((secret) => !gone.has(secret)) };
}

function accessOf(
  client: GraveyarClient,
  anyServer: () => GraveyarClient,
  appended: string[],
): Omit<MortalAccess, 'stored'> {
  return {
    append: async (stream, events, after) => {
      const typed = events.map((event) => ({ ...event, type: 'tested' }));
      await untilAnswered(() => client.append(stream, typed, { expectedVersion: after ?? 'any' }));
      for (const { data } of events) appended.push(...secretsIn(data));
    },
    kill: async (stream, death) => (await untilAnswered(() => kill(client, stream, death))) ?? 0,
    // The SDK's `untilErased` would print a warning about the run's projections each time.
    untilErased: async (position) => {
      while ((await untilAnswered(() => client.cluster.erasure(position, CALL)))?.done !== true)
        await pause(REST_MILLIS);
    },
    read: (stream, options) => {
      const events = anyServer().readStream(stream, { ...options, ...CALL });
      return events.toArray().catch((error: unknown) => (fateOf(error) === 'rejected' ? [] : null));
    },
  };
}

function kill(client: GraveyarClient, stream: string, death: Death): Promise<number> {
  if (death.kind === 'erase') {
    // The events may be removed, so that no check can see their fields.
    const only = death.fields && { fields: { optional: death.fields } };
    return client.eraseEvents(stream, [[death.from, death.to]], { reason: 'chaos', ...only });
  }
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
  if (error instanceof GraveyarError && REJECTIONS.includes(error.code)) return 'rejected';
  if (isUnknown(error)) return 'unknown';
  throw error;
}
