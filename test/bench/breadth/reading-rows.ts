/**
 * The rows that follow, search and copy a filled store, whose streams begin with `parcel-`.
 */
import { randomBytes } from 'node:crypto';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { persistentSubscriptionToAllSettingsFromDefaults, streamNameFilter } from '@kurrent/kurrentdb-client';
import type { Job, Row } from './row.ts';

const filter = { kind: 'stream-prefix', prefix: 'parcel-' } as const;
const theirFilter = { filter: streamNameFilter({ prefixes: ['parcel-'] }) };
const SUM = '.when({ $init: () => ({ grams: 0 }), $any: (state, event) => { state.grams += event.data.grams; } })';

/** A row that handles this share of the store's events. */
function row(name: string, run: (job: Job, count: number) => Promise<unknown>, share = 1): Row {
  const prepare: Row['prepare'] = (job) => [job.events * share, () => run(job, job.events * share)];
  return { name, unit: 'event', store: 'filled', prepare };
}

function listing(via: string, run: (job: Job) => Promise<unknown>): Row {
  return {
    name: `list streams, ${via}`,
    unit: 'stream',
    store: 'filled',
    prepare: (job) => [job.streams, () => run(job)],
  };
}

/** Takes items until `count` of them have passed the test. */
async function take<T>(items: AsyncIterable<T>, count: number, test: (item: T) => unknown = Boolean): Promise<void> {
  let taken = 0;
  for await (const item of items) if (test(item) && ++taken === count) return;
  throw new Error(`only ${taken} of ${count} items came`);
}

/** Polls rarely, because each poll counts toward the row. */
async function until(holds: () => Promise<boolean>): Promise<void> {
  while (!(await holds())) await sleep(250);
}

function projectionRow(name: string, script: string): Row {
  return row(`projection, ${name}`, async ({ subject: { sdk }, id }, count) => {
    await sdk.serverProjections.create(id, script);
    await until(async () => {
      const { handledEvents, error } = await sdk.serverProjections.get(id);
      if (error) throw new Error(error);
      return handledEvents >= count;
    });
    await sdk.serverProjections.stop(id);
  });
}

function searchRow(name: string, text: string): Row {
  return row(`text search, ${name}, HTTP`, async ({ subject }) => {
    for (let next: number | null | undefined = 0; typeof next === 'number';) {
      const path: string = `/events?text=${encodeURIComponent(text)}&fromPosition=${next}`;
      ({ next } = await subject.http<{ next?: number | null }>('GET', path));
    }
  });
}

function webhookRow(receiver: Server, batchMax: number, share: number): Row {
  const run = async ({ subject: { sdk }, id }: Job, count: number): Promise<void> => {
    const done = Promise.withResolvers<null>();
    let seen = 0;
    receiver.removeAllListeners('request').on('request', (call, answer) => {
      json(call).then((body) => {
        seen += [body].flat().length;
        answer.end();
        if (seen >= count) done.resolve(null);
      }, done.reject);
    });
    const url = `http://localhost:${(receiver.address() as AddressInfo).port}/`;
    const secret = `whsec_${randomBytes(24).toString('base64')}`;
    await sdk.groups.create(id, { filter, webhook: { url, secret, batchMax } });
    await done.promise;
    await sdk.groups.delete(id);
  };
  return row(`webhook, batches of ${batchMax}`, run, share);
}

async function consumeBySdk({ subject: { sdk }, id }: Job, count: number): Promise<void> {
  await sdk.groups.create(id, { filter });
  const done = Promise.withResolvers<null>();
  let seen = 0;
  const worker = sdk.consume(id, () => {
    if (++seen === count) done.resolve(null);
  });
  await done.promise;
  await worker.stop();
  await sdk.groups.delete(id);
}

async function consumeByCommand({ subject, id }: Job, count: number): Promise<void> {
  await subject.sdk.groups.create(id, { filter });
  await subject.cli(['consume', id, '--json', '--limit', count]);
  await subject.sdk.groups.delete(id);
}

