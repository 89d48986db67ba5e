// A copied data directory becomes an independent cluster, and never contacts the original one.
import { cpSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { forkCopies } from '../../../src/tools/fork/fork-copies.ts';
import { forkDirectory, summariseDirectory } from '../../../src/tools/fork/fork-directory.ts';
import { reportDirectory } from '../../../src/tools/fork/report-directory.ts';
import { openReplicatedStore } from '../../../src/cluster/open-replicated-store.ts';
import type { ReplicatedNode } from '../../../src/storage/ports/replicated-node.ts';
import type { Peer } from '../../../src/cluster/transport.ts';
import { AppendPipeline } from '../../../src/pipeline/append/append-pipeline.ts';
import { readForks } from '../../../src/pipeline/check-store-identity.ts';
import { EntryType } from '../../../src/raft/messages.ts';
import { RaftLogStore } from '../../../src/storage/log/raft-log/raft-log-store.ts';
import { DataDirectory } from '../../../src/storage/files/directory/data-directory.ts';
import { readIdentity } from '../../../src/storage/files/directory/identity-file.ts';
import { EventState } from '../../../src/storage/state/event-state.ts';
import { decodeItemGroup, encodeGroup } from '../../../src/storage/record/group.ts';
import { nodeFileSystem } from '../../../src/storage/files/node-file-system.ts';
import { openState } from '../../../src/storage/rocks/open-state.ts';
import { MemoryNetwork } from '../../support/cluster/memory-transport.ts';
import { append } from '../../support/events.ts';
import { nth } from '../../support/nth.ts';
import { runCli } from '../../support/run-cli.ts';
import { Decider } from '../../support/store/decided.ts';
import { StoreWriter } from '../../support/store/store-writer.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { ROOT } from '../../tooling/source-tree.ts';

let root: string;
let remove: () => Promise<void>;

beforeEach(async () => {
  ({ path: root, remove } = await temporaryDirectory());
});

afterEach(() => remove());

const SIGNAL = AbortSignal.timeout(120_000);
const SEGMENT_BYTES = 1024 * 1024;

async function eventsOf(node: ReplicatedNode): Promise<string[]> {
  const ids: string[] = [];
  for await (const appends of node.store.readAll(0, 'forwards')) {
    for (const append of appends.filter(({ isSystem }) => !isSystem))
      for (let i = 0; i < append.count; i++) ids.push(append.event(i).id);
  }
  return ids;
}

const EVENT = { type: 't', data: new Uint8Array(1), contentType: '', metadata: new Uint8Array(0), tags: [] };

/**
 * Opens the member in a directory, at this address. Collects the peers that it connects to in
 * `peers`.
 */
function open(network: MemoryNetwork, path: string, address: string, peers: Peer[] = [], owner?: string) {
  const transport = network.transport(address);
  const setPeers = transport.setPeers.bind(transport);
  transport.setPeers = (next) => {
    peers.push(...next);
    setPeers(next);
  };
  return openReplicatedStore(path, {
    name: address,
    peerAddress: address,
    transport,
    beginning: { kind: 'wait' },
    segmentBytes: SEGMENT_BYTES,
    ...(owner === undefined ? {} : { owner }),
  });
}

describe('a fork', () => {
  it('has all events and a new lineage, and knows no member of the original cluster', async () => {
    const network = new MemoryNetwork();
    const first = await open(network, `${root}/a`, 'a:1', [], 'production');
    await first.admin.bootstrap('original', first.admin.status().memberId, SIGNAL);
    const second = await open(network, `${root}/b`, 'b:1', [], 'production');
    await first.admin.addLearner('b:1', SIGNAL);
    const writer = new StoreWriter(first.store);
    for (let i = 0; i < 5; i++) await writer.write({ streamId: `s${i % 2}`, events: [{}, {}] });
    const original = first.store.identity;
    const ids = await eventsOf(first);
    await second.close();
    await first.close();

    cpSync(`${root}/a`, `${root}/copy`, { recursive: true });
    const before = await summariseDirectory(`${root}/copy`);
    expect(before).toMatchObject({ ...original, owner: 'production', events: ids.length, damage: null });
    await expect(open(network, `${root}/copy`, 'copy:1', [], 'staging')).rejects.toMatchObject({
      code: 'IDENTITY_CONFLICT',
    });

    const fork = await forkDirectory(`${root}/copy`, { name: 'copy:1', owner: 'staging' });
    expect(fork.events).toBe(ids.length);
    const peers: Peer[] = [];
    const forked = await open(network, `${root}/copy`, 'copy:1', peers, 'staging');
    expect(forked.store.identity).toEqual({ clusterId: fork.clusterId, lineage: fork.lineage });
    expect(forked.store.identity).not.toEqual(original);
    expect(await readForks(forked.store)).toMatchObject([{ parent: original, position: ids.length }]);
    expect(forked.admin.status()).toMatchObject({ role: 'leader', memberId: fork.memberId, members: [{}] });
    expect(await eventsOf(forked)).toEqual(ids);

    // A new member must get the history, but none of the configurations in the original's log.
    const joined = await open(network, `${root}/c`, 'c:1', peers);
    await forked.admin.addLearner('c:1', SIGNAL);
    await joined.store.waitForApplied(ids.length + 1, SIGNAL);
    expect(await eventsOf(joined)).toEqual(ids);
    expect(await readForks(joined.store)).toEqual(await readForks(forked.store));
    expect(new Set(peers.map(({ address }) => address))).toEqual(new Set(['copy:1', 'c:1']));
    await joined.close();
    await forked.close();
  }, 180_000);

  it('does not share the events that the original may never have committed', async () => {
    const node = await openReplicatedStore(root, { segmentBytes: SEGMENT_BYTES });
    await new StoreWriter(node.store).write({ streamId: 's', events: [{}] });
    await node.close();
    const { term, lastIndex: index } = await summariseDirectory(root);
    const { logId } = await readIdentity(nodeFileSystem, root);
    const log = await RaftLogStore.open({
      fileSystem: nodeFileSystem,
      directory: `${root}/log`,
      logId,
      applied: { index },
    });
    const decider = new Decider();
    const groups = ['s', 't'].map((streamId) =>
      encodeGroup([decider.decide({ streamId, events: [EVENT], createdAt: 2 ** 52 })]),
    );
    const entries = [{ index: index + 1, term, type: EntryType.Normal, data: nth(groups, 1).bytes }];
    await log.persist({ entries, hardState: null });
    await log.close();

    expect((await forkDirectory(root, { name: 'node-1', owner: null })).events).toBe(2);
    const forked = await openReplicatedStore(root, { segmentBytes: SEGMENT_BYTES });
    expect(await readForks(forked.store)).toMatchObject([{ position: 1 }]);
    await forked.close();
  }, 180_000);

  it('that was interrupted must be finished before a member may start', async () => {
    const node = await openReplicatedStore(root, { segmentBytes: SEGMENT_BYTES });
    await new StoreWriter(node.store).write({ streamId: 's', events: [{}] });
    await node.close();
    const directory = await DataDirectory.open({ path: root });
    await directory.replaceIdentity({ ...directory.identity, forking: true });
    await directory.close();

    await expect(openReplicatedStore(root)).rejects.toMatchObject({ code: 'IDENTITY_CONFLICT' });
    const fork = await forkDirectory(root, { name: 'node-1', owner: null });
    const forked = await openReplicatedStore(root, { segmentBytes: SEGMENT_BYTES });
    expect(forked.store.identity).toEqual({ clusterId: fork.clusterId, lineage: fork.lineage });
    expect(await eventsOf(forked)).toHaveLength(1);
    await forked.close();
  }, 180_000);

  it('of several copies has the events of the most up-to-date one, and leaves the copies unchanged', async () => {
    const node = await openReplicatedStore(`${root}/a`, { segmentBytes: SEGMENT_BYTES });
    const writer = new StoreWriter(node.store);
    await writer.write({ streamId: 's', events: [{}] });
    await node.close();
    cpSync(`${root}/a`, `${root}/old`, { recursive: true });
    const again = await openReplicatedStore(`${root}/a`, { segmentBytes: SEGMENT_BYTES });
    const pipeline = new AppendPipeline(again.store);
    await pipeline.append(append('t', [1, 2], { kind: 'any' }), SIGNAL);
    await pipeline.stop();
    await again.store.awaitLinearizable(SIGNAL);
    const ids = await eventsOf(again);
    await again.close();
    const copies = [`${root}/old`, `${root}/a`];
    const before = await Promise.all(copies.map(summariseDirectory));

    const options = { name: 'node-1', owner: 'staging' };
    const into = `${root}/new`;
    // A copy that was interrupted has no identity.
    cpSync(`${root}/old/log`, `${into}/log`, { recursive: true });
    const fork = await forkCopies(copies, into, options);
    // The writer's event is years old, so the pipeline has also marked a doubt about the time.
    expect(fork?.events).toBe(4);
    expect(await Promise.all(copies.map(summariseDirectory))).toEqual(before);
    expect(await forkCopies(copies, into, options)).toBeNull();
    const forked = await openReplicatedStore(into, { segmentBytes: SEGMENT_BYTES, owner: 'staging' });
    expect(forked.store.identity).toEqual({ clusterId: fork?.clusterId, lineage: fork?.lineage });
    expect(await eventsOf(forked)).toEqual(ids);
    await forked.close();
    // The copies belong to another cluster than the fork.
    await expect(forkCopies([...copies, into], `${root}/other`, options)).rejects.toThrow(/copies of one cluster/);
  }, 180_000);

  it('needs events, and a directory without known damage', async () => {
    const waiting = await openReplicatedStore(root, { beginning: { kind: 'wait' }, segmentBytes: SEGMENT_BYTES });
    await waiting.close();
    const options = { name: 'x', owner: null };
    await expect(forkDirectory(root, options)).rejects.toMatchObject({ code: 'IDENTITY_CONFLICT' });
    const directory = await DataDirectory.open({ path: root });
    await directory.noteDamage('a page is damaged');
    await directory.close();
    await expect(forkDirectory(root, options)).rejects.toThrow(/a page is damaged.*another member/);
  }, 180_000);

  it('names a copy that never joined, and can then be repeated without that copy', async () => {
    const [good, empty, into] = [`${root}/good`, `${root}/empty`, `${root}/new`];
    await (await openReplicatedStore(good, { segmentBytes: SEGMENT_BYTES })).close();
    await (await open(new MemoryNetwork(), empty, 'b')).close();
    const options = { name: 'x', owner: null };
    for (const copies of [[good, empty], [empty, good], [empty]]) {
      await expect(forkCopies(copies, into, options)).rejects.toThrow(`${empty} belongs to no cluster`);
    }
    expect(await forkCopies([good], into, options)).toMatchObject({ events: 0 });
  });

  it('is refused for a copy that lacks events, unless its snapshot is dropped', async () => {
    const node = await openReplicatedStore(`${root}/a`, { segmentBytes: SEGMENT_BYTES });
    await new StoreWriter(node.store).write({ streamId: 's', events: [{}] });
    await node.close();
    cpSync(`${root}/a`, `${root}/partial`, { recursive: true });
    const statePath = `${root}/partial/state`;
    const keyValue = await openState(statePath);
    const state = await EventState.open(keyValue, statePath);
    const decider = new Decider();
    const [, second, third] = [1, 2, 3].map((createdAt) =>
      decider.decide({ streamId: 't', events: [EVENT], createdAt }),
    );
    // Events of a snapshot whose sender had applied entry 1,000.
    await state.applyRecords(decodeItemGroup(encodeGroup(second === undefined ? [] : [second]).bytes), 1000);
    await state.close();
    // The transfer went on after a restart.
    const restarted = await EventState.open(await openState(statePath), statePath);
    await restarted.applyRecords(decodeItemGroup(encodeGroup(third === undefined ? [] : [third]).bytes), 1001);
    await restarted.close();

    const options = { name: 'node-1', owner: null };
    await expect(forkDirectory(`${root}/partial`, options)).rejects.toThrow(/receiving a snapshot/);
    expect((await readIdentity(nodeFileSystem, `${root}/partial`)).forking).toBe(false);
    await expect(forkCopies([`${root}/partial`], `${root}/new`, options)).rejects.toThrow(/receiving a snapshot/);
    expect((await forkCopies([`${root}/a`], `${root}/new`, options))?.events).toBe(1);

    const { stdout } = await runCli(ROOT, [
      'cluster',
      'fork',
      `${root}/partial`,
      '--into',
      `${root}/saved`,
      '--drop-snapshot',
    ]);
    expect(stdout).toMatch(/with 1 event\n/);
    const saved = await openReplicatedStore(`${root}/saved`, { segmentBytes: SEGMENT_BYTES });
    expect(await eventsOf(saved)).toHaveLength(1);
    expect(await readForks(saved.store)).toMatchObject([{ position: 1 }]);
    await saved.close();
  }, 180_000);
});

describe('the report of a directory', () => {
  it('is empty for an unused volume and for a member that waits', async () => {
    mkdirSync(`${root}/lost+found`);
    expect(await reportDirectory(root)).toEqual({ clusterId: null });
    expect(readdirSync(root)).toEqual(['lost+found']);
    await (await open(new MemoryNetwork(), root, 'a')).close();
    expect(await reportDirectory(root)).toEqual({ clusterId: null });
  });

  it('names the voters unless the log may change them, and fails for data without an identity', async () => {
    const node = await openReplicatedStore(root, { segmentBytes: SEGMENT_BYTES });
    await new StoreWriter(node.store).write({ streamId: 's', events: [{}] });
    await node.close();
    const { term, lastIndex: index, clusterId, memberId } = await summariseDirectory(root);
    const facts = { clusterId, memberId, term, quarantined: false, defect: null };
    expect(await reportDirectory(root)).toEqual({ ...facts, lastIndex: index, voters: [memberId] });

    const { logId } = await readIdentity(nodeFileSystem, root);
    const log = await RaftLogStore.open({
      fileSystem: nodeFileSystem,
      directory: `${root}/log`,
      logId,
      applied: { index },
    });
    const change = { index: index + 1, term, type: EntryType.ConfChangeV2, data: new Uint8Array(0) };
    await log.persist({ entries: [change], hardState: null });
    await log.close();
    expect(await reportDirectory(root)).toEqual({ ...facts, lastIndex: index + 1, voters: [] });

    rmSync(`${root}/identity.json`);
    await expect(reportDirectory(root)).rejects.toThrow(/but no identity\.json/);
  });
});
