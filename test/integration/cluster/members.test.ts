// Three members on a network and disks in memory: replication, failover, snapshots.
import { afterEach, describe, expect, it } from 'vitest';
import { TERM_JUMP_MAX } from '../../../src/cluster/checks/message-check.ts';
import { MessageType, newMessage } from '../../../src/raft/messages.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { ANY, append, at, eventId, eventIds, part, proposed } from '../../support/events.ts';
import { eventually } from '../../support/eventually.ts';
import { SyncGate } from '../../support/disk/sync-gate.ts';
import type { MemoryCluster } from '../../support/cluster/memory-cluster.ts';
import { SteadyCluster } from '../../support/cluster/steady-cluster.ts';

const SIGNAL = new AbortController().signal;
const NAMES = ['a', 'b', 'c'];

let cluster: MemoryCluster;
afterEach(async () => {
  await cluster.stop();
});

describe('three members', () => {
  it('form a cluster, and replicate appends to each of them', async () => {
    cluster = await SteadyCluster.start(NAMES);
    for (let id = 0; id < 20; id += 1) await cluster.append(id);
    await cluster.level(20);
    for (const name of NAMES) expect(await cluster.contents(name)).toEqual(eventIds(0, 20));
    const statuses = NAMES.map((name) => cluster.member(name).node.admin.status());
    expect(new Set(statuses.map(({ clusterId }) => clusterId)).size).toBe(1);
    for (const { members } of statuses) expect(members.map(({ name }) => name)).toEqual(NAMES);
    expect(statuses.filter(({ role }) => role === 'leader')).toHaveLength(1);
  });

  it('survive the loss of the leader, lose nothing, and accept it again', async () => {
    cluster = await SteadyCluster.start(NAMES);
    let next = 0;
    for (let round = 0; round < 3; round += 1) {
      for (let i = 0; i < 10; i += 1) await cluster.append(next++);
      const { name } = await cluster.leader();
      await cluster.crash(name);
      for (let i = 0; i < 10; i += 1) await cluster.append(next++);
      await cluster.open(name);
    }
    await cluster.level(next);
    for (const name of NAMES) expect(await cluster.contents(name)).toEqual(eventIds(0, next));
  });

  it('report no lag for a member that has not answered the new leader', async () => {
    cluster = await SteadyCluster.start(NAMES);
    const { name: dead } = await cluster.leader();
    await cluster.crash(dead);
    await cluster.append(0);
    const { node } = await cluster.leader();
    const unknown = node.admin.status().members.filter(({ matchIndex }) => matchIndex === null);
    expect(unknown.map(({ name }) => name)).toEqual([dead]);
    expect((await node.store.gauges()).get('replication_lag_entries')).toBe(0);
  });

  it('serve linearizable reads at any member, and name the leader', async () => {
    cluster = await SteadyCluster.start(NAMES);
    const leader = await cluster.leader();
    for (let id = 0; id < 10; id += 1) {
      await cluster.append(id);
      for (const name of NAMES) {
        const { store } = cluster.member(name).node;
        await store.awaitLinearizable(SIGNAL);
        expect(store.appliedEnd).toBe(id + 1);
      }
    }
    const follower = cluster.member(NAMES.find((name) => name !== leader.name) ?? '');
    await expect(follower.pipeline.append(append('s', [100]), SIGNAL)).rejects.toMatchObject({
      code: 'NOT_LEADER',
      details: { leaderId: String(leader.disk.memberId), endpoint: `${leader.name}:client` },
    });
  });

  it('a partitioned leader answers nothing: no append, no read, no rejection', async () => {
    cluster = await SteadyCluster.start(NAMES);
    await cluster.append(0);
    const old = await cluster.leader();
    cluster.network.isolate(old.name);
    const unanswered = old.pipeline.append(append('s', [1], { kind: 'any' }), SIGNAL);
    // To the old leader this expected version is wrong. On the new one it is correct by the time of
    // the answer.
    const rejected = old.pipeline.append(append('s', [2], at(1)), SIGNAL);
    const read = old.node.store.awaitLinearizable(AbortSignal.timeout(300));
    const outcomes = Promise.allSettled([unanswered, rejected, read]);
    await cluster.append(3, 's', [old.name]);
    const [first, second, third] = await outcomes;
    expect(first).toMatchObject({
      status: 'rejected',
      reason: { code: expect.stringMatching(/OUTCOME_UNKNOWN|NOT_LEADER/) as string },
    });
    expect(second).toMatchObject({
      status: 'rejected',
      reason: { code: expect.stringMatching(/OUTCOME_UNKNOWN|NOT_LEADER/) as string },
    });
    expect(third.status).toBe('rejected');
    cluster.network.heal();
    await cluster.append(1);
    await cluster.level(3);
    for (const name of NAMES) expect(await cluster.contents(name)).toEqual([eventId(0), eventId(3), eventId(1)]);
  });

  it('elect a leader although their terms are further apart than one message may raise them', async () => {
    cluster = await SteadyCluster.start(NAMES);
    await cluster.append(0);
    await cluster.level(1);
    const { memberId } = cluster.member('c').disk;
    await cluster.crash('c');
    const { receivers } = cluster.network.reach('c', 'a') ?? {};
    cluster.network.isolate('a');
    const { node, disk } = cluster.member('a');
    const { term } = node.admin.status();
    for (const jumps of [1, 2, 3]) {
      const message = { ...newMessage(MessageType.MsgHeartbeatResp, disk.memberId), from: memberId };
      receivers?.messages.receive({ ...message, term: term + jumps * TERM_JUMP_MAX }, memberId);
    }
    await eventually('the term', () => node.admin.status().term >= term + 3 * TERM_JUMP_MAX);
    cluster.network.heal();
    await cluster.append(1);
    await cluster.level(2);
    // A new member begins in term 0.
    await cluster.open('d');
    await (await cluster.leader()).node.admin.addLearner('d', SIGNAL);
    await cluster.level(2);
  });

  it('never let time go backwards, even if the clock of the next leader is behind', async () => {
    cluster = new SteadyCluster();
    NAMES.forEach((name, i) => cluster.skews.set(name, i * 3_600_000_000));
    await Promise.all(NAMES.map((name) => cluster.open(name, cluster.initial(NAMES))));
    const times: number[] = [];
    for (let round = 0; round < 4; round += 1) {
      const { firstPosition } = await cluster.append(round);
      const leader = await cluster.leader();
      await leader.node.store.awaitLinearizable(SIGNAL);
      for await (const chunk of leader.node.store.readAll(firstPosition, 'forwards')) {
        for (const one of chunk) times.push(one.createdAt);
      }
      await leader.node.transferLeadership(2000);
    }
    expect(times).toHaveLength(4);
    expect(times).toEqual([...times].sort((a, b) => a - b));
  });

  it('a leader with a stalled disk transfers its leadership, and comes back as a follower', async () => {
    cluster = new SteadyCluster();
    const gates = new Map(NAMES.map((name) => [name, new SyncGate(cluster.disk(name))]));
    await Promise.all(NAMES.map((name) => cluster.open(name, cluster.initial(NAMES))));
    await cluster.append(0);
    const old = await cluster.leader();
    gates.get(old.name)?.close();
    const slow = old.pipeline.append(append('s', [1], ANY), SIGNAL);
    const next = await cluster.leader([old.name]);
    expect(next.name).not.toBe(old.name);
    // Two of three disks have it, so the append succeeds.
    await slow;
    await cluster.append(2, 's', [old.name]);
    gates.get(old.name)?.open();
    await cluster.level(3);
    expect(await cluster.contents(old.name)).toEqual(eventIds(0, 3));
  });

  it('transfer leadership without a failed append', async () => {
    cluster = await SteadyCluster.start(NAMES);
    const old = await cluster.leader();
    const appends = Array.from({ length: 50 }, (_, id) => cluster.append(id));
    await old.node.transferLeadership(2000);
    await Promise.all(appends);
    expect((await cluster.leader()).name).not.toBe(old.name);
    expect(new Set(await cluster.contents((await cluster.leader()).name)).size).toBe(50);
  });
});

