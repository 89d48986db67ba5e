// Repeated take-overs, old sources and unusual inputs, through the command.
import { expect, it, onTestFinished, vi } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { MoveRecord } from '../../../src/tools/import-export/from-store/move-record.ts';
import { startMemoryServer } from '../../../src/testing/memory-server.ts';
import { checkpointsUntil } from '../../support/kurrent/checkpoints-until.ts';
import { inAll, readerOf } from '../../support/kurrent/moved-store.ts';
import { moving } from '../../support/kurrent/moving.ts';
import { streamsClient } from '../../support/kurrent/raw-streams.ts';
import { runGraveyar } from '../../support/processes/server-process.ts';
import { checkOutRelease } from '../../support/releases/checkout.ts';
import { kurrentPassword } from '../../support/security/kurrent-password.ts';

const CHECKPOINT = '$ProjectionCheckpoint';
const COPYING = 'fromStream("in").when({ t() { emit("out", "t", {}) } })';
const COUNTING = 'fromStreams("a", "b").when({ $init: () => ({ n: 0 }), t(s) { s.n++ } })';

async function begin() {
  const { address, stop } = await startMemoryServer();
  onTestFinished(stop);
  const client = new GraveyarClient(address);
  onTestFinished(() => client.close());
  const parts = await moving({ address, client: () => client });
  const projections = client.serverProjections;
  /** Returns the report. */
  const takeOver = async (...flags: string[]): Promise<string> =>
    (await parts.move('--take-over', ...flags)).findings.map(({ message }) => message).join('\n');
  /** Starts a projection, and returns its state after all events. */
  const catchUp = async (name: string): Promise<unknown> => {
    await projections.start(name);
    const [last] = await client.readAll({ direction: 'backwards', limit: 1 }).toArray();
    return (await projections.state(name, { atLeast: last?.position ?? 0 })).state;
  };
  return { ...parts, address, projections, takeOver, catchUp };
}

it('deletes the projections that the source has deleted, unless they were touched here', async () => {
  const { source, client, projections, takeOver, revisions } = await begin();
  const drop = (data: string) => source.append('$projections-$all', { type: '$ProjectionDeleted', data });
  const names = async () => (await projections.list()).filter((p) => p.status !== 'deleting').map((p) => p.name);
  source.append('a');
  for (const name of ['changed', 'gone', 'kept', 'started']) {
    const write = source.project(name, `${COUNTING}.outputState()`);
    write(`$projections-${name}-result`, 'Result', { n: 1 }, { a: 0 });
    write(`$projections-${name}-checkpoint`, CHECKPOINT, [{ n: 1 }], { a: 0 });
  }
  await takeOver();
  await projections.create('own', COUNTING, { stopped: true });
  await projections.update('changed', { script: COUNTING });
  await projections.start('started');
  for (const name of ['changed', 'gone', 'started']) drop(name);
  expect(await takeOver('--dry-run')).toMatch(/"changed" .* stays.*\n.*"gone" is deleted.*\n.*"started" .* stays/);
  expect(await names()).toContain('gone');
  expect(await takeOver()).not.toContain('erased');
  expect(await names()).toEqual(['changed', 'kept', 'own', 'started']);
  expect((await client.readStream('$projections-gone-result').toArray())[0]?.erased).not.toBe(true);
  expect(await revisions('$projections-gone-result')).toEqual([0]);
  await client.append('new', [{ type: 't' }]);
  drop('kept');
  await takeOver();
  expect(await names()).toContain('kept');
});

it('deletes the consumer groups that the source has deleted, unless they were touched here', async () => {
  const { source, client, takeOver } = await begin();
  const configure = (...groups: string[]): void => {
    const entries = groups.map((group) => ({ stream: 's', group, historyBufferSize: 500 }));
    source.append('$persistentSubscriptionConfig', { data: JSON.stringify({ entries }) });
  };
  const names = () => Array.fromAsync(client.groups.list(), ({ name }) => name.slice(3));
  source.append('s');
  configure('changed', 'consumed', 'gone', 'kept');
  await takeOver();
  await client.groups.create('s::own', { stream: 's' });
  await client.groups.update('s::changed', { retriesMax: 77 });
  const consuming = client.consume('s::consumed', () => undefined);
  await expect.poll(() => client.groups.get('s::consumed'), { timeout: 30_000 }).toMatchObject({ settledUntil: 0 });
  await consuming.stop();
  configure('kept');
  expect(await takeOver('--dry-run')).toContain('"s::gone" is deleted');
  expect(await names()).toContain('gone');
  await takeOver();
  expect(await names()).toEqual(['changed', 'consumed', 'kept', 'own']);
});

it('copies late events after projections have started, and keeps the positions of $all rising', async () => {
  const { source, address, takeOver, catchUp, revisions } = await begin();
  source.append('a-1', { metadata: '{"$correlationId":"c"}' });
  const standard = ['$streams', '$stream_by_category', '$by_correlation_id'];
  for (const name of standard) source.project(name, '', { enabled: true });
  source.project('p', COPYING);
  await takeOver();
  for (const name of [...standard, 'p']) await catchUp(name);
  source.append('in');
  await takeOver();
  await catchUp('p');
  expect(await revisions('out')).toEqual([0]);
  const positions = (await readerOf(address).events(inAll(0), { resolveLinks: false })).map(({ at }) => at.commit);
  expect(positions).toEqual(positions.toSorted((one, other) => one - other));
});

