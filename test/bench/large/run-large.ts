/**
 * `npm run bench -- large`: fills one server, and does an operator's tasks beside a writer of about
 * 40 events a second. Prints a JSON line for each row, with the usage of each process and the
 * writer's slowest append. The server's usage includes that writer.
 *
 * npm run bench -- large --directory DIR [--events 50000000] [--only ROW,ROW] [--seconds 7200]
 *   [--memory 1024] [--main src/main.ts] [--port 9460]
 *
 * The directory keeps the store for the next run, and needs about 800 bytes for each event. A row
 * that has not ended after `--seconds` is marked `isCut`. `--main` measures another checkout.
 */
import { mkdirSync } from 'node:fs';
import { loadavg } from 'node:os';
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { MAIN } from '../../support/processes/server-process.ts';
import { SERVER_MEMORY_MIB } from '../server-memory.ts';
import { LargeStore } from './large-store.ts';
import { fill, ROWS } from './rows.ts';
import type { Row } from './rows.ts';

const FILL_STEP_EVENTS = 5_000_000;
const WRITER_REST_MILLIS = 20;

const { values } = parseArgs({
  options: {
    directory: { type: 'string' },
    events: { type: 'string', default: '50000000' },
    only: { type: 'string', default: Object.keys(ROWS).join(',') },
    seconds: { type: 'string', default: '7200' },
    memory: { type: 'string', default: String(SERVER_MEMORY_MIB) },
    main: { type: 'string', default: MAIN },
    port: { type: 'string', default: '9460' },
  },
});
if (values.directory === undefined) throw new Error('--directory must name the directory that keeps the store');
const rows = values.only
  .split(',')
  .filter(Boolean)
  .map((name) => {
    const row = ROWS[name];
    if (row === undefined) throw new Error(`--only: "${name}" is not one of ${Object.keys(ROWS).join(', ')}`);
    return { name, row };
  });
mkdirSync(values.directory, { recursive: true });
const store = new LargeStore({
  directory: resolve(values.directory),
  main: resolve(values.main),
  memoryMiB: Number(values.memory),
  port: Number(values.port),
});

async function write(until: AbortSignal): Promise<object> {
  const writer = { appends: 0, refused: 0, pauseMillis: 0 };
  for (; !until.aborted; writer.appends++) {
    const sent = performance.now();
    await store.client.append('heartbeat-1', [{ type: 'beat' }]).catch(() => writer.refused++);
    writer.pauseMillis = Math.max(writer.pauseMillis, performance.now() - sent);
    await sleep(WRITER_REST_MILLIS);
  }
  return writer;
}

async function measure(name: string, { run, stopsWith }: Row): Promise<void> {
  await (stopsWith === undefined ? store.open() : store.close(stopsWith));
  store.meter.take();
  const began = performance.now();
  const signal = AbortSignal.timeout(Number(values.seconds) * 1000);
  const over = new AbortController();
  const writer = stopsWith === undefined ? write(over.signal) : undefined;
  const found = await run({ store, signal }).finally(() => over.abort());
  const seconds = (performance.now() - began) / 1000;
  const result = { ...found, isCut: signal.aborted, seconds, writer: await writer, ...store.meter.take() };
  console.log(JSON.stringify({ row: name, events: store.filled.events, ...result, load: loadavg()[0] }, rounded));
}

function rounded(_key: string, value: unknown): unknown {
  return typeof value === 'number' ? Math.round(value * 100) / 100 : value;
}

try {
  const events = Number(values.events);
  while (store.filled.events < events)
    await measure('fill', fill(Math.min(events, store.filled.events + FILL_STEP_EVENTS)));
  for (const { name, row } of rows) await measure(name, row);
} finally {
  await store.end();
}