describe('transferring leadership', () => {
  it('logs no warning when a transfer is under way, or this member does not lead', async () => {
    const warnings: string[] = [];
    cluster = new SteadyCluster({}, { ...silentLogger, warn: (message) => warnings.push(message) });
    await Promise.all(NAMES.map((name) => cluster.open(name, cluster.initial(NAMES))));
    const old = await cluster.leader();
    const transferred = old.node.admin.transferLeadership(null, SIGNAL);
    await old.node.transferLeadership(2000);
    await transferred;
    await cluster.leader([old.name]);
    await old.node.transferLeadership(2000);
    expect(warnings).toEqual([]);
  });
});

describe('a member that is behind the log', () => {
  const SHORT = { trimBytes: 10_000, keepBytes: 1000, keepEntries: 5 };

  it('gets only the records that it lacks, and follows from there', async () => {
    cluster = await SteadyCluster.start(NAMES, SHORT);
    for (let id = 0; id < 20; id += 1) await cluster.append(id);
    await cluster.level(20);
    const leader = await cluster.leader();
    const behind = NAMES.find((name) => name !== leader.name) ?? '';
    await cluster.member(behind).node.close();
    cluster.members.delete(behind);
    for (let id = 20; id < 400; id += 1) await cluster.append(id);
    cluster.network.chunks.length = 0;
    await cluster.open(behind);
    await cluster.level(400);
    // It gets its newest record again, which shows whether both have the same history.
    expect(cluster.network.chunks[0]?.[0]).toBe(19);
    for (let id = 400; id < 420; id += 1) await cluster.append(id);
    await cluster.level(420);
    expect(await cluster.contents(behind)).toEqual(eventIds(0, 420));
  });

  it('resumes an interrupted transfer where it stopped, and survives a crash in between', async () => {
    cluster = await SteadyCluster.start(NAMES, SHORT);
    const leader = await cluster.leader();
    const behind = NAMES.find((name) => name !== leader.name) ?? '';
    await cluster.crash(behind);
    const large = new Uint8Array(700_000);
    for (let id = 0; id < 8; id += 1) {
      const wanted = { ...part('large', [id]), events: [proposed(id, { data: large })] };
      await leader.pipeline.append({ streams: [wanted], condition: null }, SIGNAL);
    }
    let failures = 2;
    cluster.network.onChunk = (_, position) => {
      if (position >= 4 && failures-- > 0) throw new Error('the connection broke');
    };
    await cluster.open(behind);
    await eventually('a broken transfer', () => failures <= 1);
    await cluster.crash(behind);
    await cluster.open(behind);
    await cluster.level(8);
    expect(failures).toBeLessThanOrEqual(0);
    expect(await cluster.contents(behind)).toEqual(eventIds(0, 8));
  });
});
