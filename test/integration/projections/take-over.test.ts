// Projections of a KurrentDB go on here. The source is a list of events in KurrentDB's formats.
import { expect, it, onTestFinished } from 'vitest';
import type { TakeOverContext } from '../../../src/tools/import-export/from-store/take-over/context.ts';
import { takeOverProjections } from '../../../src/tools/import-export/from-store/take-over/projections.ts';
import { GraveyarClient } from '../../../src/client/index.ts';
import { limits } from '../../../src/domain/limits.ts';
import type { SourceEvent, StreamRange } from '../../../src/tools/import-export/source/source-store.ts';
import { startMemoryServer } from '../../../src/testing/memory-server.ts';
import { Findings } from '../../../src/tools/import-export/from-store/findings.ts';
import { moving } from '../../support/kurrent/moving.ts';
import { Scene } from '../../support/projections/scene.ts';
import { add, collected, collecting, texts } from '../../support/projections/scripts.ts';

const COPYING = collecting('fromStream("in")', 'emit("out", "copied", e.data.v)');
const EACH = `${collecting('fromAll().foreachStream()')}.outputState()`;
const VERSION = '0:-1:1:4';
const at = (position: number): object => ({ $v: VERSION, $c: position, $p: position });

/** Its positions equal those of the store, and its projection has the name `p`. */
class Source {
  status = 'Stopped';
  readonly #streams = new Map<string, SourceEvent[]>();

  constructor(query: string, settings = {}) {
    this.put('$all', '$ProjectionCreated', 'p');
    this.put('p', '$ProjectionUpdated', { query, emitEnabled: true, ...settings });
  }

  put(name: string, type: string, value: unknown, tag = {}, revision = 0): this {
    const data = Buffer.from(typeof value === 'string' ? value : JSON.stringify(value, null, '\t'));
    const event = {
      type,
      data,
      revision,
      metadata: Buffer.from(JSON.stringify(tag)),
      sourcePosition: { commit: 0, prepare: 0 },
    };
    const stream = `$projections-${name}`;
    this.#streams.set(stream, [...(this.#streams.get(stream) ?? []), event as unknown as SourceEvent]);
    return this;
  }

  checkpoint(value: unknown, tag: object): this {
    return this.put('p-checkpoint', '$ProjectionCheckpoint', value, tag);
  }

