// Members of an earlier version in a cluster: what the leader refuses, and until when.
import { afterEach, describe, expect, it } from 'vitest';
import type { Append } from '../../../src/domain/append.ts';
import { FEATURE_LEVEL, FEATURE_LEVEL_MIN } from '../../../src/domain/feature-level.ts';
import { MemoryCluster } from '../../support/cluster/memory-cluster.ts';
import { append as appendTo } from '../../support/events.ts';
import { eventually } from '../../support/eventually.ts';

const SIGNAL = new AbortController().signal;
const NAMES = ['a', 'b', 'c'] as const;
let cluster: MemoryCluster;

afterEach(() => cluster.stop());

const NEXT_LEVEL = FEATURE_LEVEL + 1;
const ADVICE =
  'member c runs a release before 0.7.0, which cannot run beside this release: if it is the only such member';

/** Starts three members. Those in `old` have this version's level, and the others the next. */
async function start(old: readonly string[]): Promise<void> {
  cluster = new MemoryCluster();
  for (const name of NAMES) if (!old.includes(name)) cluster.levels.set(name, NEXT_LEVEL);
  await Promise.all(NAMES.map((name) => cluster.open(name, cluster.initial(NAMES))));
  await cluster.append(1);
}

/** Restarts a member with another level. */
async function update(name: string, level = NEXT_LEVEL): Promise<void> {
  cluster.levels.set(name, level);
  if (cluster.members.has(name)) await cluster.crash(name);
  await cluster.open(name);
}

const newFeature = (id: number): Append => ({ ...appendTo('t', [id]), level: NEXT_LEVEL });

/** The code of the error, or `done`. Members need a moment to learn of a restart. */
async function outcome(append: Append): Promise<unknown> {
  let code: unknown = 'NOT_LEADER';
  await eventually('an answer of the leader', async () => {
    const { pipeline } = await cluster.leader();
    code = await pipeline.append(append, SIGNAL).then(
      () => 'done',
      (error: unknown) => (error as { code?: unknown }).code,
    );
    return !['NOT_LEADER', 'NOT_SERVING', 'OUTCOME_UNKNOWN'].includes(String(code));
  });
  return code;
}

describe('a cluster with a member of an earlier version', () => {
  it('takes ordinary appends, and one that names a level once all members have that level', async () => {
    await start(['c']);
    expect(await outcome(newFeature(10))).toBe('MEMBER_OUTDATED');
    await expect((await cluster.leader()).pipeline.append(newFeature(11), SIGNAL)).rejects.toMatchObject({
      details: { name: 'c' },
      message: expect.stringContaining('update c') as unknown,
    });
    await cluster.append(2);
    await update('c');
    await eventually('the leader to learn of the update', async () => (await outcome(newFeature(12))) === 'done');
  });

  it('remembers the version of a member that is down, also after the leader has changed', async () => {
    await start(['c']);
    expect(await outcome(newFeature(10))).toBe('MEMBER_OUTDATED');
    await cluster.crash('c');
    const { name } = await cluster.leader();
    await cluster.crash(name);
    await cluster.open(name);
    expect(await outcome(newFeature(11))).toBe('MEMBER_OUTDATED');
    await update('c');
    await eventually('the leader to learn of the update', async () => (await outcome(newFeature(12))) === 'done');
  });

  it('cannot get one as a new member when all others are updated', async () => {
    await start([]);
    await cluster.open('d');
    const { node } = await cluster.leader();
    await expect(node.admin.addLearner('d', SIGNAL)).rejects.toMatchObject({
      code: 'MEMBERSHIP_REFUSED',
      message: expect.stringContaining('d runs an older version') as unknown,
    });
    await update('d');
    await node.admin.addLearner('d', SIGNAL);
  });
});

describe('a member whose release is too old', () => {
  const isOutdated = (name: string): boolean =>
    cluster.member(name).node.store.refusalAtLevel(FEATURE_LEVEL_MIN)?.code === 'MEMBER_OUTDATED';

  async function goBackWithC(): Promise<void> {
    await start([]);
    await cluster.level(1);
    await cluster.crash('c');
    await cluster.append(2);
    await update('c', FEATURE_LEVEL_MIN - 1);
    await eventually('the others to learn its level', () => isOutdated('a') && isOutdated('b'));
  }

  it('gets nothing from the running members, which keep serving, until it is upgraded', async () => {
    await goBackWithC();
    await cluster.append(3, 's', ['c']);
    const { members } = (await cluster.leader(['c'])).node.admin.status();
    expect(members.find(({ name }) => name === 'c')).toMatchObject({
      cannotRun: [
        expect.any(String),
        'complete erasures',
        'erasures of fields',
        expect.stringContaining('versioned server projections'),
        'consumer groups with due times',
      ],
    });
    expect(cluster.member('c').node.store.appliedEnd).toBeLessThanOrEqual(1);
    await update('c');
    await cluster.level(3);
  });

  it('ends a member that starts, but not once it is absent', async () => {
    await goBackWithC();
    await cluster.crash('b');
    await expect(cluster.open('b').then(({ node }) => node.store.failed)).rejects.toThrow(ADVICE);
    await cluster.crash('c');
    await update('b');
    await cluster.append(3);
  });

  it.each(['invited', 'listed', 'added'])('ends an empty member that is %s, before it gets anything', async (way) => {
    cluster = new MemoryCluster();
    cluster.levels.set('c', FEATURE_LEVEL_MIN - 1);
    if (way === 'listed') await cluster.open('c', cluster.initial(['c', 'd']));
    else await cluster.open('c', cluster.initial(['c']));
    const admin = async () => (await cluster.leader()).node.admin;
    const invitation = way === 'invited' ? { token: (await (await admin()).invite(60_000, SIGNAL)).token } : {};
    const beginning =
      way === 'listed' ? cluster.initial(['c', 'd']) : ({ kind: 'join', addresses: ['c'], ...invitation } as const);
    const failed = cluster.open('d', beginning).then(({ node }) => node.store.failed);
    const refused = expect(failed).rejects.toThrow('runs a release before 0.7.0');
    if (way === 'added') await (await admin()).addLearner('d', SIGNAL);
    await refused;
    if (way === 'invited') expect((await admin()).status().members).toHaveLength(1);
  });

  it('is not added', async () => {
    await start([]);
    await update('d', FEATURE_LEVEL_MIN - 1);
    await expect((await cluster.leader()).node.admin.addLearner('d', SIGNAL)).rejects.toThrow('before 0.7.0');
  });
});

describe('the progress of an erasure', () => {
  it('names the members that do not answer, and continues when they are back', async () => {
    await start([]);
    await cluster.level(1);
    const { node, name: leading } = await cluster.leader();
    const away = NAMES.find((name) => name !== leading) ?? 'a';
    await cluster.crash(away);
    const { firstPosition } = await cluster.append(2);
    await eventually('the absence to be noticed', async () => {
      const { members } = await node.admin.erasure(firstPosition, SIGNAL);
      return members.every(({ name, done, active }) => done === (name !== away) && active === (name !== away));
    });
    await cluster.open(away);
    await eventually('all members', async () => (await node.admin.erasure(firstPosition, SIGNAL)).done);
    await expect(node.admin.erasure(firstPosition + 1, SIGNAL)).rejects.toMatchObject({ code: 'BEYOND_END' });
  });
});