it('keeps the state of a projection with a tombstoned input', async () => {
  const { source, takeOver, catchUp } = await begin();
  for (const stream of ['a', 'b', 'a']) source.append(stream);
  source.tombstone('b');
  const write = source.project('p', COUNTING, { runAs: { name: '$system' } });
  write('$projections-p-checkpoint', CHECKPOINT, [{ n: 2 }], { a: 0, b: 2 ** 63 });
  expect(await takeOver()).not.toContain('without the rights');
  expect(await catchUp('p')).toEqual({ n: 3 });
});

it.each([false, true])('catches up an added input, or names it (old source: %s)', async (isOld) => {
  const { source, projections, takeOver, catchUp } = await begin();
  source.isOld = isOld;
  for (const stream of ['a', 'b']) source.append(stream);
  const settings = { sourceDefinition: { streams: ['a', 'b'] } };
  source.project('even', COUNTING, settings)('$projections-even-checkpoint', CHECKPOINT, [{ n: 10 }], { a: 0 });
  source.project('odd', COUNTING, settings)('$projections-odd-checkpoint', CHECKPOINT, [{ n: 10 }], { b: 0 });
  for (const flags of [['--dry-run'], []])
    expect(await takeOver(...flags)).toMatch(/"odd" .* behind in its input "a".*\n.*"even" keeps its states/);
  await expect(projections.start('odd')).rejects.toThrow('not imported completely');
  expect(await catchUp('even')).toEqual({ n: 11 });
});

it('understands the users, deletions and subscriptions of an old source', async () => {
  const { source, client, takeOver, revisions } = await begin();
  source.isOld = true;
  const data = JSON.stringify(kurrentPassword('pw'));
  source.append('$user-ann', { data });
  for (const stream of ['gone', 'back']) source.append(stream);
  source.setMetadata('gone', '{"$tb":2147483647}', 'deleted');
  source.setMetadata('back', '{"$tb":2147483647}');
  const entries = [{ stream: 'back', group: 'g', historyBufferSize: 500, startFrom: -1 }];
  source.append('$persistentSubscriptionConfig', { data: JSON.stringify({ entries }) });
  expect(await takeOver()).toContain('Upgrade the source first');
  expect([await revisions('gone'), await revisions('back')]).toEqual(['STREAM_NOT_FOUND', [0]]);
  await client.access.removeUser('ann');
  source.append('$user-bob', { data });
  await takeOver();
  expect(await client.access.users()).toMatchObject([{ name: 'bob' }]);
});

it.each(['none', 'first', 'second'])('finds output beyond the checkpoint (run by 0.5.0: %s)', async (old) => {
  const { source, member, address, move, takeOver, catchUp, revisions } = await begin();
  source.fill('in', 4);
  const write = source.project('p', COPYING, { enabled: true });
  write('$projections-p-checkpoint', CHECKPOINT, [{}], { in: -1 });
  for (const [at, run] of ['first', 'second'].entries()) {
    write('out', 't', {}, { in: at });
    const command = ['import', '--from', member.url, '--address', address, '--events-only'];
    if (run !== old) await move('--events-only');
    else expect(await runGraveyar(command, { main: checkOutRelease('5e7bbda1').main })).toMatchObject({ code: 0 });
  }
  const report = await takeOver('--dry-run');
  expect(report).toContain('as inexact and may differ from the source: "p"');
  expect(report.includes('the estimated duration does not include')).toBe(old !== 'none');
  using reads = vi.spyOn(GraveyarClient.prototype, 'readAll');
  await takeOver();
  expect(reads.mock.calls.some(([read]) => read?.from === null)).toBe(old !== 'none');
  await catchUp('p');
  expect(await revisions('out')).toEqual([0, 1, 2, 3]);
});

it('does not read the results of a take-over again and again to translate positions', async () => {
  const { source, client, address, move } = await begin();
  const { commit } = source.append('early');
  await move();
  const parts = Array.from({ length: 1000 }, (_, at) => ({ streamId: `$projections-${at}`, events: [{ type: 't' }] }));
  for (let turn = 0; turn < 8; turn++) await client.transaction(parts, { sequence: true });
  source.append('late');
  await move();
  const checkpoints = await checkpointsUntil(streamsClient(address), 'late');
  expect(new Set(checkpoints)).toEqual(new Set([BigInt(commit)]));
  expect(checkpoints.length).toBeLessThan(10);
  const record = await MoveRecord.open(client);
  const found = await record.positionAfter({ commit, prepare: commit });
  expect(await client.readStream('early').toArray()).toMatchObject([{ position: (found ?? 0) - 1 }]);
  using reads = vi.spyOn(client, 'readAll');
  expect(await record.positionAfter({ commit, prepare: commit })).toBe(found);
  expect(reads.mock.calls.filter(([read]) => read?.limit === undefined)).toEqual([]);
});
