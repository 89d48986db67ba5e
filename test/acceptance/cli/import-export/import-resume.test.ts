// `graveyar import --from` goes on where it was, and only between the stores with which it began.
import { ServerCredentials } from '@grpc/grpc-js';
import { expect, it, onTestFinished } from 'vitest';
import { MoveRecord } from '../../../../src/tools/import-export/from-store/move-record.ts';
import { importInto } from '../../../support/client/import-into.ts';
import { eventId } from '../../../support/events.ts';
import { serviceOfTest } from '../../../support/grpc/service-of-test.ts';
import { moving } from '../../../support/kurrent/moving.ts';
import { DELETION, SourceServer } from '../../../support/kurrent/source-server.ts';
import { startCluster } from '../../../support/processes/cluster-processes.ts';
import { runInProcess } from '../../../support/processes/in-process.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { testTls } from '../../../support/test-certificate.ts';

it('reads only what is new, also if a scavenge has dropped its last event', async () => {
  const { source, move, revisions } = await moving();
  source.fill('long', 500);
  source.fill('s', 2);
  await move('--events-only');
  source.fill('s', 2);
  source.setMetadata('s', '{"$tb":3}', 3);
  source.scavenge('s', 0, 1, 2);
  source.sent = 0;
  expect(await move()).toMatchObject({ events: 503, duplicates: 502 });
  expect(source.sent).toBeLessThan(10);
  expect(await revisions('s')).toEqual([3]);
});

it('continues at another member, and after an interruption within a transaction of the source', async () => {
  const { source, member, client, runFrom, move } = await moving();
  const other = await source.listen();
  for (let at = 0; at < 900; at++) source.append('s', { data: 'x'.repeat(9000), commit: 1e6 });
  const stop = new AbortController();
  source.calls.on('sent', (count) => {
    if (count === 100) other.stop();
    if (count === 900) stop.abort();
  });
  const url = `esdb://127.0.0.1:${other.port},127.0.0.1:${member.port}?tls=false`;
  expect((await runFrom(url, [], stop.signal)).stderr).toContain('interrupted');
  const { events, duplicates } = await move();
  expect([events, duplicates > 0]).toEqual([900, true]);
  expect(await Array.fromAsync(client.readAll(), ({ id }) => id)).toEqual(source.all.map(({ id }) => id));
});

it('takes a write that comes during the last step, and says so', async () => {
  const { source, move, revisions } = await moving();
  source.append('s');
  source.setMetadata('s', '{"$maxCount":5}');
  source.calls.on('read', (name) => name === '$$s' && !source.streams.has('late') && source.append('late'));
  expect((await move()).findings).toMatchObject([{ kind: 'writer', needsPerson: true }, { kind: 'time' }]);
  expect(await revisions('late')).toEqual([0]);
});

it('does not succeed while a writer runs, and completes once it has stopped', async () => {
  const { source, run, move, revisions } = await moving();
  source.calls.on('read', (name) => name === '$all' && source.append('s'));
  expect(await run()).toMatchObject({
    code: 1,
    stdout: '',
    stderr: expect.stringMatching(/"s".*stop its writer now.*stop all writers/s) as string,
  });
  source.calls.removeAllListeners();
  expect(await move()).toMatchObject({ isComplete: true, findings: [] });
  expect(await revisions('s')).toHaveLength(source.all.length);
});

it('adds late events to a completed move, until an application appends here', async () => {
  const { source, client, run, move, revisions } = await moving();
  source.append('s');
  await move();
  source.append('s');
  expect((await run('--follow')).stderr).toContain('the move is complete');
  await move();
  await client.append('own', [{ type: 't' }]);
  source.append('s');
  for (const flags of [[], ['--dry-run']]) expect((await run(...flags)).stderr).toContain('applications have appended');
  expect(await revisions('s')).toEqual([0, 1]);
});

it.each([
  ['fewer events', [150]],
  ['other events', [150, 300, 450]],
  ['other positions', [100, 200, 400]],
])('refuses to go on with a source that has %s', async (_, positions) => {
  const { source, move, runFrom, revisions } = await moving();
  source.fill('s', 2);
  await move('--events-only');
  const other = new SourceServer();
  for (const commit of positions) other.append('s', { commit, prepare: commit, id: eventId(commit) });
  expect((await runFrom((await other.listen()).url)).stderr).toContain('another store than before');
  expect(await revisions('s')).toEqual([0, 1]);
});

it.each([0, 1])('refuses a source that was restored to %i events of a stream with metadata', async (kept) => {
  const { source, move, run } = await moving();
  source.setMetadata('s', '{"$maxCount":9}');
  source.fill('s', 2);
  await move('--events-only');
  source.scavenge('s', kept, 1);
  if (kept === 0) source.shown.set('s', 'deleted');
  source.append('other');
  expect((await run()).stderr).toContain('was restored: it lacks event 1 of stream "s"');
});

it('goes on after a scavenge of the deleted stream that it copied last', async () => {
  const { source, move, revisions } = await moving();
  source.append('s');
  await move('--events-only');
  source.append('s');
  source.setMetadata('s', DELETION, 'deleted');
  source.scavenge('s', 0);
  await move();
  expect(await revisions('s')).toBe('STREAM_NOT_FOUND');
});