  /** Returns the report. */
  async moveTo(client: GraveyarClient, options: Partial<TakeOverContext> = {}): Promise<string> {
    const lines: string[] = [];
    const eventsOf = (stream: string): SourceEvent[] => this.#streams.get(stream) ?? [];
    await takeOverProjections({
      client,
      source: {
        read: (stream: string, range?: StreamRange) =>
          range?.backwards ? eventsOf(stream).toReversed() : eventsOf(stream),
        last: (stream: string) => Promise.resolve(eventsOf(stream).at(-1) ?? null),
        projectionStatus: () => Promise.resolve(this.status),
      } as unknown as TakeOverContext['source'],
      places: {
        positionAfter: ({ commit }) => Promise.resolve(commit + 1),
        positionAfterLink: () => Promise.resolve(null),
      },
      takesOver: true,
      dryRun: false,
      isInUse: false,
      tookOverAt: null,
      streams: (prefix) => [...this.#streams.keys()].filter((stream) => stream.startsWith(prefix)),
      streamName: (name) => name,
      copyMetadata: () => Promise.resolve(),
      findings: new Findings(({ message }) => lines.push(message)),
      progress: () => undefined,
      ...options,
    });
    return `${lines.join('\n')}\n`;
  }
}

async function begin() {
  const scene = await Scene.open();
  onTestFinished(() => scene.disposeAsync());
  const { client, job } = await scene.lead();
  return { scene, client, job, projections: client.serverProjections };
}

it.each([true, false])('goes on after output that is ahead of the checkpoint (enabled: %s)', async (enabled) => {
  const { scene, client, projections } = await begin();
  await add(client, 'in', 1, 2, 3);
  await client.append(
    'out',
    [0, 1].map((n) => ({ type: 'copied', data: n + 1, metadata: { $v: VERSION, $s: { in: n } } })),
  );
  const source = new Source(COPYING, { enabled }).checkpoint([{ all: ['old'] }], { $v: VERSION, $s: { in: 0 } });
  expect(await source.moveTo(client, { takesOver: false })).toContain("update 'p' --emit-from 2\n");
  expect(await projections.get('p')).toMatchObject({ imported: false, position: null, emitFrom: 0 });
  expect(await source.moveTo(client)).toContain('"p" is inexact');
  const next = (await scene.lead()).client;
  await next.serverProjections.start('p');
  expect(await collected(next, 'p')).toEqual(['old', 2, 3]);
  expect(await texts(next, 'out')).toEqual(['1', '2', '3']);
  await next.serverProjections.stop('p');
  expect(await source.moveTo(next)).toContain('has already run in this store');
  expect((await next.serverProjections.state('p')).state).toEqual({ all: ['old', 2, 3] });
});

it('brings partitions in steps, and their results, which erasures and resets reach', async () => {
  const { scene, client, job, projections } = await begin();
  const tag = at(await add(client, 'a-0', 1, 2));
  const source = new Source(EACH, { epoch: 1 }).checkpoint([], tag);
  for (let n = 0; n <= 1000; n++)
    source.put(`p-a-${n}-checkpoint`, '$Checkpoint', n % 500 === 0 ? [{ all: [n] }] : [], tag);
  source.put('p-a-0-checkpoint', '$Checkpoint', [{ all: ['ahead'] }], at(99));
  source.put('p-reset-checkpoint', '$Checkpoint', [{ all: [] }], { ...tag, $v: '0:-1:0:4' });
  source.put('p-other-checkpoint', '$ProjectionCheckpoint', [{ all: [] }], { ...tag, $v: '1:-1:1:4' });
  source.put('p-a-0-result', 'Result', '"secret"', tag, 37);
  source.put('p-result', '$>', '37@$projections-p-a-0-result', tag, 57);
  const rehearsal = await source.moveTo(client, { dryRun: true });
  expect(await projections.list()).toEqual([]);
  expect(await source.moveTo(client)).toBe(rehearsal);
  await source.put('p-a-500-checkpoint', '$Checkpoint', [{ all: ['newer'] }], tag).moveTo(client);
  await projections.start('p');
  await add(client, 'a-0', 3);
  const states = await Promise.all(
    ['a-0', 'a-500', 'a-1000', 'reset', 'other'].map((key) => collected(client, 'p', key)),
  );
  expect(states).toEqual([[0, 3], ['newer'], [1000], undefined, undefined]);
  expect(await client.readStream('$projections-p-result').toArray()).toMatchObject([
    { revision: 57 },
    { revision: 58 },
  ]);
  expect(await texts(client, '$projections-p-a-0')).toEqual(['"secret"', '{"all":[0,3]}']);

  const erasure = await client.eraseStream('a-0', { reason: 'request' });
  const holding = async (): Promise<unknown> => (await job.reachOf(erasure, new AbortController().signal)).holding;
  await expect.poll(holding, { timeout: 30_000 }).toEqual(['p']);
  expect(await scene.holds('secret')).toBe(false);
  await projections.reset('p');
  expect(await collected(client, 'p', 'a-1000')).toBeUndefined();
  expect(await holding()).toEqual([]);
});

it('names an aborted and a one-time projection in a dry run', async () => {
  const { client } = await begin();
  const source = new Source(EACH).checkpoint([], at(0)).put('once', '$ProjectionUpdated', { mode: 'OneTime' });
  expect(await source.moveTo(client, { dryRun: true })).toMatch(
    /"once" and its result are not imported.*\n.*"p" keeps its states/,
  );
  source.status = 'Aborted/Stopped';
  expect(await source.moveTo(client, { dryRun: true })).toContain('"p" is inexact');
});

it('tells a projection without input from one that has failed, or was reset', async () => {
  const { client } = await begin();
  const source = new Source(COPYING, { epoch: 2 });
  expect(await source.moveTo(client, { dryRun: true })).toContain('"p" has no states yet');
  source.status = 'Faulted';
  expect(await source.moveTo(client, { dryRun: true })).toContain('"p" is inexact');
  expect(await source.checkpoint([], at(0)).moveTo(client, { dryRun: true })).toContain('"p" was reset');
});

it('brings a shared state', async () => {
  const { client, projections } = await begin();
  const tag = at(await add(client, 'a', 1, 2));
  const script = 'fromAll().foreachStream().when({ $initShared: () => 0, $any: ([own, all]) => [own + all, all + 1] })';
  await new Source(script).checkpoint([40], tag).put('p-a-checkpoint', '$Checkpoint', [2], tag).moveTo(client);
  await projections.start('p');
  expect(await projections.state('p', { partition: 'a', atLeast: await add(client, 'a', 3) })).toMatchObject({
    state: 42,
  });
});

it.each([true, false])('emits nothing for imported deletions (take-over: %s)', async (takesOver) => {
  const { client, projections } = await begin();
  await add(client, 'a-1', 1);
  const last = await add(client, 'a-2', 1);
  await client.deleteStream('a-1');
  const script =
    'fromCategory("a").foreachStream().when({ $any() {}, $deleted(s, e, key) { emit("out", "gone", [key]) } })';
  await new Source(script).checkpoint([], at(last)).moveTo(client, { takesOver });
  if (!takesOver) await projections.update('p', { emitFrom: last + 1 });
  await projections.start('p');
  await client.setStreamMetadata('a-1', { maxCount: 5 });
  await client.deleteStream('a-2');
  await collected(client, 'p');
  expect(await texts(client, 'out')).toEqual(['["a-2"]']);
});

it.each([
  ['is not JSON', '$ProjectionCheckpoint', '[text]', at(1)],
  ['more than 1048576 bytes', '$ProjectionCheckpoint', ['x'.repeat(2 ** 20 - 1)], at(1)],
  ['reads "$bc-1"', '$ProjectionCheckpoint', [], { $v: VERSION, $s: { '$bc-1': 3 } }],
  ['cannot be translated', '$ProjectionCheckpoint', [], { $v: VERSION, $s: { '$ce-a': 3 } }],
  ['engine V2', '$ProjectionCheckpoint.V2', { commitPosition: 1, preparePosition: 1 }, {}],
])('needs a reset, and reports: %s', async (reason, type, data, tag) => {
  const { client, projections } = await begin();
  await add(client, 'in', 1, 2);
  expect(await new Source(COPYING).put('p-checkpoint', type, data, tag).moveTo(client)).toContain(reason);
  await expect(projections.start('p')).rejects.toMatchObject({ code: 'PROJECTION_NOT_READY' });
  await projections.reset('p');
  await projections.start('p');
  await add(client, 'in', 3);
  expect(await collected(client, 'p')).toEqual([1, 2, 3]);
  expect(await texts(client, 'out')).toEqual(['3']);
});

it('creates the enabled system projections, and names what it leaves out', async () => {
  const { client, projections } = await begin();
  const source = new Source('syntax error')
    .put('$streams', '$ProjectionUpdated', { enabled: true })
    .put('$stream_by_category', '$ProjectionUpdated', {})
    .put('$by_correlation_id', '$ProjectionUpdated', { enabled: true, query: '{"correlationIdProperty":"trip"}' });
  expect(await source.moveTo(client)).toMatch(/"p" was left out.*\n.*builds its streams anew.*\n.*has the setting/);
  expect(await projections.list()).toMatchObject([{ name: '$streams', status: 'stopped' }]);
});

it('imports the newest scripts, the ACLs of results, and no position that would skip events', async () => {
  const { source, move } = await moving();
  // A take-over also needs the service for users.
  const { address, stop } = await startMemoryServer();
  onTestFinished(stop);
  using client = new GraveyarClient(address);
  const define = (name: string, settings: object) =>
    source.append(`$projections-${name}`, {
      type: '$ProjectionUpdated',
      data: JSON.stringify({ query: 'fromAll()', ...settings }),
    });
  for (const name of ['kept', 'uneven', 'gone', 'unlisted', 'odd']) {
    source.append('$projections-$all', { type: '$ProjectionCreated', data: name });
    define(name, {});
  }
  source.append('$projections-$all', { type: '$ProjectionDeleted', data: 'unlisted' });
  define('kept', { query: 'fromStream("a").outputState()', emitEnabled: true, trackEmittedStreams: true });
  define('gone', { deleted: true });
  define('odd', { query: null });
  for (const stream of ['a', 'b']) source.append(stream);
  source.append('$projections-kept-result', {
    type: 'Result',
    metadata: JSON.stringify({ $v: VERSION, $s: { a: 0 } }),
  });
  source.setMetadata('$projections-kept-result', '{"$acl":{"$r":"ann"}}');
  const metadata = JSON.stringify({ $v: '1:-1:0:4', $s: { a: -1, b: 0 } });
  source.append('$projections-uneven-checkpoint', { type: '$ProjectionCheckpoint', metadata });
  for (const flags of [[], ['--take-over']]) {
    expect((await move('--address', address, ...flags)).projections).toMatchObject([
      { name: 'kept', refusal: null, emit: true, tracksStreams: true, lacksKurrentRules: false },
      { name: 'odd', refusal: 'its definition has an unknown format' },
      { name: 'uneven', refusal: null },
    ]);
  }
  await expect(client.serverProjections.start('uneven')).rejects.toThrow('not imported completely');
  await client.serverProjections.start('kept');
  await collected(client, 'kept');
  expect(await texts(client, '$projections-kept')).toHaveLength(1);
  expect((await client.streamMetadata('$projections-kept-result')).metadata.acl?.read).toEqual(['ann']);
});

it('refuses a step that is invalid', async () => {
  const { projections } = await begin();
  await projections.create('p', EACH, { stopped: true });
  const state = { partition: '', state: '1', result: '' };
  const result = { partition: '', revision: 0, type: 'Result', text: '1' };
  for (const step of [
    { resumeAt: 99 },
    { states: [{ ...state, state: '{' }] },
    { states: Array.from({ length: 1001 }, () => state) },
    { states: [state], rebuilds: true },
    { results: [{ ...result, type: 'other' }] },
    { results: [{ ...result, revision: limits.importedRevision + 1 }] },
  ]) {
    await expect(projections.update('p', { imported: { states: [], results: [], ...step } })).rejects.toThrow(
      'imported',
    );
  }
});
