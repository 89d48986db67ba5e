// Partitions of `foreachStream` when a deletion or erasure meets changes of metadata or rights.
import { expect, it, vi } from 'vitest';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { diskFull, notServing } from '../../../src/domain/errors.ts';
import { erasurePart } from '../../../src/jobs/projections/erasing/clearing.ts';
import { eventually } from '../../support/eventually.ts';
import { Scene } from '../../support/projections/scene.ts';
import type { Leader } from '../../support/projections/scene.ts';
import { add, collected, collecting, inStatus, texts } from '../../support/projections/scripts.ts';
import { startSecured } from '../../support/security/secured-service.ts';

const EACH = 'fromCategory("s").foreachStream()';
const RESULTS = `${collecting(EACH)}.outputState()`;
const REASON = { reason: 'request' };
const HIDDEN = { acl: { read: ['admin'] } };
const onDeletion = (code: string): string => RESULTS.replace('$any', `$deleted(s) { ${code} }, $any`);
const results = (client: GraveyarClient): Promise<string[]> => texts(client, '$projections-p-s-1-result');

async function fold(client: GraveyarClient, script: string, owner = client): Promise<void> {
  await add(client, 's-1', 1, 2);
  await owner.serverProjections.create('p', script);
  await collected(client, 'p');
}

async function skip(client: GraveyarClient): Promise<void> {
  const { fault } = await inStatus(client, 'p', 'faulted');
  await client.serverProjections.skip('p', fault?.position ?? -1);
}

/** The last change of metadata replaces the event that has recorded the deletion. */
async function missDeletion(client: GraveyarClient): Promise<void> {
  await client.serverProjections.stop('p');
  await client.deleteStream('s-1');
  await add(client, 's-1', 3);
  await client.setStreamMetadata('s-1', { maxCount: 1000 });
  await client.serverProjections.start('p');
}

async function owned(script: string) {
  const service = await startSecured();
  const admin = service.as();
  const grant = (...more: string[]) =>
    admin.access.setRole('own', [{ actions: ['projection-admin', ...more], streams: '*' }]);
  await grant('read', 'append');
  await admin.access.setUser('ann', { password: 'password of ann', roles: ['own'] });
  await fold(admin, script, service.as({ username: 'ann', password: 'password of ann' }));
  return { admin, grant };
}

it.each([
  ['without a handler', RESULTS, ['', '{"all":[3]}']],
  ['with a handler', onDeletion('s.all = [0]'), ['{"all":[0]}', '{"all":[0,3]}']],
])('handles a missed deletion before the newer events, %s', async (_, script, expected) => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await fold(client, script);
  await missDeletion(client);
  await collected(client, 'p');
  expect((await results(client)).slice(2)).toEqual(expected);
});

it('removes the partition, and loses no event, when a fault of $deleted is skipped', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await fold(client, onDeletion('throw new Error("no")'));
  await missDeletion(client);
  await skip(client);
  expect(await collected(client, 'p', 's-1')).toEqual([3]);
  await client.deleteStream('s-1');
  await skip(client);
  expect(await collected(client, 'p', 's-1')).toBeUndefined();
});

it('gives $deleted the time of the deletion, whatever happens to the metadata later', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await fold(client, onDeletion('s.all = [Date.now()]'));
  await client.serverProjections.stop('p');
  await client.deleteStream('s-1');
  const [deletion] = await client.readAll({ direction: 'backwards', includeSystem: true, limit: 1 }).toArray();
  const millis = Math.floor((deletion?.createdAt ?? 0) / 1000);
  await eventually('a later time', () => Date.now() > millis + 1);
  await client.setStreamMetadata('s-1', { maxCount: 1000 });
  await client.serverProjections.start('p');
  expect(await collected(client, 'p', 's-1')).toEqual([millis]);
});

it('keeps a fault of $deleted skipped when the metadata changes', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await fold(client, onDeletion('throw new Error("no")'));
  await client.deleteStream('s-1');
  const { fault } = await inStatus(client, 'p', 'faulted');
  await client.setStreamMetadata('s-1', { maxCount: 1000 });
  await client.serverProjections.skip('p', fault?.position ?? -1);
  expect(await collected(client, 'p', 's-1')).toBeUndefined();
});

it('erases a partition on a full disk, and rebuilds it later although it is stopped', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await add(client, 's-1', 'Ann Smith');
  await fold(client, RESULTS);
  await client.serverProjections.stop('p');
  const full = diskFull({ member: 'm', path: '/data', freeBytes: 0, neededBytes: 1 });
  const disk = vi.spyOn(scene.store, 'refuseAppend').mockImplementation((_, kind) => (kind === 'events' ? full : null));
  await client.eraseEvents('s-1', [0], REASON);
  await expect(client.serverProjections.state('p', { partition: 's-1' })).rejects.toThrow(full.message);
  expect(await scene.holds('Ann Smith')).toBe(false);
  disk.mockRestore();
  await expect.poll(async () => (await results(client)).at(-1), { timeout: 20_000 }).toBe('{"all":[1,2]}');
});

