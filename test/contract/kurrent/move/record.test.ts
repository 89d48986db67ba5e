// The record of a move: what it keeps, who may write it, and whom a move keeps out of the store.
import { expect, it } from 'vitest';
import { MoveRecord } from '../../../../src/tools/import-export/from-store/move-record.ts';
import { kurrentMethods } from '../../../../src/grpc/kurrent/methods.ts';
import { twice } from '../../../../src/grpc/kurrent/values/position.ts';
import { EMPTY_CHECKPOINT } from '../../../../src/tools/import-export/from-store/move-checkpoint.ts';
import { importEvent, inAll, moveInto, readerOf, SOURCE, SOURCE_TIME } from '../../../support/kurrent/moved-store.ts';
import { login } from '../../../support/kurrent/raw-streams.ts';
import { eventually } from '../../../support/eventually.ts';
import { startSecured } from '../../../support/security/secured-service.ts';
import { forkedService } from '../../../support/store/forked-service.ts';

const NOTHING = { checkpoint: EMPTY_CHECKPOINT, end: twice(900), notes: [], links: [] };
const CLOSED = 'a move from another store is not complete';
const DENIED = { code: 'PERMISSION_DENIED' };
const PASSWORD = 'password 1';

async function secured() {
  const service = await startSecured({ more: kurrentMethods }, {}, { awaitsImport: true });
  const admin = service.as();
  const user = async (username: string, role: string) => {
    await admin.access.setUser(username, { password: PASSWORD, roles: [role] });
    return service.as({ username, password: PASSWORD });
  };
  return { service, admin, user };
}

it('gives a later run the checkpoint and the notes, and keeps the time of the store', async () => {
  const client = (await forkedService()).client();
  const first = await moveInto(client);
  const notes = ['x'.repeat(70_000), 'ü\n"', 'last'];
  await first.save({ ...NOTHING, checkpoint: { ...EMPTY_CHECKPOINT, events: 5 }, notes });
  const second = await MoveRecord.open(client);
  expect([second.state, second.checkpoint]).toEqual(['begun', { ...EMPTY_CHECKPOINT, events: 5 }]);
  expect(await Array.fromAsync(second.notes())).toEqual(notes);
  await second.save(NOTHING);
  await expect(first.save(NOTHING)).rejects.toThrow('another import');
  await second.complete();
  expect((await MoveRecord.open(client)).state).toBe('complete');
  expect((await client.readAll({ includeSystem: true }).toArray()).at(-1)?.createdAt).toBe(SOURCE_TIME);
});

it('finds links that came again after kills, and those of many views', async () => {
  const record = await moveInto((await forkedService()).client());
  const link = (view: string, revision: number) => ({ view, revision, target: twice(revision % 2 === 0 ? 100 : 500) });
  for (const [from, length] of [
    [0, 3500],
    [0, 10],
    [10, 2500],
    [10, 4990],
  ] as const) {
    await record.save({ ...NOTHING, links: Array.from({ length }, (_, at) => link('$et-a', from + at)) });
  }
  const views = ['$et-\t', `$ce-${'x'.repeat(1020)}`, ...Array.from({ length: 1001 }, (_, at) => `$ce-${at}`)];
  await record.save({ ...NOTHING, links: views.map((view) => link(view, 0)) });
  const places = [await record.positionAfter(twice(100)), await record.positionAfter(twice(500))];
  expect(places).toEqual([2, 13]);
  for (const revision of [0, 9, 10, 999, 1000, 2509, 2510, 3499, 3500, 4999]) {
    expect(await record.positionAfterLink('$et-a', revision)).toBe(places[revision % 2]);
  }
  expect(await record.positionAfterLink('$et-a', 5000)).toBeNull();
  expect(await record.positionAfterLink('$ce-1000', 0)).toBe(2);
});

it('takes source positions only during a move, which begins only in a new store', async () => {
  const client = (await forkedService()).client();
  await expect(importEvent(client, SOURCE[0])).rejects.toThrow('no move is in progress');
  const record = await moveInto(client);
  await record.complete();
  await expect(importEvent(client, SOURCE[0])).rejects.toThrow('no move is in progress');
  await expect(record.save(NOTHING)).rejects.toThrow('no move is in progress');
  const used = (await forkedService()).client();
  await used.append('s', [{ type: 't' }]);
  await expect(moveInto(used)).rejects.toThrow('this store already has events of applications');
});

it('survives a record that makes no sense, and an event of an application among imported ones', async () => {
  const service = await forkedService();
  const client = service.client();
  const record = await moveInto(client);
  const write = (streamId: string, type: string, sequence = true) =>
    client.transaction([{ streamId, events: [{ type, data: { end: 1, deltas: ['x'] } }] }], { sequence });
  await expect(write('$graveyar-move', '$move-saved')).rejects.toThrow('neither begin nor complete a move');
  await expect(write('$graveyar-move', '$move-completed', false)).rejects.toThrow('reserved');
  await expect(write('$graveyar-move-notes', 'other')).rejects.toThrow('reserved');
  for (const name of ['progress', 'links-$et-a']) await write(`$graveyar-move-${name}`, '$move-saved');
  await client.append('stray', [{ type: 's' }]);
  await record.complete();
  expect(await record.positionAfterLink('$et-a', 0)).toBeNull();
  expect(await readerOf(service.address).types(inAll(500))).toBe('es');
});

it('closes the store until the move is complete, except for backups', async () => {
  const { service, admin, user } = await secured();
  await admin.access.setRole('nightly', [{ actions: ['backup', 'append'], streams: '*' }]);
  const [app, nightly] = [await user('app', 'writer'), await user('job', 'nightly')];
  const running = [app.subscribe({ stream: 'order-1' }), app.subscribe({})].map((events) =>
    events[Symbol.asyncIterator]().next().catch(String),
  );
  await eventually('both subscriptions', () => service.pipeline.subscriptions.gauges().attached === 2);
  const record = await moveInto(admin);
  for (const outcome of await Promise.all(running)) expect(outcome).toContain(CLOSED);
  await expect(app.readStream('order-1').toArray()).rejects.toThrow(CLOSED);
  await expect(app.append('s', [{ type: 't' }])).rejects.toThrow(CLOSED);
  const { types } = readerOf(service.address, login({ username: 'app', password: PASSWORD }));
  await expect(types(inAll(5000))).rejects.toThrow(CLOSED);
  expect(await nightly.readAll().toArray()).toHaveLength(SOURCE.length);
  await expect(nightly.append('s', [{ type: 't' }])).rejects.toMatchObject(DENIED);
  await record.complete();
  expect(await types(inAll(200))).toBe('bcde');
  await expect(MoveRecord.open(app)).rejects.toMatchObject(DENIED);
  await expect(importEvent(app, SOURCE[0])).rejects.toMatchObject(DENIED);
});

it('lets a user who may read and append to all streams move, until applications write', async () => {
  const { user } = await secured();
  const [mover, other] = [await user('mover', 'writer'), await user('other', 'writer')];
  await expect(moveInto(await user('guest', 'reader'))).rejects.toMatchObject(DENIED);
  const rival = await MoveRecord.open(other);
  const record = await moveInto(mover);
  await expect(other.readAll().toArray()).rejects.toThrow(CLOSED);
  await record.complete();
  await expect(rival.begin()).rejects.toMatchObject(DENIED);
  await record.begin();
  await record.complete();
  await other.append('s', [{ type: 't' }]);
  await expect(record.begin()).rejects.toThrow('this store already has events of applications');
});
