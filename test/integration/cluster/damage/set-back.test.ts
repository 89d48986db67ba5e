// Members whose disk was set back to an older state, or copied, are detected before they can do
// harm.
import { afterEach, describe, expect, it } from 'vitest';
import type { ReplicatedNode } from '../../../../src/storage/ports/replicated-node.ts';
import type { Entry } from '../../../../src/raft/messages.ts';
import { EntryType, MessageType, newMessage, NO_DATA } from '../../../../src/raft/messages.ts';
import { MemoryCluster, untilNotRefused } from '../../../support/cluster/memory-cluster.ts';
import { MemoryDisk } from '../../../support/disk/memory-disk.ts';
import { eventually } from '../../../support/eventually.ts';

let cluster: MemoryCluster;

afterEach(() => cluster.stop());

const SIGNAL = new AbortController().signal;
const NAMES = ['a', 'b', 'c'];

async function appendAll(ids: readonly number[], without: readonly string[] = []): Promise<void> {
  for (const id of ids) await cluster.append(id, 's', without);
}

async function leadBy(name: string): Promise<void> {
  const leader = await cluster.leader();
  if (leader.name === name) return;
  const { memberId } = cluster.member(name).node.admin.status();
  await leader.node.admin.transferLeadership(memberId, AbortSignal.timeout(10_000));
  await eventually(`${name} leads`, () => cluster.member(name).node.admin.leader().self);
}

function quarantineOf(node: ReplicatedNode): string | null {
  return node.admin.status().quarantine?.kind ?? null;
}

/** Waits until `who` has the newest start of `other` on its disk. */
async function remembered(who: string, other: string): Promise<void> {
  const { memberId, generation } = cluster.disk(other);
  await eventually(`${who} remembers start ${generation} of ${other}`, () => {
    const text = new TextDecoder().decode(cluster.disk(who).fileSystem.bytes('/data/peers.json'));
    return text.includes(`{"id":${memberId},"generation":${generation},`);
  });
}

/** Flips a bit in each term of a stopped member's records, which makes the term higher. */
function raiseTermsIn(name: string): void {
  const { fileSystem } = cluster.disk(name);
  const text = new TextDecoder().decode(fileSystem.bytes('/data/peers.json'));
  const damaged = text.replaceAll(/(?<="term":)\d/g, (digit) => String(Number(digit) | (Number(digit) < 2 ? 8 : 4)));
  expect(damaged).not.toBe(text);
  fileSystem.replace('/data/peers.json', new TextEncoder().encode(damaged));
}

it('a member with damaged records quarantines nobody, and one sound witness is still enough', async () => {
  cluster = await MemoryCluster.start(NAMES);
  await appendAll([1]);
  await cluster.crash('b');
  const setBack = cluster.disk('b').image();
  await cluster.open('b');
  for (const name of ['a', 'c']) await remembered(name, 'b');
  await cluster.crash('a');
  raiseTermsIn('a');
  await cluster.open('a');
  for (const name of ['b', 'c']) await remembered(name, 'a');
  expect(NAMES.map((name) => quarantineOf(cluster.member(name).node))).toEqual([null, null, null]);
  await appendAll([2]);

  await remembered('a', 'b');
  for (const name of ['a', 'b']) await cluster.crash(name);
  raiseTermsIn('a');
  setBack(cluster.disk('b'));
  const [a, b] = [await cluster.open('a'), await cluster.open('b')];
  await eventually('b is quarantined', () => quarantineOf(b.node) === 'set-back');
  await appendAll([3], ['b']);
  expect([quarantineOf(a.node), quarantineOf(cluster.member('c').node)]).toEqual([null, null]);
});

