/**
 * `npm run bench -- conditions`: registrations without a condition, and with one on a tag and on an
 * indexed field, in turns on one large store. Each event has its e-mail address both as a tag and
 * in its data. Each kind also has a turn in which another client changes unrelated streams.
 *
 * npm run bench -- conditions [--events 10000000] [--rounds 5]
 */
import { hash, randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { DeadlineExceededError, GraveyarClient } from '../../../src/client/index.ts';
import type { QueryInput } from '../../../src/client/index.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import { treeCpuMillis } from '../child-usage.ts';
import { column, forMillis, inTurns, median, medianRatio, repeat, upTo } from '../measure.ts';
import { keepFilled } from '../peers/loading/data.ts';

const { values } = parseArgs({
  options: { events: { type: 'string', default: '10000000' }, rounds: { type: 'string', default: '5' } },
});
const IN_FLIGHT = 64;
const TURN_MILLIS = 4000;
const EVENTS_PER_APPEND = 50;
const CHANGES_PER_SECOND = 100;
/** The server gives a condition this long. With more time, the SDK's retry would hide a timeout. */
const DEADLINE_MILLIS = 10_000;
const TYPE = 'registered';

const emailOf = (name: string): string => `${hash('md5', name).slice(0, 16)}@example.org`;
const eventOf = (email: string) => ({
  type: TYPE,
  tags: [`email:${email}`],
  data: { email, plan: 'basic', locale: 'de-AT' },
});

interface Server {
  readonly address: string;
  readonly pid: number;
}

async function serving<T>(directory: string, use: (client: GraveyarClient, server: Server) => Promise<T>): Promise<T> {
  const server = await startServerProcess({ dataDirectory: join(directory, 'data') });
  try {
    using client = new GraveyarClient(server.address, { deadlineMillis: 120_000 });
    return await use(client, server);
  } finally {
    await server.stop();
  }
}

async function fill(client: GraveyarClient): Promise<void> {
  await client.indexes.create('email', { data: 'email' });
  let made = 0;
  await repeat(32, upTo(Number(values.events) / EVENTS_PER_APPEND), () => {
    if (made % 1_000_000 === 0) console.error(`appended ${made.toLocaleString('en')} events`);
    const events = Array.from({ length: EVENTS_PER_APPEND }, () => eventOf(emailOf(String(made++))));
    return client.append(`users-${made}`, events);
  });
}

interface Side {
  readonly name: string;
  readonly queryOf: ((email: string) => QueryInput) | null;
  readonly isDisturbed: boolean;
}

const QUERIES: Readonly<Record<string, Side['queryOf']>> = {
  none: null,
  tag: (email) => ({ items: [{ types: [TYPE], tags: [`email:${email}`] }] }),
  field: (value) => ({ items: [{ types: [TYPE], data: { key: 'email', value } }] }),
};
const SIDES = Object.entries(QUERIES).flatMap(([name, queryOf]) =>
  [false, true].map((isDisturbed): Side => ({ name, queryOf, isDisturbed })),
);

/**
 * Deletes every second stream, and sets the metadata of the others. A change begins when it is due,
 * even if earlier ones are unanswered. Returns the changes per second.
 */
async function disturb(client: GraveyarClient, streamIds: readonly string[]): Promise<number> {
  const began = performance.now();
  await Promise.all(
    streamIds.map(async (streamId, n) => {
      await sleep((1000 * n) / CHANGES_PER_SECOND);
      await (n % 2 === 0 ? client.deleteStream(streamId) : client.setStreamMetadata(streamId, { maxCount: 10 }));
    }),
  );
  return (1000 * streamIds.length) / (performance.now() - began);
}

type Turn = Record<'perSecond' | 'micros' | 'changes' | 'timeouts', number>;

async function turn(client: GraveyarClient, job: GraveyarClient, pid: number, side: Side): Promise<Turn> {
  const carts = Array.from({ length: (CHANGES_PER_SECOND * TURN_MILLIS) / 1000 }, () => `cart-${randomUUID()}`);
  await Promise.all(carts.map((streamId) => job.append(streamId, [{ type: 'opened' }])));
  const cpu = treeCpuMillis(pid);
  let timeouts = 0;
  const register = async (): Promise<void> => {
    const email = emailOf(randomUUID());
    const condition = side.queryOf === null ? {} : { condition: { query: side.queryOf(email) } };
    const part = { streamId: `user-${email}`, events: [eventOf(email)] };
    await client.transaction([part], { ...condition, deadlineMillis: DEADLINE_MILLIS }).catch((error: unknown) => {
      if (!(error instanceof DeadlineExceededError)) throw error;
      timeouts += 1;
    });
  };
  const [{ calls, seconds }, changes] = await Promise.all([
    repeat(IN_FLIGHT, forMillis(TURN_MILLIS), register),
    side.isDisturbed ? disturb(job, carts) : 0,
  ]);
  const micros = (1000 * (treeCpuMillis(pid) - cpu)) / calls;
  return { perSecond: (calls - timeouts) / seconds, micros, changes, timeouts };
}

async function compare(client: GraveyarClient, { address, pid }: Server): Promise<void> {
  using job = new GraveyarClient(address);
  while ((await client.indexes.list()).indexes.some(({ state }) => state !== 'ready')) await sleep(100);
  const rounds = Number(values.rounds);
  const of = await inTurns(SIDES, { rounds, warmsUp: true }, (side) => turn(client, job, pid, side));
  const ratesOf = (name: string, isDisturbed: boolean): number[] =>
    SIDES.filter((side) => side.name === name && side.isDisturbed === isDisturbed).flatMap((side) =>
      column(of(side), 'perSecond'),
    );
  const keptBy = (name: string): number => medianRatio(ratesOf(name, true), ratesOf(name, false));
  console.log('| condition | changes/s | appends/s | server, µs | to a tag | kept | kept, to none | timeouts |');
  console.log('| --- | --: | --: | --: | --: | --: | --: | --: |');
  for (const side of SIDES) {
    const { name, isDisturbed } = side;
    const medians = (['changes', 'perSecond', 'micros'] as const).map((key) =>
      Math.round(median(column(of(side), key))),
    );
    const toTag = medianRatio(ratesOf(name, isDisturbed), ratesOf('tag', isDisturbed));
    const kept = isDisturbed ? [keptBy(name), (keptBy(name) / keptBy('none')).toFixed(3)] : ['', ''];
    const timeouts = column(of(side), 'timeouts').reduce((sum, count) => sum + count);
    console.log(`| ${[name, ...medians, toTag, ...kept, timeouts].join(' | ')} |`);
    if (timeouts > 0) process.exitCode = 1;
  }
}

await serving(await keepFilled(`registrations-${values.events}`, (directory) => serving(directory, fill)), compare);
