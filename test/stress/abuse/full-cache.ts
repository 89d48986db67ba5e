/**
 * Servers whose cache of events has borrowed all that it can, in a memory cgroup. The kernel kills
 * such a server if the cache gives the memory back too late. They end with the test.
 */
import { randomBytes } from 'node:crypto';
import { expect, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { KiB, MiB } from '../../../src/lib/sizes.ts';
import { eventually } from '../../support/eventually.ts';
import { nth } from '../../support/nth.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import type { AbuseContext } from './abuse-case.ts';
import { startVictim } from './victim-server.ts';
import type { Victim } from './victim-server.ts';

/** Lets a test use what abuse cases use. */
export const TEST_CONTEXT: AbuseContext = {
  long: false,
  patience: 10,
  defer: (release) =>
    onTestFinished(async () => {
      await release();
    }),
};

const DEADLINE_MILLIS = 240_000;
/** Each stream has 1 MiB, in appends that are small enough for the cache. */
const APPENDS = 33;
const DATA = randomBytes(31 * KiB);

export interface CachingServer extends Victim {
  readonly client: GraveyarClient;
  readonly peerAddress: string;
  /** Reads streams until the cache is full and has at least this size, and checks their data. */
  readonly fillCache: (mebibytesMin?: number) => Promise<void>;
}

/** Starts a server with default memory settings, and fills its store and its cache. */
export async function startWithFullCache(memoryMiB: number): Promise<CachingServer> {
  const server = await start(memoryMiB, ['--name=first']);
  const session = server.client.session();
  for (const stream of streamsFor(memoryMiB)) {
    const event = { type: 'cached', data: DATA, contentType: 'application/octet-stream' };
    await Promise.all(Array.from({ length: APPENDS }, () => session.append(stream, [event])));
  }
  await session.close();
  await server.fillCache();
  return server;
}

/** Returns the use and limit of the cache, and the resident memory, in MiB. */
export async function memoryOf({ metricsUrl }: Victim): Promise<Record<'used' | 'limit' | 'resident', number>> {
  const metrics = await (await fetch(`${metricsUrl}/metrics`, { headers: { connection: 'close' } })).text();
  expect(metrics).toMatch(/rocksdb_block_cache_bytes \d/);
  const gauge = (name: string): number =>
    Number(new RegExp(`memory_${name}_bytes{account="hot-streams"} (\\S+)`).exec(metrics)?.[1]) / MiB;
  const resident = Number(/^process_resident_memory_bytes (\S+)/m.exec(metrics)?.[1]) / MiB;
  return { used: gauge('used'), limit: gauge('limit'), resident };
}

/** Waits for the work, and fails as soon as one of the servers ends. */
export function survive<T>(servers: readonly Victim[], work: Promise<T>): Promise<T> {
  const ends = servers.map(async ({ exited }) => {
    throw new Error(`a server ended: ${JSON.stringify(await exited)}`);
  });
  return Promise.race([work, ...ends]);
}

/** Sends a snapshot to a new member. Then both members erase an event that they have cached. */
export async function snapshotAndErase(memoryMiB: number): Promise<void> {
  const leader = await startWithFullCache(memoryMiB);
  const learner = await start(memoryMiB, ['--name=second', '--wait-for-cluster']);
  const members = [leader, learner];
  const secrets = (): Promise<boolean[]> =>
    Promise.all(
      members.map(async ({ client }) => {
        const { data } = nth(await client.readStream('person').toArray(), 0);
        return Buffer.from(data).includes('secret');
      }),
    );
  const run = async (): Promise<void> => {
    await leader.client.append('person', [{ type: 'named', data: { name: 'secret' } }]);
    await leader.client.cluster.addLearner(learner.peerAddress);
    const hasLogged = (text: string): boolean => learner.log.some(({ message }) => message === text);
    await eventually('the new member to be ready', () => hasLogged('ready'), DEADLINE_MILLIS);
    await learner.fillCache();
    expect(hasLogged('receiving a snapshot')).toBe(true);
    // A full cache admits an event at its second miss.
    for (let read = 0; read < 3; read++) expect(await secrets()).toEqual([true, true]);
    const erasure = await leader.client.eraseEvents('person', [0], { reason: 'test' });
    await leader.client.untilErased(erasure, { deadlineMillis: DEADLINE_MILLIS });
    expect(await secrets()).toEqual([false, false]);
  };
  await survive(members, run());
  console.log(
    `a snapshot and an erasure with ${memoryMiB} MiB: peaks of ${members.map((one) => one.peakMiB()).join(' and ')} MiB`,
  );
}

function streamsFor(memoryMiB: number): string[] {
  return Array.from({ length: memoryMiB * 0.3 }, (_, n) => `cached-${n}`);
}

async function start(memoryMiB: number, flags: readonly string[]): Promise<CachingServer> {
  const ports = (await freePorts(2)).map(String);
  const server = await startVictim(TEST_CONTEXT, {
    memoryMiB,
    flags: [
      ...flags,
      ...['--port', nth(ports, 0), '--peer-port', nth(ports, 1)],
      '--log-size=16MiB',
      '--segment-size=4MiB',
      '--disk-reserve=0',
      '--reclaim-rate=1GiB',
    ],
  });
  expect(server.hasCgroup, 'this test must be allowed to create a memory cgroup').toBe(true);
  const client = new GraveyarClient(server.address, { deadlineMillis: DEADLINE_MILLIS });
  onTestFinished(() => client.close());
  const streams = streamsFor(memoryMiB);
  let reads = 0;
  const isFullAfterReads = async (mebibytesMin: number): Promise<boolean> => {
    for (let count = 0; count < 8; count++) {
      const stream = nth(streams, reads++ % streams.length);
      const events = await client.readStream(stream).toArray();
      expect(events.filter(({ data }) => DATA.equals(data)).length).toBe(APPENDS);
    }
    const { used, limit } = await memoryOf(server);
    // The cache grows in segments, each a 64th of its largest size.
    return used > Math.max(mebibytesMin, limit - memoryMiB / 200);
  };
  const fillCache = (mebibytesMin = 0): Promise<void> =>
    eventually('a full cache', () => isFullAfterReads(mebibytesMin), DEADLINE_MILLIS);
  return { ...server, client, peerAddress: `127.0.0.1:${nth(ports, 1)}`, fillCache };
}
