// After a move from a recorded EventStoreDB 24.10, applications find what the real server showed.
import { status } from '@grpc/grpc-js';
import type { ServiceError } from '@grpc/grpc-js';
import { expect, it } from 'vitest';
import { PersistentSubscriptionsService as Groups } from '../../../../src/wire/gen/bigint/kurrent/v1/persistentsubscriptions.ts';
import type { ReadResp } from '../../../../src/wire/gen/bigint/kurrent/v1/persistentsubscriptions.ts';
import { ProjectionsService as Projections } from '../../../../src/wire/gen/bigint/kurrent/v1/projectionmanagement.ts';
import { idOf, streamOf, target } from '../../../support/kurrent/json-client.ts';
import type { JsonClient, WireEvent } from '../../../support/kurrent/json-client.ts';
import { runInProcess } from '../../../support/processes/in-process.ts';
import { base64Of, eventAt, RecordedStore, RECORDING } from './recorded-store.ts';
import type { Moment } from './recorded-store.ts';
import { ADMIN_PASSWORD, startSecuredServer } from './secured-server.ts';
import type { SecuredServer } from './secured-server.ts';

const { early, scavenged } = RECORDING.moments;
/** These streams exceed our limits, or the real server could not read them itself. */
const UNFIT = /odd-(long-type|large-metadata|name-|meta-(acl-many|large|huge-age))/;
const isOfApplication = (stream: string): boolean => !stream.startsWith('$') && !UNFIT.test(stream);
const STREAMS = Object.entries(scavenged.streams).filter(([name]) => isOfApplication(name));

const codeOf = (error: unknown): status => (error as ServiceError).code;
const dataOf = ({ data }: WireEvent) => JSON.parse(data.toString()) as Record<string, number>;

async function startMove(moment: Moment, hidden: RegExp) {
  const source = new RecordedStore(moment, hidden);
  const url = await source.listen();
  const server = await startSecuredServer({ awaitImport: 'true' });
  const environment = { GRAVEYAR_USERNAME: 'admin', GRAVEYAR_PASSWORD: ADMIN_PASSWORD };
  const run = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await runInProcess([...args, '--address', server.address], [], environment);
    expect(code, stdout + stderr).toBe(0);
    return stdout + stderr;
  };
  return { source, url, server, run };
}

async function expectStreams(admin: JsonClient): Promise<void> {
  expect(STREAMS.length).toBeGreaterThan(100);
  for (const [name, { events = [], error }] of STREAMS) {
    const recorded = events.map(eventAt).map((event) => ({
      // An id is unique in its stream here, so a repeated one cannot stay.
      ...(name.startsWith('odd-id-') ? {} : { id: { value: { string: event.id } } }),
      streamRevision: BigInt(event.revision),
      commitPosition: BigInt(event.commit),
      metadata: { type: event.type, 'content-type': event.contentType },
      // A link into a system stream of the source is changed, so that it leads nowhere.
      ...(typeof event.data === 'string' && /^\d+@\$/.test(event.data) ? {} : { data: base64Of(event.data) }),
      customMetadata: base64Of(event.metadata),
    }));
    const inBase64 = (event: WireEvent): object => ({
      ...event,
      data: event.data.toString('base64'),
      customMetadata: event.customMetadata.toString('base64'),
    });
    if (error === undefined) expect.soft((await admin.read(name)).map(inBase64), name).toMatchObject(recorded);
    else expect.soft(await admin.read(name).catch(codeOf), name).toBe(error.code);
  }
}

/** A read model has saved a position of `$all`, and a revision of a category. */
async function expectCheckpoints(admin: JsonClient): Promise<void> {
  const [{ all = NaN, category = NaN } = {}] = (await admin.read('checkpoint-timetable')).map(dataOf);
  const visible = STREAMS.flatMap(([, { events = [] }]) => events.map((index) => Number(eventAt(index).commit)));
  const later = await admin.read('$all', { position: { commitPosition: all, preparePosition: all } });
  const events = later.filter((event) => isOfApplication(streamOf(event)));
  const due = visible.filter((commit) => commit >= all).sort((a, b) => a - b);
  expect.soft(events.slice(0, due.length).map(({ commitPosition }) => Number(commitPosition))).toEqual(due);
  // A tombstone is not copied. The last step applies all removals, because this store cannot undo
  // one. So each tombstone follows every position of the source, and no saved checkpoint skips it.
  const tombstones = events.slice(due.length);
  const inSource = scavenged.all.map(eventAt);
  const deleted = inSource.filter(({ stream, type }) => isOfApplication(stream) && type === '$streamDeleted');
  expect(deleted).toHaveLength(4);
  expect
    .soft(tombstones.map((event) => [streamOf(event), event.metadata['type']]).sort())
    .toEqual(deleted.map(({ stream, type }) => [stream, type]).sort());
  for (const { commitPosition } of tombstones) {
    expect.soft(commitPosition).toBeGreaterThan(Number(inSource.at(-1)?.commit));
  }
  expect.soft(await admin.read('$ce-booking', { revision: category + 1 })).toHaveLength(8);
}

