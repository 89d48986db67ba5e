// Writes of the compatible API at a follower: it relays them, and the client cannot tell.
import { status as Code } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { defined } from '../../../src/lib/assert.ts';
import { framed } from '../../support/grpc/framed.ts';
import { connectRaw, RawStream } from '../../support/grpc/raw-stream.ts';
import { headers, streamsClient } from '../../support/kurrent/raw-streams.ts';
import { callMethod, encodeFields, pathOf, sampleCalls } from '../../support/kurrent/sample-calls.ts';
import type { Called } from '../../support/kurrent/sample-calls.ts';
import { startCluster } from '../../support/processes/cluster-processes.ts';
import type { ClusterNode, ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../support/temporary-directory.ts';

const APPENDS = [
  'Streams/Append',
  'Streams/BatchAppend',
  'StreamsService/AppendSession',
  'StreamsService/AppendRecords',
];
const WRITES = [...APPENDS, 'Streams/Delete', 'Streams/Tombstone'];

let cluster: ClusterProcesses;
let directory: TemporaryDirectory;
let leader: ClusterNode;
let follower: ClusterNode;

beforeAll(async () => {
  directory = await temporaryDirectory();
  // The leader must not change on a busy machine.
  cluster = await startCluster(directory.path, 3, { flags: ['--election-timeout', '5s'] });
  leader = await cluster.leader();
  follower = defined(
    cluster.nodes.find((node) => node !== leader),
    'a follower',
  );
});

afterAll(async () => {
  await cluster.stop();
  await directory.remove();
});

const requestsOf = (method: string, stream: string): Buffer[] => (sampleCalls(stream)[method] ?? []).map(encodeFields);

function call({ address }: ClusterNode, method: string, stream: string, sent = {}): Promise<Called> {
  return callMethod(streamsClient(address), method, requestsOf(method, stream), headers(sent));
}

function outcome({ code, details, metadata, answers }: Called): object {
  return { code, details, answers, trailers: { ...metadata.getMap(), date: null } };
}

it('runs every write, and then fails each as the leader does', async () => {
  for (const method of WRITES) {
    expect(await call(follower, method, 'all'), method).toMatchObject({ code: Code.OK, answers: [expect.anything()] });
  }
  await expect(cluster.client().readStream('all').toArray()).rejects.toMatchObject({ code: 'STREAM_TOMBSTONED' });
  for (const method of APPENDS) {
    expect(outcome(await call(follower, method, 'all')), method).toEqual(outcome(await call(leader, method, 'all')));
  }
});

it.each(APPENDS)('%s recreates a deleted stream, and gives its metadata a new revision', async (method) => {
  const stream = `recreated-${APPENDS.indexOf(method)}`;
  const client = cluster.client();
  await client.append(stream, [{ type: 't' }]);
  await call(follower, 'Streams/Delete', stream);
  expect((await call(follower, method, stream)).code).toBe(Code.OK);
  expect(await client.streamMetadata(stream)).toMatchObject({ revision: 1, metadata: { truncateBefore: 1 } });
  expect((await client.readStream(stream).toArray())[0]?.revision).toBe(1);
});

it.each(WRITES.filter((method) => method.startsWith('Streams/')))(
  'names the leader if %s requires it',
  async (method) => {
    const { code, metadata } = await call(follower, method, 'required', { 'requires-leader': 'true' });
    expect(code).toBe(Code.NOT_FOUND);
    expect(metadata.getMap()).toMatchObject({ 'leader-endpoint-port': leader.address.split(':').at(-1) });
  },
);

it('rejects an empty message, which the leader would mistake for the end of the call', async () => {
  const requests = [...requestsOf('Streams/Append', 'empty'), Buffer.alloc(0)];
  const called = await callMethod(streamsClient(follower.address), 'Streams/Append', requests, headers({}));
  expect(called).toMatchObject({ code: Code.INVALID_ARGUMENT, answers: [] });
});

it('appends nothing of a call whose client goes away before its end', async () => {
  for (let round = 0; round < 10; round++) {
    const session = await connectRaw(follower.address);
    const { stream } = new RawStream(session, pathOf('Streams/Append').slice(1));
    stream.write(Buffer.concat(requestsOf('Streams/Append', 'cut').map((request) => framed(request))));
    // By then, the follower has relayed the messages.
    await call(follower, 'Streams/Append', `after-${round}`);
    session.destroy();
  }
  await call(follower, 'Streams/Append', 'last');
  await expect(cluster.client().readStream('cut').toArray()).rejects.toMatchObject({ code: 'STREAM_NOT_FOUND' });
});
