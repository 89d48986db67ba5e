// What gets bundled, and that a bundle never shows or keeps what its page has lost.
import { describe, expect, it, vi } from 'vitest';
import { KiB } from '../../../../../src/lib/sizes.ts';
import type { StreamRead } from '../../../../../src/pipeline/event-pipeline.ts';
import { bundleWhileIdle, IDLE_MILLIS, IDLE_RATE } from '../../../../../src/storage/state/bundles/idle-pass.ts';
import { readFormat, STATE_FORMAT } from '../../../../../src/storage/state/state-meta.ts';
import { proposed } from '../../../../support/events.ts';
import { nth } from '../../../../support/nth.ts';
import { BUNDLES, bundlingNode } from '../../../../support/pipeline/bundling-node.ts';
import { collectEvents, decodeBatch } from '../../../../support/pipeline/decoded-batch.ts';
import { appendOfStep } from '../../../../support/store/life-steps.ts';
import type { LifeStep } from '../../../../support/store/life-steps.ts';

type Node = Awaited<ReturnType<typeof bundlingNode>>;
const { signal } = new AbortController();
const WHOLE = { direction: 'forwards', fromRevision: null, limit: null, consistency: { kind: 'local' } } as const;
const ERASE_THIRD = { kind: 'erase', name: 'a', from: 2, count: 1, expected: 'any' } as const;
let ids = 0;

/** Appends to the streams in turns, so that the records of each lie apart. */
async function fill({ pipeline, state }: Node, count: number, names = ['a', 'b'], bytes = 20): Promise<void> {
  const streams = Array.from({ length: count }, () => names).flat();
  const end = state.appliedEnd + streams.length;
  const appends = streams.map((name) => {
    const step = { kind: 'append', name, count: 1, expected: 'any', alone: false } as const;
    return appendOfStep(step, [++ids], (id) => proposed(id, { data: Buffer.alloc(bytes, 1 + (id % 200)) }));
  });
  await Promise.all(appends.map((append) => pipeline.append(append, signal)));
  await state.reclaimable.untilVisible(end - 1);
}

const play = ({ pipeline }: Node, step: LifeStep) => pipeline.append(appendOfStep(step, [++ids]), signal);

async function read(node: Node, streamId = 'a', options: Partial<StreamRead> = {}) {
  const events = await collectEvents(node.pipeline.readStream({ streamId, ...WHOLE, ...options }, signal));
  await node.settle();
  return events;
}

async function longLoad({ pipeline }: Node, options: Partial<StreamRead> = {}) {
  const loaded = await pipeline.loadStream({ streamId: 'a', ...WHOLE, mayBeLong: true, ...options }, signal);
  return loaded?.batch ? decodeBatch(loaded.batch) : null;
}

const sizes = async (node: Node) => (await node.stored()).map(({ length }) => length);
const bundleReads = ({ bundles }: Node) => new Map(bundles.gauges()).get('bundle_reads_total');

async function bundled(count = 10, options: Parameters<typeof bundlingNode>[0] = {}) {
  const node = await bundlingNode(options);
  await fill(node, count);
  return { node, events: await read(node) };
}

