// Checkpoints that applications have saved in the source of a move go on in this store.
import { expect, it } from 'vitest';
import { comparePositions } from '../../../../src/domain/move/source-places.ts';
import { Positions, twice } from '../../../../src/grpc/kurrent/values/position.ts';
import type { MoveState } from '../../../../src/domain/move/record.ts';
import { EMPTY_CHECKPOINT } from '../../../../src/tools/import-export/from-store/move-checkpoint.ts';
import {
  BACKWARDS,
  idOf,
  importEvent,
  inAll,
  inView,
  moveInto,
  readerOf,
  SOURCE,
  SOURCE_TIME,
  SUBSCRIBE,
} from '../../../support/kurrent/moved-store.ts';
import { allSettings, streamSettings } from '../../../support/kurrent/node-groups.ts';
import { collect, connectSdk, sdk } from '../../../support/kurrent/subscribers.ts';
import { eventually } from '../../../support/eventually.ts';
import { nth } from '../../../support/nth.ts';
import { forkedService } from '../../../support/store/forked-service.ts';

const UNSEEN = 'the import has not seen';

async function scene(hasLinks = true) {
  const service = await forkedService();
  const own = service.client();
  const record = await moveInto(own, hasLinks);
  await record.complete();
  return { service, own, record, ...readerOf(service.address) };
}

it('shows the positions of the source, and rising ones after them, also after late writes', async () => {
  const { own, record, events, types } = await scene();
  await record.begin();
  const result = { streamId: '$projections-p-result', events: [{ type: 'Result' }], createdAt: SOURCE_TIME };
  await own.transaction([result], { sequence: true });
  await importEvent(own, { type: 'f', streamId: 'order-1', at: twice(1000) });
  await record.complete();
  await own.append('order-1', [{ type: 'n' }]);
  for (const how of [{}, SUBSCRIBE]) {
    const positions = (await events(inAll(0), how)).map(({ at }) => at);
    expect(positions.slice(0, 6)).toEqual([...SOURCE.map(({ at }) => at), twice(1000)]);
    expect(positions).toEqual(positions.toSorted(comparePositions));
    expect(await types(inAll(positions.at(-1)?.commit ?? 0), BACKWARDS)).toBe('fedcba');
  }
  expect(await types(inAll(0), { countOption: { $case: 'count', count: 6n } })).toBe('abcdef');
});

it('starts reads and subscriptions at any position of the source', async () => {
  const { own, types } = await scene();
  await own.append('order-1', [{ type: 'n' }]);
  const from = (commit: number, prepare?: number) =>
    Promise.all([{}, SUBSCRIBE, BACKWARDS].map((how) => types(inAll(commit, prepare), how)));
  expect(await from(3)).toEqual(['abcden', 'abcden', '']);
  expect(await from(200)).toEqual(['bcden', 'cden', 'a']);
  expect(await from(200, 0)).toEqual(['bcden', 'cden', 'a']);
  expect(await from(201)).toEqual(['cden', 'cden', 'ba']);
  expect(await from(400, 300)).toEqual(['cden', 'den', 'ba']);
  expect(await from(400, 350)).toEqual(['den', 'en', 'cba']);
  expect(await from(900)).toEqual(['n', 'n', 'edcba']);
  expect(await types(inAll(901))).toBe('n');
  await expect(types(inAll(902))).rejects.toThrow(`${UNSEEN} position 902`);
  await expect(types(inAll(901), SUBSCRIBE)).rejects.toThrow(UNSEEN);
  await own.deleteStream('order-2', { tombstone: true });
  expect(await from(400, 300)).toEqual(['en', 'en', 'ba']);
});

it('translates the revisions of views, and keeps its own within 32 bits', async () => {
  const { own, events, types } = await scene();
  await own.append('order-1', [{ type: 'n' }]);
  const from = (revision: number) => Promise.all([{}, SUBSCRIBE, BACKWARDS].map((how) => types(inView(revision), how)));
  expect(await from(0)).toEqual(['acden', 'cden', 'a']);
  expect(await from(1)).toEqual(['cden', 'den', 'ca']);
  expect(await from(3)).toEqual(['en', 'n', 'edca']);
  expect(await types(inView(4))).toBe('n');
  await expect(types(inView(5))).rejects.toThrow(`${UNSEEN} revision 5 of "$ce-order"`);
  await expect(types(inView(4), SUBSCRIBE)).rejects.toThrow(UNSEEN);
  await expect(types(inView(200, '$ce-cart'), SUBSCRIBE)).rejects.toThrow(UNSEEN);
  const { revision } = nth(await events(inView(0)), 1);
  expect(revision).toBeLessThan(2 ** 31);
  expect(await from(revision)).toEqual(await from(1));
});

it.each([999_999_999, 1_000_000_000])(
  'takes the revision %d of a long view for one of the source',
  async (revision) => {
    const { own, record, types, events } = await scene();
    await record.begin();
    const links = [{ view: '$ce-order', revision, target: twice(500) }];
    await record.save({ checkpoint: EMPTY_CHECKPOINT, end: twice(900), notes: [], links });
    await record.complete();
    await own.append('order-1', [{ type: 'n' }]);
    expect([await types(inView(revision), SUBSCRIBE), await types(inView(revision + 1))]).toEqual(['n', 'n']);
    expect(nth(await events(inView(0)), 0).revision < 2 ** 31).toBe(revision < 1e9);
  },
);

