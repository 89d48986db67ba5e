// Members that are added, replaced and removed, on a network and disks in memory.
import { afterEach, assert, describe, expect, it } from 'vitest';
import { isStoreError } from '../../../src/domain/errors.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import type { LogFields } from '../../../src/runtime/telemetry/logger.ts';
import { eventIds } from '../../support/events.ts';
import { eventually } from '../../support/eventually.ts';
import { SyncGate } from '../../support/disk/sync-gate.ts';
import { untilNotRefused } from '../../support/cluster/memory-cluster.ts';
import type { MemoryCluster } from '../../support/cluster/memory-cluster.ts';
import { SteadyCluster } from '../../support/cluster/steady-cluster.ts';

const SIGNAL = new AbortController().signal;
const NAMES = ['a', 'b', 'c'];

let cluster: MemoryCluster;
afterEach(async () => {
  await cluster.stop();
});

/** Removes a member as the API does: the leader that it finds may let the next one do it. */
async function removeAnywhere(memberId: number): Promise<void> {
  for (;;) {
    const { admin } = (await cluster.leader()).node;
    try {
      await admin.remove(memberId, SIGNAL);
      return;
    } catch (error) {
      if (!isStoreError(error) || !error.is('NOT_LEADER')) throw error;
    }
  }
}