it('refuses a source that has lost events which were copied after the last checkpoint', async () => {
  const { source, member, run, runFrom, revisions } = await moving();
  for (const stream of ['kept', 'lost']) source.append(stream);
  // The verification reads the stream, after the append and before the checkpoint.
  const stop = new AbortController();
  source.calls.on('read', (name) => name === 'lost' && stop.abort());
  expect((await runFrom(member.url, [], stop.signal)).stderr).toContain('interrupted');
  expect(await revisions('lost')).toEqual([0]);
  source.scavenge('lost', 0);
  expect((await run()).stderr).toContain('was restored: it lacks event 0 of stream "lost"');
  source.append('later');
  expect((await run()).stderr).toContain('was restored: it lacks event 0 of stream "lost"');
});

it.each(['$all', 's'])('repeats a read of %s that fails once with an unknown error', async (failing) => {
  const { source, move, revisions } = await moving();
  source.fill('s', 2);
  source.setMetadata('s', DELETION, 'deleted');
  await move('--events-only');
  const shown = source.shown.get(failing) ?? 0;
  let reads = 0;
  source.calls.on('read', (name) => name === failing && source.shown.set(failing, reads++ === 0 ? 'error' : shown));
  expect((await move()).findings).toMatchObject([{ kind: 'deletion' }]);
  expect(await revisions('s')).toBe('STREAM_NOT_FOUND');
});

it('names a stream that differs in every later run', async () => {
  const { source, run, move } = await moving();
  source.fill('s', 2);
  source.setMetadata('s', '{"$maxCount":1}', 1);
  await move();
  source.setMetadata('s', '{}');
  for (const { code, stdout } of [await run(), await run()]) {
    expect([code, stdout.match(/stream "s" differs/g)?.length]).toEqual([1, 1]);
  }
});

it('tells a forgotten --follow that the move is complete', async () => {
  const { source, client, run, move } = await moving();
  source.append('s');
  const following = run('--follow');
  await expect
    .poll(async () => (await MoveRecord.open(client)).checkpoint, { timeout: 30_000 })
    .toMatchObject({ events: 1 });
  await move();
  source.append('s');
  expect((await following).stderr).toContain('another import has completed the move');
});

it('refuses flags that contradict the first run', async () => {
  const { source, run, move } = await moving();
  for (const stream of ['a', 'b']) source.append(stream);
  await move('--events-only', '--exclude', 'a');
  expect((await run()).stderr).toContain('began with --exclude "a"');
  expect((await run('--exclude', 'a', 'b')).stderr).toContain('has the stream "b" already');
  expect((await run('--exclude', 'a', '--original-times')).stderr).toContain('began without --original-times');
  expect(await move('--exclude', 'a', 'c')).toMatchObject({ events: 1 });
});

it('refuses a target that is not new, even if its events are deleted', async () => {
  const { source, client, run } = await moving();
  source.append('s');
  await client.append('trial', [{ type: 't' }]);
  await client.deleteStream('trial');
  const { code, stderr } = await run();
  expect([code, stderr]).toEqual([1, expect.stringContaining('not new: it has the stream "trial"')]);
  expect(await client.readAll().toArray()).toEqual([]);
});

it('adds the events to a store in use by way of a new store, as its refusal advises', async () => {
  const { source, member, target, move } = await moving();
  const used = await serviceOfTest();
  await used.client().append('own', [{ type: 't' }]);
  source.fill('s', 4);
  source.setMetadata('s', '{"$tb":2}', 2);
  for (const flags of [['--dry-run'], ['--follow'], ['--take-over'], []]) {
    const { code, stderr } = await runInProcess(['import', '--from', member.url, '--address', used.address, ...flags]);
    expect([code, stderr]).toEqual([1, expect.stringMatching(/not new.*export the new store, and import that file/)]);
  }
  expect(await used.client().readAll({ includeSystem: true }).toArray()).toHaveLength(1);
  await move();
  const { stdout } = await runInProcess(['export', '-', '--keep-revisions', '--address', target.address]);
  expect(await importInto(used, stdout, '--keep-revisions')).toMatchObject({ code: 0 });
  expect(await used.client().readStream('s').toArray()).toMatchObject([{ revision: 2 }, { revision: 3 }]);
});

it('refuses a source that stops before its end', async () => {
  const { source, run } = await moving();
  source.fill('s', 2);
  source.calls.once('sent', () => source.scavenge('s', 1));
  expect((await run()).stderr).toContain('position 150 of 300');
});

it('names the remedy for a missing CA, and for a source without TLS', async () => {
  const { source, member, runFrom } = await moving();
  const pair = { cert_chain: testTls.cert, private_key: testTls.key };
  const { port } = await source.listen(0, ServerCredentials.createSsl(null, [pair]));
  expect((await runFrom(`esdb://127.0.0.1:${port}`)).stderr).toContain('add tlsCaFile=');
  expect((await runFrom(`esdb://127.0.0.1:${member.port}`)).stderr).toContain('add tls=false');
});

it('brings nothing back that was deleted here, if a take-over is repeated in a store that is in use', async () => {
  const directory = await temporaryDirectory();
  const cluster = await startCluster(directory.path, 1);
  onTestFinished(() => cluster.stop().then(directory.remove));
  const { address } = await cluster.leader();
  const { source, client, move } = await moving({ address, client: () => cluster.client() });
  source.append('$projections-$all', { type: '$ProjectionCreated', data: 'p' });
  source.append('$projections-p', { type: '$ProjectionUpdated', data: '{"query":"fromAll()","mode":"Continuous"}' });
  await move('--take-over');
  await client.append('own', [{ type: 't' }]);
  await client.serverProjections.delete('p');
  const { findings } = await move('--take-over');
  expect(await client.serverProjections.list()).toEqual([]);
  expect(findings).toContainEqual(expect.objectContaining({ kind: 'in-use', needsPerson: true }));
});