it('is blocked while a rebuilt result has no valid stream', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await add(client, '$mine', 1, 2);
  const script = collecting('fromStream("$mine").foreachStream()');
  await fold(client, script);
  await client.serverProjections.update('p', { script: `${script}.outputTo("list", "{0}-out")` });
  await client.eraseEvents('$mine', [0], REASON);
  expect((await inStatus(client, 'p', 'blocked')).error).toContain('reserved stream');
  await client.serverProjections.update('p', { script: `${script}.outputTo("list", "out-{0}")` });
  await collected(client, 'p');
  expect(await texts(client, 'out-')).toEqual(['{"all":[2]}']);
});

it('needs a reset when a restore repeats the erasures of one, even if it has rebuilt the partition', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await fold(client, RESULTS);
  await client.eraseEvents('s-1', [0], REASON);
  expect(await collected(client, 'p', 's-1')).toEqual([2]);
  const [states] = await scene.store.listStreams('$graveyar-state:', null, 1);
  const streams = [erasurePart({ projection: 'p' }, states?.streamId ?? '', [[0, 0]])];
  await scene.pipeline.append({ streams, condition: null }, new AbortController().signal);
  await expect(client.serverProjections.state('p', { partition: 's-1' })).rejects.toThrow('needs a reset');
});

it('passes the deletions of several streams whose result streams are tombstoned', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await add(client, 's-2', 1);
  await fold(client, RESULTS);
  await client.serverProjections.stop('p');
  for (const streamId of ['s-1', 's-2', '$projections-p-s-1-result', '$projections-p-s-2-result']) {
    await client.deleteStream(streamId, { tombstone: true });
  }
  await client.serverProjections.start('p');
  expect(await collected(client, 'p', 's-2')).toBeUndefined();
});

it('folds a stream once for all erasures that wait', async () => {
  await using scene = await Scene.open();
  const first = await scene.lead();
  await add(first.client, 's-1', 'a', 'b', 'c');
  await fold(first.client, collecting(EACH));
  await first.job.close();
  for (const revision of [0, 1, 2]) await first.client.eraseEvents('s-1', [revision], REASON);
  const reads = vi.spyOn(scene.store, 'readStream');
  for (let leaders = 0; leaders < 2; leaders++) {
    const { client, job } = await scene.lead();
    expect(await collected(client, 'p', 's-1')).toEqual([1, 2]);
    await job.close();
  }
  expect(reads.mock.calls.filter(([streamId]) => streamId === 's-1')).toHaveLength(1);
});

it('does not fold a stream again because it has erased its own results there', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await fold(client, `${collecting(EACH)}.outputTo('list', '{0}')`);
  await client.eraseEvents('s-1', [0], REASON);
  expect(await collected(client, 'p', 's-1')).toEqual([2]);
  const { appliedEnd } = scene.store;
  for (let reads = 0; reads < 3; reads++) await collected(client, 'p');
  expect(scene.store.appliedEnd).toBe(appliedEnd);
});

it('leaves skipped events out when it folds a stream again', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await fold(client, collecting(EACH, 'if (e.data.v === "bad") emit("$no", "T", {})'));
  await add(client, 's-1', 'bad', 'bad', 3);
  await skip(client);
  await skip(client);
  await collected(client, 'p');
  await client.eraseEvents('s-1', [0], REASON);
  expect(await collected(client, 'p', 's-1')).toEqual([2, 3]);
});

it('has a fault if its owner may not publish the removal of a partition', async () => {
  const { admin, grant } = await owned(RESULTS);
  await grant('read');
  await admin.deleteStream('s-1');
  await expect(collected(admin, 'p')).rejects.toThrow('faulted');
  await grant('read', 'append');
  await admin.serverProjections.start('p');
  await collected(admin, 'p');
  expect((await results(admin)).slice(2)).toEqual(['']);
});

it.each(['read', 'append'])('publishes a result that was erased while its owner could only %s', async (action) => {
  const { admin, grant } = await owned(RESULTS);
  const kept = async (): Promise<string[]> => (await results(admin)).filter((text) => text !== '');
  await grant(action);
  await admin.eraseEvents('s-1', [0], REASON);
  await expect(admin.serverProjections.state('p', { partition: 's-1' })).rejects.toThrow(/was erased.*"ann"/);
  expect(await kept()).toEqual([]);
  await inStatus(admin, 'p', 'blocked');
  await grant('read', 'append');
  await inStatus(admin, 'p', 'running');
  expect(await kept()).toEqual(['{"all":[2]}']);
});

it('removes the partition of a hidden stream that is deleted', async () => {
  const { admin } = await owned(onDeletion('s.all = []'));
  await admin.setStreamMetadata('s-1', HIDDEN);
  await admin.deleteStream('s-1');
  expect(await collected(admin, 'p', 's-1')).toBeUndefined();
});

