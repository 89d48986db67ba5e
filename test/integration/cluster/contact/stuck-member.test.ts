// A member that cannot keep up says so and lets its clients go. Slowness of all members does not.
import { describe, expect, it } from 'vitest';
import { HUNG_MILLIS, RELAPSE_MILLIS, STUCK_MILLIS } from '../../../../src/cluster/stuck-detector.ts';
import { STUCK_CAUSES } from '../../../../src/domain/stuck-member.ts';
import { MessageType } from '../../../../src/raft/messages.ts';
import { SIGNAL, startTimedCluster } from '../../../support/cluster/timed-cluster.ts';
import type { TimedMember } from '../../../support/cluster/timed-cluster.ts';
import { append } from '../../../support/events.ts';

type Cluster = Awaited<ReturnType<typeof startTimedCluster>>;

function read({ pipeline }: TimedMember, kind: 'local' | 'linearizable'): Promise<unknown> {
  const request = { streamId: 's-1', direction: 'forwards', fromRevision: null, limit: null } as const;
  return Array.fromAsync(pipeline.readStream({ ...request, consistency: { kind } }, SIGNAL)).catch(
    (error: unknown) => error,
  );
}

describe('a follower', () => {
  it.each<[string, keyof typeof STUCK_CAUSES, (cluster: Cluster) => unknown]>([
    ['whose log hangs', 'log', ({ c }) => (c.millis.log = Infinity)],
    ['whose state hangs', 'state', ({ c }) => (c.millis.writes = Infinity)],
    ['that hears the leader, but is not heard', 'leader', ({ network }) => network.cut('c', 'a')],
    [
      'that gets heartbeats, but no entries',
      'behind',
      ({ network, c }) => (network.loses = ({ type, to }) => type === MessageType.MsgApp && to === c.id),
    ],
  ])('%s ends its calls, answers local reads, and recovers', async (_, cause, harm) => {
    const cluster = await startTimedCluster();
    const { a, b, c, network, pass, within, outcome, appendAt } = cluster;
    void appendAt(a);
    const target = { kind: 'stream', streamId: 's-1', start: { kind: 'end' } } as const;
    const subscription = Array.fromAsync(c.pipeline.subscribe(target, SIGNAL)).catch((error: unknown) => error);
    await pass(1000);
    harm(cluster);
    await outcome(100, appendAt(a));
    const waiting = read(c, 'linearizable');
    // Jobs and the management of users wait on the store itself.
    const { store } = c.node;
    const waits = [store.awaitLinearizable(SIGNAL), store.waitForApplied(9, SIGNAL)].map((wait) =>
      wait.catch((error: unknown) => error),
    );
    await pass(STUCK_MILLIS - 300);
    expect(c.readiness.notReady).toBeNull();
    await pass(1000);

    expect(c.readiness.notReady).toBe(`stuck: ${STUCK_CAUSES[cause]}`);
    expect(a.admin.status().members[2]?.healthy).toBe(false);
    expect(b.admin.status().members[2]?.stuck).toBe(cause);
    expect((await c.node.store.gauges()).get('lag_seconds')).toBeGreaterThan(4);
    for (const call of [subscription, waiting, ...waits, read(c, 'linearizable')]) {
      expect(await outcome(100, call)).toMatchObject({ code: 'NOT_SERVING' });
      expect(String(await call)).toContain(STUCK_CAUSES[cause]);
    }
    expect(await outcome(100, read(c, 'local'))).toHaveLength(1);

    Object.assign(c.millis, { log: 0, writes: 0 });
    network.heal();
    network.loses = () => false;
    await within(2000, () => a.admin.status().members.every(({ healthy }) => healthy === true));
    expect([a.changes, b.changes, c.changes]).toEqual([[true], [true], [true, false, true]]);
  });

  it('whose reads hang ends them, although the cluster is idle', async () => {
    const { a, c, pass, outcome, appendAt } = await startTimedCluster();
    void appendAt(a);
    await pass(1000);
    c.millis.reads = Infinity;
    expect(await outcome(STUCK_MILLIS + 500, read(c, 'local'))).toMatchObject({ code: 'NOT_SERVING' });
    expect(c.admin.status().stuck).toBe('state');
  });

  it('that keeps relapsing stays away until it has kept up for a while', async () => {
    const { a, c, pass, within, appendAt } = await startTimedCluster();
    for (let round = 0; round < 5; round += 1) {
      c.millis.log = Infinity;
      void appendAt(a);
      await pass(STUCK_MILLIS + 1000);
      c.millis.log = 0;
      await pass(RELAPSE_MILLIS - 1000);
    }
    expect(c.changes).toEqual([true, false, true, false]);
    await within(2500, () => c.readiness.notReady === null);
  });
});