async function consumeAsTheirs({ subject: { theirs }, id }: Job, count: number): Promise<void> {
  const settings = persistentSubscriptionToAllSettingsFromDefaults({ startFrom: 'start' });
  await theirs.createPersistentSubscriptionToAll(id, settings, theirFilter);
  const call = theirs.subscribeToPersistentSubscriptionToAll(id);
  let seen = 0;
  for await (const event of call) {
    await call.ack(event);
    if (++seen === count) break;
  }
  await call.unsubscribe();
  await theirs.deletePersistentSubscriptionToAll(id);
}

const pathOf = ({ subject, id }: Job, ending = ''): string => join(subject.directory, id + ending);
const backUp = (job: Job): Promise<void> => job.subject.cli(['backup', 'create', '--to', pathOf(job)]);

/** The webhooks call `receiver`. */
export function readingRows(receiver: Server): Row[] {
  return [
    row('subscription, SDK', ({ subject }, count) =>
      take(subject.sdk.typed().subscribe({ filter }), count, ({ data }) => data),
    ),
    row('subscription, HTTP', async ({ subject }, count) => {
      const input = await subject.open('GET', '/events/live?streamPrefix=parcel-');
      const isEvent = (line: string): boolean => line.startsWith('data:') && 'streamId' in JSON.parse(line.slice(5));
      await take(createInterface({ input }), count, isEvent);
      input.destroy();
    }),
    row('subscription, KurrentDB', async ({ subject }, count) => {
      const call = subject.theirs.subscribeToAll(theirFilter);
      await take(call, count);
      await call.unsubscribe();
    }),
    row('subscription, command', ({ subject }, count) =>
      subject.cli(['tail', '--from-start', '--json', '--stream-prefix', 'parcel-', '--limit', count]),
    ),
    row('consumer group, SDK', consumeBySdk),
    row('consumer group, command', consumeByCommand, 0.2),
    row('consumer group, KurrentDB', consumeAsTheirs, 0.2),
    webhookRow(receiver, 1, 0.1),
    webhookRow(receiver, 100, 1),
    row('index, SDK', async ({ subject: { sdk }, id }) => {
      await sdk.indexes.create(id, { data: 'customer.id' });
      await until(async () =>
        (await sdk.indexes.list()).indexes.some((one) => one.name === id && one.state === 'ready'),
      );
      await sdk.indexes.drop(id);
    }),
    searchRow('ASCII', 'zeppelin'),
    searchRow('other letters', 'müller'),
    row('text search, ASCII, command', ({ subject }) => subject.cli(['read', '--text', 'zeppelin', '--count'])),
    listing('SDK', ({ subject, streams }) => take(subject.sdk.listStreams({ prefix: 'parcel-' }), streams)),
    listing('HTTP', async ({ subject }) => {
      let token: string | undefined;
      do {
        const path = `/streams?prefix=parcel-${token ? `&pageToken=${encodeURIComponent(token)}` : ''}`;
        token = (await subject.http<{ nextPageToken?: string }>('GET', path)).nextPageToken;
      } while (token);
    }),
    listing('command', ({ subject }) => subject.cli(['streams', '--all', '--prefix', 'parcel-', '--json'])),
    row('export, JSON', (job) => job.subject.cli(['export', pathOf(job, '.ndjson')])),
    row('export, Parquet', (job) => job.subject.cli(['export', pathOf(job), '--format', 'parquet'])),
    row('backup, command', backUp),
    {
      name: 'restore, command',
      unit: 'event',
      store: 'filled',
      async prepare(job) {
        await backUp(job);
        const args = ['backup', 'restore', '--from', pathOf(job), '--into', pathOf(job, '-store')];
        return [job.events, () => job.subject.offline(args)];
      },
    },
    // These come last, because their states make the store larger.
    projectionRow('one state', `fromCategory('parcel')${SUM}`),
    projectionRow('a state for each stream', `fromCategory('parcel').foreachStream()${SUM}`),
  ];
}
