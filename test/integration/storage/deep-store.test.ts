// Retries, reclaiming, snapshots and `check` on a deep store. Erasures are tested in
// test/acceptance/cluster/erased-markers.test.ts.
import { createHash } from 'node:crypto';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { openReplicatedStore } from '../../../src/cluster/open-replicated-store.ts';
import { KiB, MiB } from '../../../src/lib/sizes.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { appendContract } from '../../contract/append.contract.ts';
import { copyWithLinks } from '../../support/deep/ballast.ts';
import { DeepCluster, untilReclaimed } from '../../support/deep/deep-cluster.ts';
import { APPEND_EVENTS, APPENDS, buildDeepStore, deepAppend, STREAMS } from '../../support/deep/deep-store.ts';
import { findMarkers } from '../../support/deep/find-markers.ts';
import { ANY, proposed } from '../../support/events.ts';
import { nth } from '../../support/nth.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const SIGNAL = new AbortController().signal;
/** The filters of a run take 128 KiB, so this covers two of the store's seven runs. */
const FILTER_BYTES = 300 * KiB;
const STREAM_EVENTS = (APPENDS / STREAMS) * APPEND_EVENTS;

const directory = await temporaryDirectory();
const original = join(directory.path, 'original');
beforeAll(() => buildDeepStore(original));
afterAll(directory.remove);

async function copyAs(name: string): Promise<string> {
  await copyWithLinks(original, join(directory.path, name));
  return join(directory.path, name);
}

async function openWithFewFilters(name: string) {
  const node = await openReplicatedStore(await copyAs(name), { idFilterBytes: FILTER_BYTES, segmentBytes: MiB });
  const client = createPipeline(node.store);
  return { client, store: node.store, close: () => client.stop().finally(() => node.close()) };
}

/** Returns a digest of the member's orders that pass the test. */
async function digestOf(
  client: GraveyarClient,
  isWanted = (_stream: number, _revision: number) => true,
): Promise<string> {
  const digest = createHash('sha256');
  for await (const { streamId, revision, position, id, tags, data } of client.readAll()) {
    if (!streamId.startsWith('order-') || !isWanted(Number(streamId.slice('order-'.length)), revision)) continue;
    digest.update(JSON.stringify([streamId, revision, position, id, tags])).update(data);
  }
  return digest.digest('hex');
}

appendContract('a deep store', () => openWithFewFilters('contract'));

describe('a deep store', () => {
  it('recognizes the retry of every append, although its filters cover only a part', async () => {
    const { client, store, close } = await openWithFewFilters('retries');
    onTestFinished(close);
    const isRetry = async (number: number, idsOf: number): Promise<boolean> => {
      const [streamId] = deepAppend(number);
      const events = deepAppend(idsOf)[1].map(({ id }) => ({ ...proposed(0), id: id ?? '' }));
      const results = await client.append(
        { streams: [{ streamId, events, expectedVersion: ANY }], condition: null },
        SIGNAL,
      );
      return nth(results, 0).duplicate;
    };
    for (let first = 0; first < APPENDS; first += 100) {
      const retries = Array.from({ length: 100 }, (_, i) => isRetry(first + i, first + i));
      expect(await Promise.all(retries)).not.toContain(false);
    }
    expect(await isRetry(0, 1)).toBe(false);
    const filterBytes = (await store.gauges()).get('event_id_filter_bytes');
    expect(filterBytes).toBeGreaterThan(0);
    expect(filterBytes).toBeLessThanOrEqual(FILTER_BYTES);
  });

  it('reclaims only what is removed, and gives a new member the same events and ids', async () => {
    const cluster = await DeepCluster.on(original);
    const client = cluster.client();
    // Of every ten streams, the first is deleted, and the second loses its first append.
    const isKept = (stream: number, revision: number): boolean =>
      stream % 10 > 1 || (stream % 10 === 1 && revision >= APPEND_EVENTS);
    const kept = await digestOf(client, isKept);
    await untilReclaimed(cluster.nodes, (STREAMS / 10) * (STREAM_EVENTS + APPEND_EVENTS), async () => {
      for (let stream = 0; stream < STREAMS; stream += 10) {
        await client.deleteStream(`order-${stream}`);
        await client.setStreamMetadata(`order-${stream + 1}`, { truncateBefore: APPEND_EVENTS });
      }
    });
    await cluster.addVoter();
    for (const node of cluster.nodes) expect(await digestOf(await cluster.untilCurrent(node)), node.name).toBe(kept);

    await client.cluster.transferLeadership(null);
    expect(await cluster.leader()).toBe(cluster.nodes[1]);
    for (let stream = 0; stream < 30; stream += 1) {
      const { firstRevision } = await client.append(...deepAppend(stream));
      expect(firstRevision, `order-${stream}`).toBe(stream % 10 === 0 ? STREAM_EVENTS : 0);
    }
    await cluster.expectSound();
  });

  it('fails its check after one bit of an old table has flipped', async () => {
    const path = await copyAs('damaged');
    const id = nth(deepAppend(APPENDS / 2)[1], 0).id ?? '';
    const table = join(path, nth(findMarkers(path, [id]), 0).file);
    expect(table).toMatch(/\.sst$/);
    const bytes = await readFile(table);
    const at = bytes.indexOf(id);
    bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
    // The original store shares this file.
    await rm(table);
    await writeFile(table, bytes);
    const { code, stdout, stderr } = await runInProcess(['check', path]);
    expect(code).not.toBe(0);
    expect(stdout + stderr).toContain(basename(table));
  });
});
