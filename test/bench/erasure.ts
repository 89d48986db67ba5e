/**
 * `npm run bench -- erasure`: fills one node with events of 1 KiB, and measures the bytes that it
 * writes for erasures, by `write_bytes` in /proc. It needs Linux. Each line is one JSON object.
 *
 * npm run bench -- erasure [--mebibytes 1024]
 *
 * The last lines compare erasures of a field by tag with those of whole events, in turns.
 */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { GraveyarClient } from '../../src/client/index.ts';
import { KiB, MiB } from '../../src/lib/sizes.ts';
import { startServerProcess } from '../support/processes/server-process.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const { values } = parseArgs({ options: { mebibytes: { type: 'string', default: '1024' } } });
const STREAM_EVENTS = 16;
const IN_FLIGHT = 64;
const GROUPS = 61;
const streams = (Number(values.mebibytes) * MiB) / (STREAM_EVENTS * KiB);

const directory = await temporaryDirectory();
const server = await startServerProcess({ dataDirectory: directory.path });
const client = new GraveyarClient(server.address);

function writtenBytes(): number {
  return Number(/^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${server.pid}/io`, 'utf8'))?.[1]);
}

/** Erases one event of each stream. A place is a share of the store, from 0 to below 1. */
async function measure(places: readonly number[]): Promise<void> {
  const before = writtenBytes();
  const started = performance.now();
  const positions = await Promise.all(
    places.map((place) => client.eraseEvents(`person-${Math.floor(place * streams)}`, [0], { reason: 'benchmark' })),
  );
  await client.untilErased(Math.max(...positions));
  const writtenMiB = Math.round((writtenBytes() - before) / MiB);
  const seconds = Math.round((performance.now() - started) / 1000);
  process.stdout.write(`${JSON.stringify({ erasures: places.length, writtenMiB, seconds })}\n`);
}

/** Erases the events of one of the groups, which are spread over the whole store. */
async function measureGroup(group: number, only: { fields?: { data: string[] } }): Promise<void> {
  const [before, started] = [writtenBytes(), performance.now()];
  const { events } = await client.eraseMatching(
    { tag: `group:${group}` },
    { reason: 'benchmark', wait: true, ...only },
  );
  const cost = {
    writtenMiB: Math.round((writtenBytes() - before) / MiB),
    millis: Math.round(performance.now() - started),
  };
  process.stdout.write(`${JSON.stringify({ ...only, events, ...cost })}\n`);
}

function eventsOf(stream: number) {
  return Array.from({ length: STREAM_EVENTS }, () => {
    const data = { name: randomBytes(8).toString('hex'), note: randomBytes(0.75 * KiB - 36).toString('base64') };
    return { type: 'noted', data, tags: [`group:${stream % GROUPS}`] };
  });
}

try {
  for (let first = 0; first < streams; first += IN_FLIGHT) {
    await Promise.all(
      Array.from({ length: IN_FLIGHT }, (_, i) => client.append(`person-${first + i}`, eventsOf(first + i))),
    );
  }
  // The first erasure also pays for the compactions that the appends have left undone.
  for (const place of [0.5, 0.1, 0.3, 0.7, 0.9, 0.9999]) await measure([place]);
  await measure(Array.from({ length: 100 }, (_, i) => (i + 0.5) / 100));
  for (let group = 1; group <= 6; group += 1)
    await measureGroup(group, group % 2 ? { fields: { data: ['name'] } } : {});
} finally {
  client.close();
  await server.stop();
  await directory.remove();
}