describe('a member that was set back', () => {
  it('to a state before its last start causes no loss of acknowledged events', async () => {
    cluster = await MemoryCluster.start(NAMES);
    await appendAll([1, 2]);
    await leadBy('a');
    await cluster.crash('b');
    const setBack = cluster.disk('b').image();
    await cluster.open('b');
    await remembered('c', 'b');
    await cluster.crash('c');
    await appendAll([3, 4]);
    await cluster.crash('a');
    await cluster.crash('b');
    setBack(cluster.disk('b'));
    // Only b and c run. If c did not remember the last start of b, they would elect one of them,
    // and events 3 and 4 would be lost.
    const b = await cluster.open('b');
    const c = await cluster.open('c');
    await eventually('b is quarantined', () => quarantineOf(b.node) === 'set-back');
    expect(c.node.admin.leader().leaderId).toBeNull();
    await expect(b.node.store.awaitLinearizable(AbortSignal.timeout(1_000))).rejects.toMatchObject({
      code: 'NOT_SERVING',
    });
    await cluster.open('a');
    await appendAll([5], ['b']);
    expect(await cluster.contents('a')).toHaveLength(5);
    // A restart does not end the quarantine, although the others now know of no later start.
    await cluster.crash('b');
    expect(quarantineOf((await cluster.open('b')).node)).toBe('set-back');
  });

  it('follows no leader before others have attested it, because the leader may be deposed', async () => {
    cluster = await MemoryCluster.start(NAMES);
    await leadBy('a');
    await appendAll([1]);
    await cluster.level(1);
    const { memberId } = cluster.disk('a');
    await cluster.crash('b');
    for (const name of ['a', 'c']) cluster.network.isolate(name);
    const { node, disk } = await cluster.open('b');
    const { term, lastIndex } = node.admin.status();
    const entry: Entry = { type: EntryType.Normal, term, index: lastIndex + 1, data: NO_DATA };
    const append = { ...newMessage(MessageType.MsgApp, disk.memberId), from: memberId, term, entries: [entry] };
    const { receivers } = cluster.network.reach('elsewhere', 'b') ?? {};
    receivers?.messages.receive({ ...append, index: lastIndex, logTerm: term }, memberId);
    expect([receivers === undefined, node.admin.status().lastIndex]).toEqual([false, lastIndex]);
    cluster.network.heal();
    await appendAll([2]);
    await cluster.level(2);
  });

  it('to the time when it was the only voter is quarantined once it meets the others', async () => {
    cluster = new MemoryCluster();
    await cluster.open('a', { kind: 'alone' });
    await appendAll([1]);
    const setBack = cluster.disk('a').image();
    const { admin } = (await cluster.leader()).node;
    for (const name of ['b', 'c']) {
      const { disk } = await cluster.open(name);
      await admin.addLearner(name, SIGNAL);
      await untilNotRefused(() => admin.promote(disk.memberId, SIGNAL));
    }
    await appendAll([2, 3]);
    await cluster.level(3);
    await cluster.crash('a');
    await appendAll([4]);
    setBack(cluster.disk('a'));
    // If the leader reaches it before it has committed anything alone, it simply catches up.
    cluster.network.isolate('a');
    const a = await cluster.open('a');
    await a.node.store.awaitLinearizable(SIGNAL);
    cluster.network.heal();
    await eventually('a is quarantined', () => quarantineOf(a.node) !== null);
    await appendAll([5], ['a']);
    expect(await cluster.contents((await cluster.leader(['a'])).name)).toHaveLength(5);
  });

  it('while its leader runs is detected by the entries that it had acknowledged', async () => {
    cluster = await MemoryCluster.start(NAMES);
    await leadBy('a');
    await appendAll([1]);
    const setBack = cluster.disk('b').image();
    await appendAll([2, 3]);
    await cluster.level(3);
    await cluster.crash('b');
    setBack(cluster.disk('b'));
    const b = await cluster.open('b');
    await eventually('b is quarantined', () => quarantineOf(b.node) === 'set-back');
    const leader = await cluster.leader(['b']);
    await eventually('the leader reports it', () => {
      return leader.node.admin.status().members.find(({ name }) => name === 'b')?.quarantine === 'set-back';
    });
    await appendAll([4], ['b']);
  });

  it('does not vote for a member that lacks entries that it may have forgotten', async () => {
    cluster = await MemoryCluster.start(NAMES);
    await leadBy('a');
    await appendAll([1]);
    // A leader acknowledges its entries to no other member, so no member knows that it had them.
    const setBack = cluster.disk('a').image();
    await cluster.crash('c');
    await appendAll([2, 3]);
    await cluster.level(3);
    await cluster.crash('a');
    await cluster.crash('b');
    setBack(cluster.disk('a'));
    await Promise.all(NAMES.map((name) => cluster.open(name)));
    await appendAll([4]);
    await cluster.level(4);
    for (const name of NAMES) expect(await cluster.contents(name)).toHaveLength(4);
  });

  it('and cannot be detected causes the member that still has the lost events to be quarantined', async () => {
    cluster = await MemoryCluster.start(NAMES);
    await leadBy('a');
    await appendAll([1]);
    await cluster.level(1);
    const setBack = cluster.disk('b').image();
    await cluster.crash('c');
    await appendAll([2, 3]);
    await cluster.level(3);
    await cluster.crash('a');
    await cluster.crash('b');
    setBack(cluster.disk('b'));
    // Of these two, one was set back and the other was down: neither knows of events 2 and 3.
    await Promise.all(['b', 'c'].map((name) => cluster.open(name)));
    await appendAll([4, 5, 6]);
    const a = await cluster.open('a');
    await eventually('a is quarantined', () => quarantineOf(a.node) === 'diverged-log');
    await appendAll([7], ['a']);
  });
});