describe('a read', () => {
  it.each([
    [3, []],
    [4, [4]],
  ])('bundles %i scattered records as %j', async (count, expected) => {
    const { node } = await bundled(count);
    expect(await sizes(node)).toEqual(expected);
    expect((await readFormat(node.keyValue)) === STATE_FORMAT).toBe(expected.length > 0);
  });

  it('bundles neither records that lie together, nor more than 256 KiB', async () => {
    const node = await bundlingNode();
    await fill(node, 50, ['together']);
    await fill(node, 16, ['fits', 'b'], 15 * KiB);
    await fill(node, 16, ['large', 'b'], 16 * KiB);
    for (const name of ['together', 'fits', 'large']) await read(node, name);
    expect((await node.stored()).map((records) => records[0]?.streamId)).toEqual(['fits']);
  });

  it('needs no page once the stream is bundled, in either direction', async () => {
    const { node, events } = await bundled(100);
    const fetches = vi.spyOn(node.keyValue, 'getMany');
    expect(await read(node)).toEqual(events);
    expect(await read(node, 'a', { direction: 'backwards' })).toEqual(events.toReversed());
    expect(await read(node, 'a', { fromRevision: 17, limit: 9 })).toEqual(events.slice(17, 26));
    expect([fetches.mock.calls, bundleReads(node)]).toEqual([[], 3]);
  });

  it('reads a bundle only once while the cache has it', async () => {
    const { node, events } = await bundled(10, { cacheBytes: 4096 * KiB });
    expect([await read(node), await read(node), bundleReads(node)]).toEqual([events, events, 1]);
  });

  it('writes a bundle again when it can grow by four records and an eighth', async () => {
    const { node } = await bundled(8);
    const found = [];
    for (const more of [3, 1, 68, 9, 1]) {
      await fill(node, more);
      found.push([(await read(node)).length, (await sizes(node)).at(-1)]);
    }
    expect(Object.fromEntries(found)).toEqual({ 11: 8, 12: 12, 80: 80, 89: 80, 90: 90 });
  });

  it('is a long load for up to 2,048 bundled events', async () => {
    const node = await bundlingNode();
    await fill(node, 2_049);
    expect(await longLoad(node, { limit: 129 })).toBeNull();
    const events = await read(node);
    expect(await longLoad(node, { limit: 2_048 })).toEqual(events.slice(0, -1));
    expect(await longLoad(node, { fromRevision: 1 })).toEqual(events.slice(1));
    expect([await longLoad(node), await longLoad(node, { limit: 129, mayBeLong: false })]).toEqual([null, null]);
  });

  it('spends a limited share of the time on bundles', async () => {
    const node = await bundlingNode();
    await fill(node, 4, ['a', 'b', 'c']);
    const add = node.bundles.add.bind(node.bundles);
    vi.spyOn(node.bundles, 'add').mockImplementation((...offer) => {
      add(...offer);
      node.clock.advance(100);
    });
    for (const name of ['a', 'b']) await read(node, name);
    node.clock.advance(4_500);
    await read(node, 'c');
    expect((await node.stored()).map((records) => records[0]?.streamId)).toEqual(['a', 'c']);
  });
});

describe('what a page loses', () => {
  it('is hidden while its erasure waits, and then leaves all bundles, also replaced ones', async () => {
    const { node } = await bundled(10, { cacheBytes: 4096 * KiB });
    await fill(node, 10);
    await read(node);
    await read(node, 'b');
    await play(node, ERASE_THIRD);
    const hidden = await read(node);
    expect([nth(hidden, 2).data.length, await sizes(node)]).toEqual([0, [10, 20, 20]]);
    await node.disturb();
    expect((await node.stored()).map((records) => records[0]?.streamId)).toEqual(['b']);
    expect([await read(node), await read(node)]).toEqual([hidden, hidden]);
    await node.close();
  });

  it('is hidden once it is removed, and leaves the bundle when it is reclaimed', async () => {
    const { node, events } = await bundled(10, { cacheBytes: 4096 * KiB });
    await play(node, { kind: 'metadata', name: 'a', maxCount: null, maxAgeSeconds: null, truncateBefore: 4 });
    expect(await read(node)).toEqual(events.slice(4));
    await node.disturb();
    expect([await sizes(node), await read(node), await sizes(node)]).toEqual([[], events.slice(4), [6]]);
  });

  it('is not bundled by a read that began before the change', async () => {
    const node = await bundlingNode();
    await fill(node, 10);
    const { stamp } = node.bundles;
    const all = (await Array.fromAsync(node.state.reads.readAll(0, 'forwards'))).flat();
    const shown = all.filter(({ streamId }) => streamId === 'a');
    await play(node, ERASE_THIRD);
    await node.disturb();
    node.bundles.add(stamp, shown);
    await node.settle();
    expect([shown.length, await sizes(node)]).toEqual([10, []]);
  });

  it('stays in the page while the files can be neither overwritten nor deleted', async () => {
    const { node } = await bundled();
    await play(node, ERASE_THIRD);
    node.fileSystem.failAt(node.fileSystem.operations + 1);
    await expect(node.disturb()).rejects.toHaveProperty('code', 'STORAGE_IO');
    await expect(node.disturb()).rejects.toHaveProperty('code', 'STORAGE_IO');
    expect(node.state.erasedThrough).toBe(0);
    node.fileSystem.kill();
    await node.disturb();
    expect([await node.files(), node.state.erasedThrough]).toEqual([[], node.state.appliedEnd]);
  });
});

