// Nobody continues a subscription from a position of another history unawares.
import { expect, it, onTestFinished } from 'vitest';
import type { GraveyarClient, SubscriptionCheckpoint } from '../../../src/client/index.ts';
import { SubscribeRequest } from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import { take } from '../../support/releases/run-release.ts';
import { RawClient } from '../../support/grpc/grpc-service.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { forkedService } from '../../support/store/forked-service.ts';
import { webOfTest } from '../../support/web/web-of-test.ts';

async function write(client: GraveyarClient, ...types: string[]): Promise<void> {
  for (const type of types) await client.append('s', [{ type }]);
}

/** The restore keeps the positions and revisions 0 and 1, and its own event has position 2. */
async function restoredScene() {
  const parent = await forkedService();
  await write(parent.client(), 'a', 'b', 'lost', 'lost');
  const restored = await forkedService(parent, 2);
  await write(restored.client(), 'new', 'newer', 'newest');
  return { parent, restored, client: restored.client() };
}

const TARGETS = [{}, { stream: 's' }] as const;

it.each(TARGETS)('the SDK asks for the store of a number, even if nothing was restored: %j', async (target) => {
  const client = (await forkedService()).client();
  await write(client, 'a', 'b');
  for (const options of [{}, { store: null }])
    await expect(take(client.subscribe({ ...target, after: 0 }, options), 1)).rejects.toMatchObject({ field: 'store' });
  expect(await take(client.subscribe({ ...target, after: 0 }, { store: 'any' }), 1)).toMatchObject([{ type: 'b' }]);
});

it.each(TARGETS)('a checkpoint continues after its event, unless a restore has lost it: %j', async (target) => {
  const { parent, client } = await restoredScene();
  const subscription = parent.client().typed().subscribe(target);
  const saved: (SubscriptionCheckpoint | null)[] = [subscription.checkpoint()];
  for await (const _ of subscription) if (saved.push(subscription.checkpoint()) === 4) break;
  const next = (at: number) => take(client.subscribe({ ...target, after: saved[at] }), 1);
  expect((await Promise.all([0, 1, 2].map(next))).flat().map(({ type }) => type)).toEqual(['a', 'b', 'new']);
  await expect(next(3)).rejects.toMatchObject({ code: 'STORE_CHANGED' });
});

it('a checkpoint covers a whole message, and positions without a match', async () => {
  const service = await forkedService();
  await write(service.client(), 'a', 'a', 'other');
  const subscription = service.client().subscribe({ filter: { kind: 'type-prefix', prefix: 'a' } });
  for await (const message of subscription.messages()) {
    if (message.kind === 'caught-up') break;
    if (message.kind === 'events')
      expect(subscription.checkpoint()).toMatchObject({ position: message.events.at(-1)?.position });
  }
  expect(subscription.checkpoint()).toEqual({ position: 2, store: service.store.identity });
});

it('a checkpoint must be whole, and of the same kind of target', async () => {
  const service = await forkedService();
  const store = service.store.identity;
  const start = (after: object, options = {}) =>
    take(service.client().subscribe({ stream: 's', after: after as never }, options), 1);
  await expect(start({ position: 0, store })).rejects.toMatchObject({ field: 'after.revision' });
  await expect(start({ revision: 0, store: null })).rejects.toMatchObject({ field: 'after.store' });
  await expect(start({ revision: 0, store }, { store: 'any' })).rejects.toMatchObject({ field: 'store' });
});

it('a restored store refuses a gRPC client that names no store, or both kinds', async () => {
  const { restored } = await restoredScene();
  const raw = new RawClient(restored.address);
  onTestFinished(() => raw.close());
  const start = { $case: 'afterRevision', afterRevision: 2 } as const;
  const target = { $case: 'stream', stream: { streamId: 's', start } } as const;
  const refusal = async (origin: object) =>
    JSON.stringify(
      await raw.streaming('Subscribe', SubscribeRequest.encode({ target, store: undefined, ...origin }).finish()),
    );
  expect(await refusal({})).toContain('revision 2 may refer to an event that was lost');
  expect(await refusal({ anyStore: true, store: restored.store.identity })).toContain('any_store');
});

it.each(['/events/live?afterPosition', '/streams/s/live?afterRevision'])(
  'a restored store takes a bare number only below its earliest fork: %s',
  async (route) => {
    const { restored } = await restoredScene();
    const again = await forkedService(restored, 5);
    const { api } = await webOfTest(again);
    const answer = async (query: string) => JSON.stringify(await (await api.live(`${route}=${query}`))('caughtUp'));
    expect(await answer('1')).toContain('newer');
    expect(await api.failure(`GET ${route}=2`)).toContain('STORE_CHANGED');
    expect(await answer('2&anyStore=true')).toContain('newer');
  },
);

it('a restored store lets a browser follow the end of a stream, and reconnect to a URL with anyStore', async () => {
  const { parent, restored } = await restoredScene();
  const { api } = await webOfTest(restored);
  expect(await (await api.live('/streams/s/live?end=true'))('caughtUp')).not.toEqual([]);
  const { clusterId, lineage } = parent.store.identity;
  const resuming = api.with({ 'last-event-id': `3:${clusterId}:${lineage}` });
  expect(await resuming.failure('GET /streams/s/live?afterRevision=0&anyStore=true')).toContain('STORE_CHANGED');
});

it.each([[[]], [['--before', '2200-01-01T00:00:00Z']]])('tail --after accepts any store: %j', async (flags) => {
  const { address } = (await restoredScene()).restored;
  const tailed = await runInProcess(['tail', 's', '--after', '2', '--limit', '1', ...flags, '--address', address]);
  expect(tailed).toMatchObject({ code: 0, stdout: expect.stringContaining('newer') as string });
});
