// AppendRecords through a published SDK.
import { expect, it } from 'vitest';
import { compatibleService } from '../../support/kurrent/compatible-service.ts';
import { loadSdk, sdkClient } from '../../support/kurrent/node-sdk.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { runGraveyar, startServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const sdk = await loadSdk('@kurrent/kurrentdb-client');
const connect = (address: string) => sdkClient(sdk, address);
const records = (streams: readonly string[]): unknown[] =>
  streams.map((streamName) => ({ streamName, record: sdk.jsonEvent({ type: 't', data: {} }) }));
const check = (streamName: string, expectedState: unknown): unknown => ({
  type: 'streamState',
  streamName,
  expectedState,
});

it('keeps the order of records across streams, and can be repeated', async () => {
  const service = await compatibleService();
  const client = connect(service.address);
  const sent = records(['a', 'b', 'a', 'a', 'b']);
  const result = await client.appendRecords(sent, [check('a', 'no_stream')]);
  expect(result).toMatchObject({ position: 5n, responses: [{ revision: 2n }, { revision: 1n }] });
  expect(await client.appendRecords(sent, [check('a', 'no_stream')])).toEqual(result);
  const stored = await Array.fromAsync(
    service.client().readAll(),
    ({ streamId, revision }) => `${streamId}${revision}`,
  );
  expect(stored).toEqual(['a0', 'b0', 'a1', 'a2', 'b1']);
});

it('treats stored records as a retry only if they are where their stream checks expect them', async () => {
  const client = connect((await compatibleService()).address);
  await client.appendRecords(records(['a', 'b', 'other']));
  const sent = records(['a', 'b', 'a']);
  const checks = [check('other', 0n), check('a', 0n), check('b', 'stream_exists')];
  const result = await client.appendRecords(sent, checks);
  await client.appendRecords(records(['a', 'other']));
  expect(await client.appendRecords(sent, checks)).toEqual(result);
  await expect(
    client.appendRecords(sent, [check('other', 0n), check('b', 'no_stream'), check('a', 3n)]),
  ).rejects.toMatchObject({
    violations: [
      { checkIndex: 1, streamName: 'b', actualState: 1n },
      { checkIndex: 2, streamName: 'a', actualState: 3n },
    ],
  });
});

it('reports all failed checks, and lets one of two appends pass that check each other', async () => {
  const client = connect((await compatibleService()).address);
  await client.appendRecords(records(['live', 'deleted']));
  await client.deleteStream('deleted');
  await client.tombstoneStream('gone');
  const streams = ['live', 'missing', 'deleted', 'gone'];
  for (const [state, failing] of [
    [0n, [1, 2, 3]],
    ['stream_exists', [1, 2, 3]],
    ['no_stream', [0]],
  ] as const) {
    const append = client.appendRecords(
      records(['x']),
      streams.map((stream) => check(stream, state)),
    );
    await expect(append).rejects.toMatchObject({ violations: failing.map((checkIndex) => ({ checkIndex })) });
  }
  const raced = await Promise.allSettled([
    client.appendRecords(records(['x']), [check('y', 'no_stream')]),
    client.appendRecords(records(['y']), [check('x', 'no_stream')]),
  ]);
  expect(raced.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
});

it('stores an interleaved append soundly, through --kurrent-port', async ({ onTestFinished }) => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const port = String((await freePorts(1))[0]);
  const server = await startServerProcess({ dataDirectory: path, flags: ['--kurrent-port', port] });
  onTestFinished(() => server.kill('SIGKILL'));
  const client = connect(`127.0.0.1:${port}`);
  const many = records(Array.from({ length: 600 }, (_, at) => `s${at % 3}`));
  expect(await client.appendRecords(many)).toMatchObject({ position: 600n });
  expect(await server.stop()).toMatchObject({ code: 0 });
  expect(await runGraveyar(['check', path])).toMatchObject({ code: 0 });
});