it('takes revisions for positions if the source has no links', async () => {
  const { types } = await scene(false);
  expect([await types(inView(100), SUBSCRIBE), await types(inView(101))]).toEqual(['cde', 'cde']);
  for (const other of [2, 200]) await expect(types(inView(other), SUBSCRIBE)).rejects.toThrow(UNSEEN);
});

it('gives checkpoints that never go back, during a move and after it', async () => {
  const service = await forkedService();
  const record = await moveInto(service.client());
  const { messages, types } = readerOf(service.address);
  const checkpoints = async (from: number): Promise<number[]> => {
    const eventType = { regex: '^b$', prefix: [] };
    const filter = {
      filter: { $case: 'eventType', eventType },
      window: { $case: 'max', max: 1 },
      checkpointIntervalMultiplier: 1,
    } as const;
    return (await messages(inAll(from), SUBSCRIBE, { filterOption: { $case: 'filter', filter } })).flatMap((one) => {
      if (one.$case === 'caughtUp') return Number(one.caughtUp.position?.commitPosition);
      if (one.$case === 'event') return Number(one.event.event?.commitPosition);
      return one.$case === 'checkpoint' ? Number(one.checkpoint.commitPosition) : [];
    });
  };
  expect((await checkpoints(0)).slice(-2)).toEqual([500, 500]);
  expect(await checkpoints(700)).toEqual([700, 700]);
  await record.complete();
  const all = await checkpoints(0);
  expect(all).toEqual(all.toSorted((a, b) => a - b));
  expect(await types(inAll(all.at(-1) ?? 0), SUBSCRIBE)).toBe('');
});

it('answers a retry of an imported event with its position in the source', async () => {
  const client = connectSdk((await scene()).service.address);
  const append = async (type: string) =>
    (await client.appendToStream('order-1', sdk.jsonEvent({ id: idOf(type), type, data: {} }))).position?.commit;
  expect(await append('e')).toBe(500n);
  const position = await append('f');
  expect(position).toBeGreaterThan(900n);
  expect(await append('f')).toBe(position);
});

it('starts persistent subscriptions at numbers of the source', async () => {
  const client = connectSdk((await scene()).service.address);
  const create = (commit: bigint, prepare: bigint) =>
    client.createPersistentSubscriptionToAll('g', allSettings(sdk, { startFrom: { commit, prepare } }));
  await expect(create(902n, 902n)).rejects.toThrow(UNSEEN);
  await create(400n, 350n);
  await client.createPersistentSubscriptionToStream(
    '$ce-order',
    'g',
    streamSettings(sdk, { startFrom: 1n, resolveLinkTos: true }),
  );
  expect(await client.getPersistentSubscriptionToAllInfo('g')).toMatchObject({
    settings: { startFrom: { commit: 400n, prepare: 350n } },
    stats: { lastCheckpointedEventPosition: { commit: 400n, prepare: 300n } },
  });
  for (const [expected, consumer] of [
    ['de', client.subscribeToPersistentSubscriptionToAll('g', { bufferSize: 2 })],
    ['cd', client.subscribeToPersistentSubscriptionToStream('$ce-order', 'g', { bufferSize: 2 })],
  ] as const) {
    const { got } = collect(consumer);
    await eventually('two deliveries', () => got.length === 2);
    expect(got.map(({ event }) => event?.type).join('')).toBe(expected);
    await consumer.unsubscribe();
  }
});

it('keeps the numbers of the source after a restore, and refuses those that were lost', async () => {
  const { service, own, events } = await scene();
  const { firstPosition } = await own.append('order-1', [{ type: 'lost' }]);
  const lost = nth(await events(inView(4)), 0);
  const restored = await forkedService(service, firstPosition);
  await restored.client().append('order-1', [{ type: 'n' }]);
  const { types } = readerOf(restored.address);
  expect([await types(inAll(200), SUBSCRIBE), await types(inView(2), SUBSCRIBE)]).toEqual(['cden', 'en']);
  for (const start of [inAll(lost.at.commit), inView(lost.revision)]) {
    await expect(types(start, SUBSCRIBE)).rejects.toThrow('restored or forked');
  }
  const early = readerOf((await forkedService(service, 2)).address);
  expect(await early.types(inAll(100))).toBe('a');
  await expect(early.types(inAll(200))).rejects.toThrow(UNSEEN);
});

it('ends a call whose start a member has converted before it knew of the move', async () => {
  const move: { state: MoveState | null } = { state: null };
  const positions = new Positions([], move);
  expect(await positions.first({ view: '$ce-order', ...twice(3) }, 'after')).toBe(3);
  positions.checkStart();
  move.state = { importedEnd: 9, positionBase: 1000, revisionBase: 1000, importer: null };
  expect(() => positions.checkStart()).toThrow(expect.objectContaining({ code: 'NOT_SERVING' }));
});
