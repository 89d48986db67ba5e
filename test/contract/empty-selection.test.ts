// A call that destroys needs to be told what to destroy, in every API.
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { expect, it, onTestFinished } from 'vitest';
import { runProgram } from '../../src/cli/program.ts';
import { systemClock } from '../../src/lib/clock.ts';
import { DiscardParkedRequest, UnparkRequest } from '../../src/wire/gen/graveyar/v1/consumer_groups.ts';
import { RawClient } from '../support/grpc/grpc-service.ts';
import { serviceOfTest } from '../support/grpc/service-of-test.ts';
import { runInProcess } from '../support/processes/in-process.ts';
import { webOfTest } from '../support/web/web-of-test.ts';

/** The consumer group `g` has two parked events. */
async function scene() {
  const service = await serviceOfTest();
  const client = service.client();
  await client.append('s', [{ type: 'a' }, { type: 'b' }]);
  await client.groups.create('g', { stream: 's', settings: { retriesMax: 0, parkedPolicy: 'continue' } });
  const parked = async () => (await client.groups.get('g')).parked;
  const worker = client.consume('g', () => Promise.reject(new Error('down')));
  await expect.poll(parked).toBe(2);
  await worker.stop();
  return { service, client, parked };
}

it('refuses to discard parked events without a selection over gRPC', async () => {
  const { service, parked } = await scene();
  const raw = new RawClient(service.address);
  onTestFinished(() => raw.close());
  for (const selection of [undefined, { ids: [], before: undefined }, { ids: [], before: undefined, all: false }]) {
    const request = { group: 'g', selection, filter: undefined, discard: true, releaseHeld: true };
    for (const [method, bytes] of [
      ['DiscardParked', DiscardParkedRequest.encode(request).finish()],
      ['Unpark', UnparkRequest.encode(request).finish()],
    ] as const) {
      const failure = await raw.failure(`graveyar.v1.ConsumerGroups/${method}`, bytes);
      expect(JSON.stringify(failure)).toContain('selection: is empty');
    }
  }
  expect(await parked()).toBe(2);
});

it('discards all parked events over HTTP only with all', async () => {
  const { service, parked } = await scene();
  const { api } = await webOfTest(service);
  const discard = (body: object) => api.ok('POST /groups/g/parked/discard', body);
  for (const body of [{}, { selection: null }, { selection: {} }, { selection: { before: null, all: false } }])
    await expect(discard(body)).rejects.toThrow('selection: is empty');
  await expect(discard({ selection: { ids: null, before: '2200-01-01T00:00:00Z' } })).rejects.toThrow('ids: is null');
  for (const ids of [[], [0]]) await expect(discard({ selection: { ids, all: true } })).rejects.toThrow('together');
  expect(await discard({ selection: { ids: [] } })).toEqual({ count: 0 });
  expect(await parked()).toBe(2);
  expect(await discard({ selection: { all: true } })).toEqual({ count: 2 });
});

it('discards all parked events in the SDK only with all', async () => {
  const { groups } = (await scene()).client;
  for (const selection of [undefined, {}, { all: false }, { releaseHeld: true }, { all: true, ids: [] }])
    await expect(groups.discard('g', selection)).rejects.toMatchObject({ field: 'selection' });
  expect(await groups.discard('g', { ids: [] })).toBe(0);
  expect(await groups.discard('g', { all: true })).toBe(2);
});

it('discards all parked events with the command only with --all', async () => {
  const { service } = await scene();
  const discard = (...flags: string[]) =>
    runInProcess(['groups', 'discard', 'g', '--yes', ...flags, '--address', service.address, '--timeout=60s']);
  for (const flags of [[], ['--release-held'], ['--all', '--type', 'a']])
    expect((await discard(...flags)).stderr).toContain('pass either --all, or a selection');
  expect(await discard('--all')).toMatchObject({ code: 0, stdout: 'discarded: 2 events\n' });
});

it('asks with the count, and discards no event that was parked after the question', async () => {
  const { service, client, parked } = await scene();
  const [stdin, stdout, stderr] = [
    Object.assign(new PassThrough(), { isTTY: true }),
    new PassThrough(),
    new PassThrough(),
  ];
  const terminal = {
    stdin,
    stdout,
    stderr,
    environment: {},
    clock: systemClock,
    interrupted: new AbortController().signal,
  };
  const done = runProgram(['groups', 'discard', 'g', '--all', '--address', service.address, '--timeout=60s'], terminal);
  expect(String(await once(stderr, 'data'))).toContain('Discard 2 parked events');
  const worker = client.consume('g', () => Promise.reject(new Error('down')));
  await client.append('s', [{ type: 'late' }]);
  await expect.poll(parked).toBe(3);
  await worker.stop();
  stdin.write('y\n');
  expect([await done, await parked()]).toEqual([0, 1]);
});

it('replays all parked events without a selection, because that loses nothing', async () => {
  expect(await (await scene()).client.groups.replay('g')).toBe(2);
});

it('takes neither null for revision 0, nor a missing view for the whole default ACL', async () => {
  const service = await serviceOfTest();
  const { api } = await webOfTest(service);
  const client = service.client();
  await client.append('s', [{ type: 'a' }, { type: 'b' }]);
  for (const range of [{ from: null, to: 1 }, { to: null }])
    await expect(api.ok('POST /streams/s/erase-events', { ranges: [range], reason: 'r' })).rejects.toThrow('is null');
  await expect(client.access.removeDefaultAcl({ view: undefined as never })).rejects.toMatchObject({ field: 'view' });
});