it.each(['log', 'writes', 'reads'] as const)(
  'a leader whose %s hang hands over, and releases its appends',
  async (part) => {
    const { a, pass, outcome, appendAt, leader, within } = await startTimedCluster();
    a.millis[part] = Infinity;
    const appends: Promise<unknown>[] = [];
    await within(3000, () => {
      appends.push(appendAt(a));
      return (leader() ?? a) !== a;
    });
    await outcome(200, Promise.all(appends));
    expect(await appends.at(-1)).toMatchObject({ code: 'NOT_LEADER' });
    await pass(2500);
    expect(a.readiness.notReady).toMatch(/^stuck/);
  },
);

it('a leader gets more time for a large write', async () => {
  const { a, pass, within, leader } = await startTimedCluster();
  const small = append(
    'large',
    Array.from({ length: 16 }, (_, id) => id),
  );
  const data = new Uint8Array(1024 * 1024);
  const streams = small.streams.map((part) => ({ ...part, events: part.events.map((event) => ({ ...event, data })) }));
  a.millis.writes = Infinity;
  const appended = a.pipeline.append({ ...small, streams }, SIGNAL);
  await pass(2900);
  expect(leader()).toBe(a);
  await within(1000, () => (leader() ?? a) !== a);
  await appended;
});

it('a leader that is cut off releases all its appends after one wait for a leader', async () => {
  const { a, network, within, outcome, appendAt } = await startTimedCluster();
  network.isolate('a');
  const appends = Array.from({ length: 3000 }, () => appendAt(a));
  await within(2500, () => !a.admin.leader().self);
  await outcome(3500, Promise.all(appends));
  expect(await appends.at(-1)).toMatchObject({ code: 'NOT_LEADER' });
});

it('a deposed leader gets no further time to notice that it is cut off, until it has caught up', async () => {
  const { a, network, pass, within, outcome, leader } = await startTimedCluster();
  await pass(1000);
  for (const other of ['b', 'c']) network.cut('a', other);
  const waiting = read(a, 'linearizable');
  await within(2500, () => !a.admin.leader().self);
  // It hears the next leader, until that one closes the silent connection.
  await pass(2000);
  network.isolate('a');
  await pass(STUCK_MILLIS - 2300);
  expect(a.readiness.notReady).toBeNull();
  expect(await outcome(500, waiting)).toMatchObject({ code: 'NOT_SERVING' });
  expect(a.admin.status().stuck).toBe('leader');

  network.heal();
  await within(3000, () => a.readiness.notReady === null);
  expect(leader()).not.toBe(a);
  network.isolate('a');
  await pass(STUCK_MILLIS + 1500);
  expect(a.admin.status().stuck).toBeNull();
});

