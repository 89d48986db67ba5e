/**
 * The routes on which the store sends events to the user `staff`: a subscription, consumer groups
 * with and without due times, and a webhook. Each must deliver all events that the user may read,
 * and no others.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import type { RecordedEvent } from '../../../../src/client/index.ts';
import { eventually } from '../../../support/eventually.ts';
import type { Feature, Operation } from '../feature.ts';
import { textOf, WRITABLE } from '../world.ts';
import type { World } from '../world.ts';
import type { Access } from './access.ts';

type Route = 'subscription' | 'consumer group' | 'due times' | 'webhook';

const filter = { kind: 'query', query: { items: [{ types: ['noted'] }] } } as const;

const dueTimeOf = (event: RecordedEvent): number => Date.parse(/"dueAt":"(.+?)"/.exec(textOf(event))?.[1] ?? '');

export async function deliveries(world: World, { users: { staff }, closedAt, everClosed }: Access): Promise<Feature> {
  /** The ids that each open route has delivered. */
  const delivered = new Map<Route, Set<string>>();
  let stop = new AbortController();

  function receive(
    route: Route,
    { streamId, position, id }: Pick<RecordedEvent, 'streamId' | 'position' | 'id'>,
  ): void {
    delivered.get(route)?.add(id);
    if (position < (closedAt.get(streamId) ?? Infinity)) return;
    world.violate('forbidden is unseen', route, `staff gets the event of ${streamId} at position ${position}`);
  }

  function inBackground(route: Route, work: Promise<unknown>): void {
    const { signal } = stop;
    work.catch((error: unknown) => {
      if (!signal.aborted) world.violate('everything ends', route, String(error));
    });
  }

  const receiver = createServer((request, response) => {
    const push = json(request).then((body) => {
      const { subject, position, eventid } = body as { subject: string; position: string; eventid: string };
      receive('webhook', { streamId: subject, position: Number(position), id: eventid });
      response.writeHead(204).end();
    });
    // A server that is killed leaves its request incomplete.
    push.catch(() => response.destroy());
  });
  await once(receiver.listen(0, '127.0.0.1'), 'listening');
  const url = `http://localhost:${(receiver.address() as AddressInfo).port}/`;

  const open: Record<Route, () => Promise<void>> = {
    subscription() {
      const follow = async (): Promise<void> => {
        for await (const event of staff.subscribe({ filter }, { signal: stop.signal })) receive('subscription', event);
      };
      inBackground('subscription', follow());
      return Promise.resolve();
    },
    async 'consumer group'() {
      await staff.groups.ensure('workers', { filter });
      const worker = staff.consume('workers', (event) => receive('consumer group', event), { signal: stop.signal });
      inBackground('consumer group', worker.finished);
    },
    async 'due times'() {
      await staff.groups.ensure('deadlines', { filter, settings: { dueAt: { data: 'dueAt' } } });
      const handle = (event: RecordedEvent): void => {
        if (!(dueTimeOf(event) <= Date.now()))
          world.violate('continued equals fresh', 'due times', `${event.id} is early`);
        receive('due times', event);
      };
      inBackground('due times', staff.consume('deadlines', handle, { signal: stop.signal }).finished);
    },
    webhook: () => staff.groups.ensure('hook', { filter, webhook: { url, secret: `whsec_${'abcd'.repeat(8)}` } }),
  };

  const opening = (route: Route): Operation => ({
    weight: 1.5,
    async run() {
      if (delivered.has(route)) return null;
      delivered.set(route, new Set());
      await open[route]();
      return '';
    },
  });

  return {
    operations: {
      subscribe: opening('subscription'),
      'consume from a group': opening('consumer group'),
      'consume at due times': opening('due times'),
      'seek by due times': {
        weight: 1,
        async run() {
          if (!delivered.has('due times')) return null;
          delivered.get('due times')?.clear();
          await staff.groups.seek('deadlines', { after: 'start' });
          return '';
        },
      },
      'add a webhook': opening('webhook'),
      // The reasons quote the events, so the search for forgotten markers covers them.
      'park events': {
        weight: 1.5,
        async run(random) {
          const { groups } = world.admin;
          await groups.ensure('failing', { filter, settings: { retriesMax: 0 } });
          const parking = new AbortController();
          const fail = (event: RecordedEvent): never => {
            throw new Error(textOf(event));
          };
          const { finished } = world.admin.consume('failing', fail, { signal: parking.signal });
          await eventually('the events to be parked', async () => (await groups.get('failing')).lagEvents === 0);
          parking.abort();
          await finished;
          const ids = (await Array.fromAsync(groups.parked('failing'))).map(({ id }) => id);
          return `and discard ${await groups.discard('failing', { ids: ids.filter(() => random.chance(0.5)) })}`;
        },
      },
    },

    interrupt() {
      stop.abort();
      stop = new AbortController();
    },

    async restored() {
      world.allows('a restored webhook waits', delivered.has('webhook'));
      for (const route of delivered.keys()) await open[route]();
    },

    async check() {
      const streams = WRITABLE.filter((id) => !world.allows('hidden events are skipped for good', everClosed.has(id)));
      const events = (await Promise.all(streams.map((stream) => world.events(stream)))).flat();
      for (const [route, ids] of delivered) {
        const wanted = route === 'due times' ? events.filter((event) => dueTimeOf(event) > 0) : events;
        const missing = (): string[] =>
          wanted.flatMap(({ id, erased, streamId, revision }) =>
            erased || ids.has(id) ? [] : `${streamId}@${revision}`,
          );
        await world.expectToCatchUp(route, () => Promise.resolve([{ missing: missing() }, { missing: [] }]));
      }
    },

    async close() {
      stop.abort();
      receiver.closeAllConnections();
      await once(receiver.close(), 'close');
    },
  };
}
