// The author of a projection can list its partitions, and try a correction where it has failed.
import { expect, it, onTestFinished } from 'vitest';
import { INIT_CHANGED } from '../../../src/domain/projection-init.ts';
import { trialLimits } from '../../../src/domain/projection-trial.ts';
import { Scene } from '../../support/projections/scene.ts';
import { add, collecting, inStatus } from '../../support/projections/scripts.ts';

const summing = (guard: string, init = '0'): string =>
  `fromCategory('in').foreachStream().when({ $init: () => ${init}, added(n, e) { ${guard}; return n + e.data.v } })`;

it('lists each partition with a state once, and refuses to go on after a reset', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  const projections = client.serverProjections;
  const streams = Array.from({ length: 203 }, (_, n) => `in-"${n}"`);
  await Promise.all(streams.map((stream) => add(client, stream, 1)));
  await projections.create('p', collecting('fromCategory("in").foreachStream()'));
  await projections.state('p', { atLeast: 'end' });
  await client.deleteStream('in-"0"');
  await projections.state('p', { atLeast: 'end' });
  await client.eraseEvents('in-"1"', 'all', { reason: 'request' });
  expect((await Array.fromAsync(projections.partitions('p'))).sort()).toEqual(streams.slice(2).sort());
  const begun = projections.partitions('p');
  await begun.next();
  await projections.reset('p');
  await expect(Array.fromAsync(begun)).rejects.toThrow('from before a reset');
});

it('resumes a faulted projection in a trial, with its states, and changes nothing', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  const projections = client.serverProjections;
  const faulty = summing('if (e.data.v === 13) throw new Error("unlucky")');
  await add(client, 'in-1', 1, 2);
  await projections.create('p', faulty);
  await expect(projections.try('p', faulty, { resume: true })).rejects.toThrow('must be faulted or stopped');
  await add(client, 'in-1', 4, 13, 100);
  await inStatus(client, 'p', 'faulted');
  expect((await projections.try('p', faulty, { limit: 1 })).warnings.join()).toContain('saved projection is faulted');
  expect(await projections.try('p', faulty, { resume: true })).toMatchObject({
    steps: [],
    fault: { revision: 3 },
    warnings: [],
  });
  const mended = await projections.try('p', summing('', '1000'), { resume: true });
  expect([mended.steps.map(({ state }) => state), mended.warnings]).toEqual([['20', '120'], [INIT_CHANGED]]);
  expect([(await projections.state('p', { partition: 'in-1' })).state, (await projections.get('p')).status]).toEqual([
    7,
    'faulted',
  ]);
});

it('finds a new type behind its limit of searched events, and says why it gets no event', async () => {
  const { scannedBytes } = trialLimits;
  Object.assign(trialLimits, { scannedBytes: 100_000 });
  onTestFinished(() => void Object.assign(trialLimits, { scannedBytes }));
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  for (let n = 0; n < 40; n++) await client.append('in-1', [{ type: 'sold', data: { pad: 'x'.repeat(100_000) } }]);
  await client.append('in-1', [{ type: 'refunded', data: {} }]);
  const tried = (source: string, type: string) => client.serverProjections.try('p', `${source}.when({ ${type}() {} })`);
  for (const source of ['fromAll()', 'fromCategory("in").foreachStream()']) {
    expect(await tried(source, 'refunded'), source).toMatchObject({ steps: [{ revision: 40 }], outcome: 'complete' });
  }
  expect((await tried('fromCategory("in")', 'Sold')).warnings.join()).toContain(
    'the first event types there are "sold"',
  );
  expect((await tried('fromCategory("inn")', 'sold')).warnings.join()).toContain('the source has no event');
  expect((await tried('fromAll().partitionBy(() => null)', 'sold')).warnings.join()).toContain('no partition');
});
