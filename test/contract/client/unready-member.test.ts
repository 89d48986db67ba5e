// Reads go around a member that is catching up, and wait for it if no other member could answer.
import { Server, ServerCredentials, status } from '@grpc/grpc-js';
import type { sendUnaryData, ServerWritableStream } from '@grpc/grpc-js';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { notServing, StoreError } from '../../../src/domain/errors.ts';
import { ClusterMember, ClusterService } from '../../../src/wire/gen/graveyar/v1/cluster.ts';
import { EventStoreService } from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import {
  HealthCheckResponse_ServingStatus as Serving,
  HealthService,
} from '../../../src/wire/gen/grpc/health/v1/health.ts';
import { callStatus, failureOf } from '../../../src/wire/status.ts';
import { eventually } from '../../support/eventually.ts';

/** A member whose reads wait until it has caught up, as those of a real one do. */
async function startMember(state: 'ready' | 'catching up' | 'without health checks' | 'ignoring checks', port = 0) {
  const caughtUp = Promise.withResolvers<null>();
  let isReady = false;
  const catchUp = () => {
    isReady = true;
    caughtUp.resolve(null);
  };
  if (state !== 'catching up') catchUp();
  const seen = { reads: 0, checks: 0 };
  const script = { refusal: null as StoreError | null, members: [] as string[] };
  const server = new Server();
  server.addService(ClusterService, {
    listMembers: (_: unknown, answer: sendUnaryData<unknown>) => {
      const members = script.members.map((clientAddress) => ({ ...ClusterMember.decode(Buffer.of()), clientAddress }));
      answer(null, { members, clusterId: '' });
    },
  });
  server.addService(HealthService, {
    check: (_: unknown, answer: sendUnaryData<unknown>) => {
      seen.checks += 1;
      if (state === 'ignoring checks') return;
      if (state === 'without health checks') answer({ code: status.UNIMPLEMENTED });
      else answer(null, { status: isReady ? Serving.SERVING : Serving.NOT_SERVING });
    },
  });
  server.addService(EventStoreService, {
    readAll: (call: ServerWritableStream<unknown, unknown>) => {
      seen.reads += 1;
      if (script.refusal === null) void caughtUp.promise.then(() => call.end());
      else call.emit('error', callStatus(failureOf(script.refusal)));
    },
  });
  const bound = await promisify(server.bindAsync.bind(server))(`127.0.0.1:${port}`, ServerCredentials.createInsecure());
  const stop = () => server.forceShutdown();
  onTestFinished(stop);
  return { address: `127.0.0.1:${bound}`, port: bound, seen, script, catchUp, stop };
}

function readerOf(...members: { address: string }[]) {
  const addresses = members.map(({ address }) => address);
  const client = new GraveyarClient(addresses, { discover: false });
  onTestFinished(() => client.close());
  return async () => (await client.readAll().toArray()).length === 0;
}

it('sends the first reads of a client past the members that are catching up', async () => {
  const [a, b, c] = [await startMember('catching up'), await startMember('catching up'), await startMember('ready')];
  await Promise.all(Array.from({ length: 6 }, readerOf(a, b, c)));
  expect([a, b, c].map(({ seen }) => seen.reads)).toEqual([0, 0, 6]);
});

it('gives a restarted member reads again only when it has caught up', async () => {
  const [old, other] = [await startMember('ready'), await startMember('ready')];
  const read = readerOf(old, other);
  await eventually('a read at each member', async () => (await read()) && old.seen.reads * other.seen.reads > 0);
  old.stop();
  const restarted = await startMember('catching up', old.port);
  await eventually('a health check', async () => (await read()) && restarted.seen.checks > 0);
  await Promise.all([read(), read()]);
  expect(restarted.seen.reads).toBe(0);
  restarted.catchUp();
  await eventually('a read at that member', async () => (await read()) && restarted.seen.reads > 0);
});

it.each([1, 2, 3])('lets a read wait if all %i members are catching up', async (count) => {
  const members = await Promise.all(Array.from({ length: count }, () => startMember('catching up')));
  const reading = readerOf(...members)();
  await eventually('the read', () => members.some(({ seen }) => seen.reads > 0));
  for (const member of members) member.catchUp();
  expect(await reading).toBe(true);
  expect(members.map(({ seen }) => seen.checks)).toEqual(members.map(() => (count === 1 ? 0 : 1)));
});

it('leaves a read with a member that is not ready, if the other is down', async () => {
  const [unready, down] = [await startMember('catching up'), await startMember('ready')];
  down.stop();
  const reading = readerOf(unready, down)();
  await eventually('the read', () => unready.seen.reads > 0);
  unready.catchUp();
  expect(await reading).toBe(true);
});

it('prefers a member that has just failed to one that is catching up', async () => {
  const [failed, unready] = [await startMember('ready'), await startMember('catching up')];
  failed.script.refusal = notServing('no leader is known');
  const reading = readerOf(failed, unready)();
  await eventually('the refusal', () => failed.seen.reads > 0);
  failed.script.refusal = null;
  expect(await reading).toBe(true);
  expect(unready.seen.reads).toBe(0);
});

it('discovers the other members from one that refuses every read', async () => {
  const [stuck, other] = [await startMember('catching up'), await startMember('ready')];
  stuck.script.refusal = notServing('this member is stuck');
  stuck.script.members = [stuck.address, other.address];
  using client = new GraveyarClient(stuck.address, { deadlineMillis: 5_000 });
  expect(await client.readAll().toArray()).toEqual([]);
  expect(other.seen.reads).toBe(1);
});

it('reads at the leader that a redirect has named, before it has listed the members', async () => {
  const [unready, leader] = [await startMember('catching up'), await startMember('ready')];
  unready.script.refusal = new StoreError('NOT_LEADER', 'not here', { leaderId: 'b', endpoint: leader.address });
  using client = new GraveyarClient(unready.address, { deadlineMillis: 5_000 });
  expect(await client.readAll().toArray()).toEqual([]);
  expect([unready.seen.reads, leader.seen.reads]).toEqual([1, 1]);
});

it('turns to no other member if the client is closed during a health check', async () => {
  const [silent, other] = [await startMember('ignoring checks'), await startMember('ready')];
  const client = new GraveyarClient([silent.address, other.address], { discover: false });
  const reading = client.readAll().toArray();
  await eventually('the check', () => silent.seen.checks > 0);
  client.close();
  await expect(reading).rejects.toMatchObject({ code: 'CLOSED' });
  expect(other.seen).toEqual({ reads: 0, checks: 0 });
});

it('asks once for each connection, and reads through a proxy that passes no health checks', async () => {
  const [a, b] = [await startMember('without health checks'), await startMember('ready')];
  const read = readerOf(a, b);
  await eventually('five reads at each', async () => (await read()) && Math.min(a.seen.reads, b.seen.reads) >= 5);
  expect([a.seen.checks, b.seen.checks]).toEqual([1, 1]);
});

it('answers a read in time although no health check is answered', async () => {
  const members = [await startMember('ignoring checks'), await startMember('ignoring checks')];
  const addresses = members.map(({ address }) => address);
  using client = new GraveyarClient(addresses, { discover: false, deadlineMillis: 1_900 });
  expect(await client.readAll().toArray()).toEqual([]);
  expect(members.some(({ seen }) => seen.checks > 0)).toBe(true);
});