describe('slow disks on all members', () => {
  it.each(['log', 'writes'] as const)('change neither readiness nor the leader: %s', async (part) => {
    const { a, b, c, members, pass, appendAt } = await startTimedCluster();
    const { term } = a.admin.status();
    [a.millis[part], b.millis[part], c.millis[part]] = [5000, 4000, 6500];
    for (let second = 0; second < 90; second += 1) {
      // Busy and idle times alternate.
      if (second % 45 < 20) void appendAt(a);
      await pass(1000);
    }
    expect(members.map(({ changes }) => changes)).toEqual([[true], [true], [true]]);
    expect(a.admin.status()).toMatchObject({ term, role: 'leader' });
    expect(c.node.store.appliedEnd).toBeGreaterThan(10);
  });

  it.each([
    [1500, 1500],
    [1500, 3500],
    [6000, 3000],
  ])('still allow an election: %d and %d ms', async (atB, atC) => {
    const { a, b, c, network, pass, within, appendAt, leader } = await startTimedCluster();
    [a.millis.log, b.millis.log, c.millis.log] = [atB, atB, atC];
    void appendAt(a);
    await pass(7000);
    network.isolate('a');
    await within(8 * Math.max(atB, atC), () => (leader() ?? a) !== a);
  });

  it('are reported once they hang for a minute', async () => {
    const { a, members, pass, appendAt } = await startTimedCluster();
    for (const { millis } of members) millis.log = Infinity;
    void appendAt(a);
    const causes = () => members.map(({ admin }) => admin.status().stuck);
    await pass(HUNG_MILLIS - 500);
    expect(causes()).toEqual([null, null, null]);
    await pass(1000);
    expect(causes()).toEqual(['log', 'log', 'log']);
  });
});

it('a member that receives its first copy shows its progress', async () => {
  const { a, open, outcome, within, appendAt } = await startTimedCluster(({ ownSettings }) =>
    ownSettings.set('a', { snapshotChunkBytes: 1 }),
  );
  for (let n = 0; n < 20; n += 1) await outcome(100, appendAt(a));
  const d = await open('d');
  d.millis.writes = 1000;
  await outcome(1000, a.admin.addLearner('d', SIGNAL));
  await within(
    10_000,
    () => d.readiness.notReady === 'receiving a snapshot: 2 of 20 events (10 %, less than a minute left)',
  );
  await within(
    20_000,
    () => d.readiness.notReady === 'receiving a snapshot: 10 of 20 events (50 %, less than a minute left)',
  );
  expect(a.admin.status().members[3]?.snapshot).toMatchObject({ total: 20 });
  d.millis.writes = Infinity;
  await within(6000, () => d.readiness.notReady?.endsWith(`); stuck: ${STUCK_CAUSES.state}`) === true);
  d.millis.writes = 0;
  await within(3000, () => d.readiness.notReady === null);
});

it('an invitation waits for the change before it', async () => {
  const { a, outcome } = await startTimedCluster();
  expect(await outcome(1000, Promise.all([1, 2, 3].map(() => a.admin.invite(60_000, SIGNAL))))).toHaveLength(3);
});

it('a member that restarts while it is cut off still shows its lag', async () => {
  const { a, c, clock, network, open, pass, outcome, appendAt } = await startTimedCluster();
  void appendAt(a);
  await pass(500);
  network.isolate('c');
  await outcome(1000, c.node.close());
  clock.micros += 3600e6;
  const { store } = (await open('c')).node;
  expect((await store.gauges()).get('lag_seconds')).toBeGreaterThan(3599);
  network.heal();
  await pass(2000);
  expect((await store.gauges()).get('lag_seconds')).toBeLessThan(1);
});

it.each(['a', 'c'] as const)('if all disks are slow, a stall of %s counts only after 16 seconds', async (name) => {
  const cluster = await startTimedCluster();
  const { a, members, pass, outcome, appendAt, leader } = cluster;
  for (const { millis } of members) millis.log = 300;
  for (let n = 0; n < 40; n++) await outcome(2000, appendAt(a));
  expect(a.admin.status().members.map(({ disk }) => disk?.slowSyncMillis)).toEqual([300, 300, 300]);
  const isUnchanged = () => leader() === a && members.every(({ changes }) => changes.length === 1);
  cluster[name].millis.log = Infinity;
  void appendAt(a);
  await pass(15_000);
  expect(isUnchanged()).toBe(true);
  await pass(4000);
  expect(isUnchanged()).toBe(false);
});