describe('membership', () => {
  it('a new member is added, catches up and is promoted', async () => {
    cluster = await SteadyCluster.start(NAMES);
    for (let id = 0; id < 20; id += 1) await cluster.append(id);
    const added = await cluster.open('d');
    const { admin } = (await cluster.leader()).node;
    await admin.addLearner('d', SIGNAL);
    await cluster.level(20);
    await untilNotRefused(() => admin.promote(added.disk.memberId, SIGNAL));
    await cluster.append(20);
    await cluster.level(21);
    expect(added.node.admin.status().members.map(({ name }) => name)).toEqual(['a', 'b', 'c', 'd']);
    expect(await cluster.contents('d')).toEqual(eventIds(0, 21));
  });

  it('a member whose disk was wiped is a new member: it waits, and replaces the old one', async () => {
    cluster = await SteadyCluster.start(NAMES);
    for (let id = 0; id < 10; id += 1) await cluster.append(id);
    const leader = await cluster.leader();
    const lost = NAMES.find((name) => name !== leader.name) ?? '';
    const oldId = cluster.member(lost).disk.memberId;
    await cluster.crash(lost);
    cluster.wipe(lost);
    const renewed = await cluster.open(lost, cluster.initial(NAMES));
    const newId = renewed.disk.memberId;
    await cluster.append(10);
    expect(renewed.node.admin.status()).toMatchObject({ role: 'waiting', clusterId: null, term: 0 });
    const { admin } = (await cluster.leader()).node;
    await admin.addLearner(lost, SIGNAL);
    await cluster.level(11);
    await untilNotRefused(() => admin.replace(oldId, newId, SIGNAL));
    await eventually('the old member to be gone', () =>
      renewed.node.admin.status().members.every(({ id }) => id !== oldId),
    );
    expect(admin.status().members.filter(({ role }) => role !== 'learner')).toHaveLength(3);
    await cluster.append(11);
    await cluster.level(12);
  });

  it('impossible changes are refused, with the reason', async () => {
    cluster = await SteadyCluster.start(NAMES);
    const leader = await cluster.leader();
    const { admin } = leader.node;
    const follower = cluster.member(NAMES.find((name) => name !== leader.name) ?? '');
    await expect(admin.promote(12_345, SIGNAL)).rejects.toMatchObject({ code: 'MEMBER_NOT_FOUND' });
    await expect(admin.addLearner('nowhere', SIGNAL)).rejects.toMatchObject({ code: 'MEMBERSHIP_REFUSED' });
    await expect(admin.replace(leader.disk.memberId, follower.disk.memberId, SIGNAL)).rejects.toMatchObject({
      code: 'MEMBERSHIP_REFUSED',
    });
    await expect(follower.node.admin.remove(leader.disk.memberId, SIGNAL)).rejects.toMatchObject({
      code: 'NOT_LEADER',
    });
    // A partitioned learner has not caught up.
    await cluster.open('d');
    await admin.addLearner('d', SIGNAL);
    cluster.network.isolate('d');
    await cluster.crash('d');
    const learner = admin.status().members.find(({ name }) => name === 'd');
    await eventually('the leader to notice', () =>
      admin.status().members.some((one) => one.name === 'd' && !one.active),
    );
    await expect(admin.promote(learner?.id ?? 0, SIGNAL)).rejects.toMatchObject({ code: 'MEMBERSHIP_REFUSED' });
    await admin.remove(learner?.id ?? 0, SIGNAL);
    expect(admin.status().members.map(({ name }) => name)).toEqual(NAMES);
  });

  it('a leader that is to be removed lets the next leader remove it', async () => {
    cluster = await SteadyCluster.start(NAMES);
    await cluster.append(0);
    const old = await cluster.leader();
    await removeAnywhere(old.disk.memberId);
    await old.node.removed;
    expect(old.node.admin.status().role).toBe('removed');
    await cluster.append(1, 's', [old.name]);
    expect((await cluster.leader([old.name])).node.admin.status().members).toHaveLength(2);
  });

  it('the only voter is not replaced, because no member could tell whether that is durable', async () => {
    cluster = await SteadyCluster.start(['a']);
    await cluster.open('b');
    const { admin } = cluster.member('a').node;
    const { id } = await admin.addLearner('b', SIGNAL);
    await cluster.level(0);
    await eventually('b to catch up', () => admin.status().members.every(({ caughtUp }) => caughtUp === true));
    await expect(admin.replace(cluster.disk('a').memberId, id, SIGNAL)).rejects.toThrow(/promote the learner/);
    await admin.promote(id, SIGNAL);
    await removeAnywhere(cluster.disk('a').memberId);
    expect((await cluster.leader(['a'])).node.admin.status().members.map(({ name }) => name)).toEqual(['b']);
  });

  it.each(['follower', 'leader'])(
    'the remaining member of two serves alone after a power failure, when the other, the %s, is gone for good',
    async (removed) => {
      cluster = await SteadyCluster.start(['a', 'b']);
      await cluster.append(0);
      const leader = await cluster.leader();
      const follower = cluster.member(leader.name === 'a' ? 'b' : 'a');
      const [gone, left] = removed === 'leader' ? [leader, follower] : [follower, leader];
      await removeAnywhere(gone.disk.memberId);
      await Promise.all([cluster.crash(gone.name), cluster.crash(left.name)]);
      const { node } = await cluster.open(left.name);
      await cluster.append(1);
      expect(node.admin.status().members.map(({ name }) => name)).toEqual([left.name]);
    },
  );

  it('a change counts as in progress until it is durable', async () => {
    const gate: { current: SyncGate | null } = { current: null };
    cluster = new SteadyCluster(
      {},
      {
        ...silentLogger,
        info: (message, fields) => {
          if (message === 'configuration changed' && String(fields?.['voters']).split(',').length === 1)
            gate.current?.close();
        },
      },
    );
    const pair = ['a', 'b'];
    const gates = new Map(pair.map((name) => [name, new SyncGate(cluster.disk(name))]));
    await Promise.all(pair.map((name) => cluster.open(name, cluster.initial(pair))));
    await cluster.append(0);
    const { name, node } = await cluster.leader();
    const other = cluster.member(name === 'a' ? 'b' : 'a');
    expect(node.admin.status()).toMatchObject({ changing: false });
    gate.current = gates.get(name) ?? null;
    const removed = node.admin.remove(other.disk.memberId, SIGNAL);
    // A caller that does not wait sees that the other one is no longer a member, but that its disk
    // may still be needed.
    await eventually('the removal to be seen', () => node.admin.status().members.length === 1);
    expect(node.admin.status()).toMatchObject({ changing: true });
    gate.current?.open();
    await removed;
    expect(node.admin.status()).toMatchObject({ changing: false });
  });

  it('a repeated promotion also waits until the change is durable', async () => {
    const gate: { current: SyncGate | null } = { current: null };
    const info = (message: string, fields: LogFields = {}): void => {
      const isPromotion = message === 'configuration changed' && String(fields['voters']).includes(',');
      if (isPromotion) gate.current?.close();
      if (isPromotion) gate.current = null;
    };
    // A leader whose disk stalls for an election timeout gives up its leadership.
    cluster = new SteadyCluster({ electionTicks: 300 }, { ...silentLogger, info });
    const atDisk = new SyncGate(cluster.disk('a'));
    await cluster.open('a', cluster.initial(['a']));
    const { admin } = (await cluster.leader()).node;
    await cluster.open('b');
    const { id } = await admin.addLearner('b', SIGNAL);
    await eventually('b to catch up', () => admin.status().members.every(({ healthy }) => healthy === true));
    gate.current = atDisk;
    const first = admin.promote(id, SIGNAL);
    await eventually('a new voter', () => admin.status().members.every(({ role }) => role !== 'learner'));
    const isChanging = admin.promote(id, SIGNAL).then(() => admin.status().changing);
    atDisk.open();
    expect(await isChanging).toBe(false);
    await first;
  });

  it('a removed follower detects its removal, although no member sends to it any more', async () => {
    cluster = await SteadyCluster.start(NAMES);
    await cluster.append(0);
    const leader = await cluster.leader();
    const other = cluster.member(NAMES.find((name) => name !== leader.name) ?? '');
    cluster.network.isolate(other.name);
    await leader.node.admin.remove(other.disk.memberId, SIGNAL);
    cluster.network.heal();
    await other.node.removed;
    expect(other.node.admin.status().role).toBe('removed');
    await cluster.append(1, 's', [other.name]);
  });

  it('an invitation adds exactly one member as a learner, and survives a leader change', async () => {
    const warnings: string[] = [];
    cluster = new SteadyCluster(
      {},
      {
        ...silentLogger,
        info: (_, fields = {}) => warnings.push(String(fields['reason'])),
      },
    );
    await Promise.all(NAMES.map((name) => cluster.open(name, cluster.initial(NAMES))));
    await cluster.append(0);
    const { admin } = (await cluster.leader()).node;
    const { token, expiresAt } = await admin.invite(60_000, SIGNAL);
    expect(expiresAt).toBeGreaterThan(systemClock.nowMicros());
    await admin.transferLeadership(null, SIGNAL);
    const joined = await cluster.open('d', { kind: 'join', addresses: NAMES, token });
    await eventually('a learner', () => joined.node.admin.status().role === 'learner');
    await cluster.level(1);
    const second = await cluster.open('e', { kind: 'join', addresses: NAMES, token });
    await eventually('the refusal', () => warnings.some((one) => /used by member/.test(one)));
    expect(second.node.admin.status().role).toBe('waiting');
  });

  it('a member that is removed before it knows that it was added does not come back', async () => {
    cluster = await SteadyCluster.start(NAMES);
    await cluster.append(0);
    const { name, node } = await cluster.leader();
    const { token } = await node.admin.invite(60_000, SIGNAL);
    const { disk } = await cluster.open('d');
    const introduction = cluster.network.reach('d', 'd')?.self().introduction;
    assert(introduction !== undefined);
    const join = (): Promise<unknown> | undefined =>
      cluster.network.reach('d', name)?.receivers.joins.join(introduction, token);
    await join();
    await join();
    expect(node.admin.status().members).toHaveLength(4);
    await removeAnywhere(disk.memberId);
    await expect(join()).rejects.toThrow(/removed since/);
    expect(node.admin.status().members).toHaveLength(3);
  });

  it('a member without an invitation waits until an administrator adds it', async () => {
    cluster = await SteadyCluster.start(NAMES);
    const waiting = await cluster.open('d', { kind: 'join', addresses: NAMES });
    await cluster.append(0);
    expect(waiting.node.admin.status().role).toBe('waiting');
    const { admin } = (await cluster.leader()).node;
    await admin.addLearner('d', SIGNAL, waiting.disk.memberId);
    await eventually('a learner', () => waiting.node.admin.status().role === 'learner');
    await cluster.level(1);
  });
});