describe('the files', () => {
  it('may be damaged in any byte: the read falls back to the pages', async () => {
    const { node, events } = await bundled(4);
    for (let at = 0; at < 60; at += 1) {
      const path = `${BUNDLES}/${(await node.files()).at(-1)}`;
      const bytes = Buffer.from(node.fileSystem.bytes(path));
      const back = bytes.length - 1 - 3 * at;
      bytes.writeUInt8(bytes.readUInt8(back) ^ 0x10, back);
      node.fileSystem.replace(path, at % 10 === 9 ? bytes.subarray(0, back) : bytes);
      expect(await read(node)).toEqual(events);
      node.bundles.limitTo(1024 * KiB);
      expect(await read(node)).toEqual(events);
    }
    expect(node.failures.length).toBeGreaterThan(50);
    expect(String(node.failures[0])).toContain('is damaged, and will be replaced');
  });

  it.each(['space', 'memory'])('lose the oldest bundles to a limit of %s', async (limit) => {
    const node = await bundlingNode(limit === 'memory' ? { memoryBytes: 1_000 } : {});
    const names = Array.from({ length: 100 }, (_, n) => `s${n}`);
    await fill(node, 4, names);
    if (limit === 'space') node.bundles.limitTo(5_000);
    for (const name of names) await read(node, name);
    const kept = (await node.stored()).map((records) => records[0]?.streamId);
    expect(kept).toEqual(names.slice(-kept.length));
    expect(kept.length).toBeGreaterThan(10);
    expect(limit === 'space' ? node.bundles.bytes / 5_000 : kept.length / node.bundles.capacity).toBeLessThanOrEqual(1);
    node.bundles.limitTo(0);
    await node.settle();
    expect(await node.files()).toEqual([]);
  });

  it('may be dropped before the first of them is written', async () => {
    const node = await bundlingNode();
    await fill(node, 4);
    node.bundles.limitTo(1);
    await read(node);
    expect([await node.files(), node.failures]).toEqual([[], []]);
  });

  it('outlast a clean stop, but neither a crash nor a change of the state', async () => {
    const { node, events } = await bundled();
    await node.bundles.close();
    const stopped = node.fileSystem.image();
    const second = await bundlingNode(node);
    expect([await read(second), bundleReads(second)]).toEqual([events, 1]);
    node.fileSystem.crash();
    const third = await bundlingNode(node);
    expect(await third.files()).toEqual([]);
    await play(third, ERASE_THIRD);
    await third.disturb();
    stopped(node.fileSystem);
    expect(await (await bundlingNode(node)).files()).toEqual([]);
  });

  it.each(['replaced', 'deleted'])('keep nothing erased after they were %s during a run', async (how) => {
    const { node } = await bundled();
    const path = `${BUNDLES}/${nth(await node.files(), 0)}`;
    const bytes = Buffer.from(node.fileSystem.bytes(path));
    await node.fileSystem.unlink(path);
    if (how === 'replaced') await (await node.fileSystem.open(path, 'create')).write([bytes], 0);
    await play(node, ERASE_THIRD);
    await node.disturb();
    expect([await sizes(node), node.failures.length]).toEqual([[], how === 'deleted' ? 1 : 0]);
  });

  it('go at a start that finds an unknown one', async () => {
    const { node } = await bundled();
    await node.bundles.close();
    await node.fileSystem.open(`${BUNDLES}/other.zst`, 'create');
    expect(await (await bundlingNode(node)).files()).toEqual([]);
  });

  it('go when they are turned off', async () => {
    const { node, events } = await bundled();
    await node.bundles.close();
    const off = await bundlingNode({ ...node, memoryBytes: 0 });
    expect([await read(off), await off.files(), off.failures]).toEqual([events, [], []]);
  });
});

it.each([
  [0, [128, 128, 6, 6]],
  [1, []],
])('the idle pass, after %i events more than it allows, bundles %j', async (more, expected) => {
  const node = await bundlingNode();
  await fill(node, 134);
  const stop = new AbortController();
  const passing = bundleWhileIdle(node.state.reclaimable, node.bundles, node.clock, stop.signal);
  await fill(node, (IDLE_RATE * IDLE_MILLIS) / 1000 + more, ['together']);
  node.clock.advance(IDLE_MILLIS);
  for (let turn = 0; turn < 2; turn += 1) await node.settle();
  expect(await sizes(node)).toEqual(expected);
  stop.abort(new Error('stopped'));
  await expect(passing).rejects.toThrow('stopped');
  await node.close();
});