it('stores that it has passed over a hidden event, so that the next leader agrees', async () => {
  const { admin } = await owned(RESULTS);
  await admin.setStreamMetadata('s-1', HIDDEN);
  const position = await add(admin, 's-1', 3);
  expect(await collected(admin, 'p', 's-1')).toEqual([1, 2]);
  const filter = { kind: 'type-prefix', prefix: '$projection-checkpoint' } as const;
  const [checkpoint] = await admin.readAll({ filter, includeSystem: true }).toArray();
  expect(checkpoint?.position).toBeGreaterThan(position);
});

it('does not get the events of a hidden stream that is tombstoned at once', async () => {
  const { admin } = await owned(collecting('fromCategory("s")'));
  await admin.setStreamMetadata('s-2', HIDDEN);
  await add(admin, 's-2', 3);
  await admin.deleteStream('s-2', { tombstone: true });
  expect(await collected(admin, 'p')).toEqual([1, 2]);
  expect((await admin.serverProjections.get('p')).warnings).toEqual([]);
});

it.each(['erasure', 'reset'])(
  'leaves one event of a deleted partition, whose old states the %s finds',
  async (kind) => {
    await using scene = await Scene.open();
    const { client } = await scene.lead();
    await client.serverProjections.create('p', RESULTS);
    const remains = async (): Promise<string[]> => {
      const events = await client.readAll({ includeSystem: true }).toArray();
      return events.filter(({ streamId }) => streamId.includes('$graveyar-state:')).map(({ type }) => type);
    };
    for (const value of ['first', 'second']) {
      await add(client, 's-1', value);
      expect(await collected(client, 'p', 's-1')).toEqual([value]);
      expect(await remains()).toHaveLength(2);
      await client.deleteStream('s-1');
      await expect.poll(remains, { timeout: 30_000 }).toEqual(['$metadata']);
    }
    await (kind === 'reset' ? client.serverProjections.reset('p') : client.eraseStream('s-1', { reason: 'asked' }));
    expect(await collected(client, 'p', 's-1')).toBeUndefined();
    expect(await scene.holds('{"all":["second"]}')).toBe(false);
  },
);

/** Returns a function that loads the data of a stream's events through a handler with snapshots. */
function loader(client: GraveyarClient, streamId: string): () => Promise<string> {
  const decider = {
    initialState: () => '',
    evolve: (all: string, { data }: { data?: unknown }) => all + JSON.stringify(data),
    evolveErased: (all: string) => all,
    decide: () => [],
  };
  return () =>
    client
      .typed()
      .commandHandler(decider, { snapshots: { name: 'h', version: 1, every: 1 } })
      .load(streamId);
}

const EMITTING = collecting('fromCategory("s")', 'emit("out-s-1", "T", e.data)');
const TO_OUT = `${collecting(EACH)}.outputTo("list", "out-{0}")`;

it.each<[string, string, (client: GraveyarClient, signal: AbortSignal) => Promise<unknown>]>([
  ['a rebuild', TO_OUT, () => Promise.resolve()],
  ['a reset', EMITTING, (client, signal) => client.serverProjections.reset('p', { signal })],
  ['a deletion', EMITTING, (client, signal) => client.serverProjections.delete('p', { eraseOutput: true, signal })],
])('erases the snapshots of its output in %s, whichever write ends a leader', async (_, script, follow) => {
  for (let writes = 0, hasEnded = true; hasEnded; writes++) {
    await using scene = await Scene.open();
    const first = await scene.lead();
    const { client } = first;
    await add(client, 'out-s-1', 'first');
    await add(client, 's-1', 'Ann Smith', 'Ben');
    await client.serverProjections.create('p', script, { emit: true });
    await collected(client, 'p');
    await add(client, 'out-s-1', 'last');
    const load = loader(client, 'out-s-1');
    expect(await load()).toContain('Ann Smith');

    let left = writes;
    first.intercept = async (go) => {
      if (left-- > 0) return go();
      throw notServing('the leader has ended');
    };
    const position = await client.eraseEvents('s-1', [0], REASON);
    const isDone = async ({ job }: Leader): Promise<boolean> => {
      const { pending, holding } = await job.reachOf(position, new AbortController().signal);
      return pending.length + holding.length === 0;
    };
    const call = new AbortController();
    const following = follow(client, call.signal).catch((error: unknown) => expect(error).toBe(call.signal.reason));
    await eventually('the end of the work or of the leader', async () => left < 0 || (await isDone(first)));
    hasEnded = left < 0;
    call.abort();
    await first.job.close();
    await following;
    const next = await scene.lead();
    if (writes === 0) await follow(next.client, new AbortController().signal);
    await eventually('the erasure', () => isDone(next));
    expect(await scene.holds('Ann Smith'), `after ${writes} writes`).toBe(false);
    expect(await loader(next.client, 'out-s-1')()).toContain('last');
  }
});
