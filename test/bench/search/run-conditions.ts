/**
 * `npm run bench -- conditions`: registrations with a condition on a tag and on an indexed field,
 * in turns on one large store. Each event has its e-mail address both as a tag and in its data.
 *
 * npm run bench -- conditions [--events 10000000] [--rounds 5]
 */
import { hash, randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { GraveyarClient } from '../../../src/client/index.ts';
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
const TYPE = 'registered';

const emailOf = (name: string): string => `${hash('md5', name).slice(0, 16)}@example.org`;
const eventOf = (email: string) => ({
  type: TYPE,
  tags: [`email:${email}`],
  data: { email, plan: 'basic', locale: 'de-AT' },
});

async function serving<T>(directory: string, use: (client: GraveyarClient, pid: number) => Promise<T>): Promise<T> {
  const server = await startServerProcess({ dataDirectory: join(directory, 'data') });
  try {
    using client = new GraveyarClient(server.address, { deadlineMillis: 120_000 });
    return await use(client, server.pid);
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

const sides: Readonly<Record<string, (email: string) => QueryInput>> = {
  tag: (email) => ({ items: [{ types: [TYPE], tags: [`email:${email}`] }] }),
  field: (value) => ({ items: [{ types: [TYPE], data: { key: 'email', value } }] }),
};

async function compare(client: GraveyarClient, pid: number): Promise<void> {
  while ((await client.indexes.list()).indexes.some(({ state }) => state !== 'ready')) await sleep(100);
  const of = await inTurns(Object.values(sides), { rounds: Number(values.rounds), warmsUp: true }, async (queryOf) => {
    const cpu = treeCpuMillis(pid);
    let calls = 0;
    const { perSecond } = await repeat(IN_FLIGHT, forMillis(TURN_MILLIS), () => {
      const email = emailOf(randomUUID());
      calls += 1;
      const part = { streamId: `user-${email}`, events: [eventOf(email)] };
      return client.transaction([part], { condition: { query: queryOf(email) } });
    });
    return { perSecond, micros: (1000 * (treeCpuMillis(pid) - cpu)) / calls };
  });
  const [base = []] = Object.values(sides).map((side) => column(of(side), 'perSecond'));
  console.log('| condition | appends/s | server, µs | ratio |\n| --- | --: | --: | --: |');
  for (const [name, side] of Object.entries(sides)) {
    const [rates, micros] = [column(of(side), 'perSecond'), column(of(side), 'micros')];
    console.log(
      `| ${name} | ${Math.round(median(rates))} | ${Math.round(median(micros))} | ${medianRatio(rates, base)} |`,
    );
  }
}

await serving(await keepFilled(`registrations-${values.events}`, (directory) => serving(directory, fill)), compare);