describe('members that lose power together', () => {
  it('recover by themselves, even if one never comes back', async () => {
    cluster = await MemoryCluster.start(NAMES);
    await appendAll([1, 2]);
    for (const name of NAMES) await cluster.crash(name);
    await Promise.all(['a', 'b'].map((name) => cluster.open(name)));
    await appendAll([3]);
    await cluster.level(3);
    expect(await cluster.contents('a')).toHaveLength(3);
  });
});

describe('a copy of a running member', () => {
  it('stops, and the member keeps running', async () => {
    cluster = await MemoryCluster.start(NAMES);
    await appendAll([1]);
    const { memberId } = cluster.disk('b');
    const copy = new MemoryDisk(99, memberId);
    cluster.disk('b').image()(copy);
    cluster.useDisk('copy', copy);
    const second = await cluster.open('copy');
    cluster.members.delete('copy');
    await expect(second.node.store.failed).rejects.toMatchObject({ code: 'IDENTITY_CONFLICT' });
    await second.node.close().catch(() => undefined);
    await appendAll([2]);
    await cluster.level(2);
    expect(quarantineOf(cluster.member('b').node)).toBeNull();
  });

  it('replaces the member when that is gone, and then the original is refused', async () => {
    cluster = await MemoryCluster.start(NAMES);
    await appendAll([1]);
    const copy = new MemoryDisk(99, cluster.disk('b').memberId);
    const original = cluster.disk('b');
    await cluster.crash('b');
    original.image()(copy);
    cluster.useDisk('b', copy);
    await cluster.open('b');
    await remembered('a', 'b');
    await cluster.crash('b');
    cluster.useDisk('b', original);
    const again = await cluster.open('b');
    await eventually('the original is refused', () => quarantineOf(again.node) === 'set-back');
    await appendAll([2], ['b']);
  });
});

describe('a member that finds damage while it reads', () => {
  it('sends callers to other members, stops leading, and still acknowledges entries', async () => {
    cluster = await MemoryCluster.start(NAMES);
    await appendAll([1, 2]);
    const { name, node, disk } = await cluster.leader();
    await cluster.level(2);
    disk.isDamaged = true;
    await expect(cluster.contents(name)).rejects.toMatchObject({ code: 'NOT_SERVING', retryable: true });
    disk.isDamaged = false;
    expect([quarantineOf(node), disk.damage]).toEqual(['damaged', expect.stringContaining('a bit is flipped')]);
    const next = await cluster.leader([name]);
    const third = NAMES.find((one) => one !== name && one !== next.name) ?? '';
    await cluster.crash(third);
    // Two of three have a majority, though one of them must not serve.
    await appendAll([3], [name]);
    await cluster.crash(name);
    await cluster.open(third);
    expect(quarantineOf((await cluster.open(name)).node)).toBe('damaged');
  });
});