async function expectRights({ signIn }: SecuredServer): Promise<void> {
  for (const [user, password] of Object.entries(RECORDING.passwords)) {
    // The new store keeps its own administrator.
    if (user === 'admin') continue;
    const client = signIn(user, password);
    for (const [stream, mayRead] of Object.entries(scavenged.mayRead[user] ?? {})) {
      if (!isOfApplication(stream)) continue;
      const code = await client.read(stream).then(() => status.OK, codeOf);
      const expected = mayRead ? [status.OK] : [status.PERMISSION_DENIED, status.UNAUTHENTICATED];
      expect.soft(code, `${user} reads ${stream}`).toBeOneOf(expected);
    }
  }
}

async function expectGroups(admin: JsonClient): Promise<void> {
  for (const [key, { parkedMessageCount }] of Object.entries(scavenged.groupInfo)) {
    const [stream = '', groupName] = key.split('::');
    const { subscriptionInfo } = await admin.one(Groups.getInfo, { ...target(stream), groupName });
    expect.soft(String(subscriptionInfo?.parkedMessageCount), key).toBe(parkedMessageCount);
  }
  // The real server still owed these groups the last events of their streams.
  for (const [stream, groupName, due] of [
    ['$ce-booking', 'mailer', 8],
    ['ledger-1', 'audit', 3],
  ] as const) {
    const options = { ...target(stream), groupName, bufferSize: 100, uuidOption: { string: {} } };
    const call = admin.open(Groups.read, { options });
    const ids: string[] = [];
    for await (const { content } of call as AsyncIterable<ReadResp>) {
      if (content?.$case !== 'event') continue;
      const { event, link } = content.event;
      if (ids.push(idOf(event)) === due) break;
      call.write({ ack: { ids: [{ string: idOf(link ?? event) }] } });
    }
    call.on('error', () => undefined).cancel();
    expect.soft(ids.sort(), groupName).toEqual((await admin.read(stream)).slice(-due).map(idOf).sort());
  }
}

async function expectProjections(admin: JsonClient): Promise<void> {
  for (const name of ['balances', 'invoices', 'fees', 'seats', 'per-route', 'reborn', 'reminders']) {
    await admin.one(Projections.enable, { name });
    for (const [partition, { state }] of Object.entries(scavenged.states[name] ?? {})) {
      const members = Object.entries(state.structValue.fields).map(
        ([key, { numberValue }]) => [key, numberValue] as const,
      );
      const ours = await admin.one(Projections.state, { name, partition });
      expect.soft(ours.state, `${name} ${partition}`).toEqual(Object.fromEntries(members));
    }
  }
  const column = async (stream: string, key: string) => (await admin.read(stream)).map((event) => dataOf(event)[key]);
  // Some paid bookings were deleted, so a projection that began anew would use a number again.
  await admin.append('booking-65', 'Paid', { booking: 65, amount: 1 });
  await expect.poll(() => column('invoices', 'number')).toEqual(Array.from({ length: 65 }, (_, at) => at + 1));
  // This projection was disabled after six of ten moorings.
  await expect.poll(() => column('reminders', 'mooring')).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
}

it('a store that is used and scavenged during its move arrives whole', async () => {
  const { source, url, server, run } = await startMove(early, UNFIT);
  const { admin } = server;
  await run('import', '--from', url, '--events-only');
  const sentAtFirst = source.sent;
  source.moment = scavenged;
  await run('import', '--from', url, '--take-over');
  expect(source.sent - sentAtFirst, 'events that are read during the downtime').toBeLessThan(sentAtFirst / 2);
  await expectStreams(admin);
  await expectCheckpoints(admin);
  await expectRights(server);
  await expectGroups(admin);
  await expectProjections(admin);
  // Revisions go on in streams that were truncated, emptied or deleted, or whose events expired.
  for (const stream of ['ledger-1', 'ledger-2', 'cart-1', 'session-1']) {
    const revision = BigInt(scavenged.streams[stream]?.currentRevision ?? -1);
    const { result } = await admin.append(stream, 'Noted', {}, { revision });
    expect(result, stream).toMatchObject({ success: { currentRevisionOption: { currentRevision: revision + 1n } } });
  }
});

it('a dry run names the streams that cannot move as they are', async () => {
  const { url, run } = await startMove(scavenged, /^$/);
  const report = await run('import', '--from', url, '--take-over', '--dry-run');
  const unfit = Object.keys(scavenged.streams).flatMap((name) => UNFIT.exec(name)?.[0] ?? []);
  expect(new Set(unfit).size).toBe(6);
  for (const name of unfit) expect(report).toContain(name);
});
