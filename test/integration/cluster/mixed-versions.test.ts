// Members of an earlier version in a cluster: what the leader refuses, and until when.
import { afterEach, describe, expect, it } from 'vitest';
import type { Append } from '../../../src/domain/append.ts';
import { FIRST_LEVEL, LEVEL_0_3 } from '../../../src/domain/feature-level.ts';
import { metadataStreamOf } from '../../../src/domain/removal/stream-metadata.ts';
import { MemoryCluster } from '../../support/cluster/memory-cluster.ts';
import { ANY, append as appendTo, proposed } from '../../support/events.ts';
import { eventually } from '../../support/eventually.ts';

const SIGNAL = new AbortController().signal;
const NAMES = ['a', 'b', 'c'] as const;
let cluster: MemoryCluster;

afterEach(() => cluster.stop());

/** Starts three members. Those in `old` have the level of an earlier version. */
async function start(old: readonly string[], level = FIRST_LEVEL): Promise<void> {
  cluster = new MemoryCluster();
  for (const name of old) cluster.levels.set(name, level);
  await Promise.all(NAMES.map((name) => cluster.open(name, cluster.initial(NAMES))));
  await cluster.append(1);
}

/** Restarts a member with this version. */
async function update(name: string): Promise<void> {
  cluster.levels.delete(name);
  if (cluster.members.has(name)) await cluster.crash(name);
  await cluster.open(name);
}

function deletion(id: number): Append {
  const events = [proposed(id, { type: '$metadata' })];
  return {
    streams: [{ streamId: metadataStreamOf('s'), events, expectedVersion: ANY, change: 'delete' }],
    condition: null,
  };
}

function erasure(id: number): Append {
  const events = [proposed(id, { type: '$erasure' })];
  const request = { streamId: 's', ranges: null, reason: 'a test' };
  return { streams: [{ streamId: '$erasures', events, expectedVersion: ANY, erasure: request }], condition: null };
}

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
  it('takes an append that names its level once all members have that level', async () => {
    await start(['c'], 3);
    const streams = [{ streamId: 't', events: [proposed(20)], expectedVersion: ANY }];
    const append = { streams, condition: null, level: LEVEL_0_3 };
    expect(await outcome(append)).toBe('MEMBER_OUTDATED');
    await update('c');
    await eventually('the append', async () => (await outcome(append)) === 'done');
  });

  it('appends events, and takes deletions and erasures once all members are updated', async () => {
    await start(['c']);
    const { pipeline } = await cluster.leader();
    for (const change of [deletion(10), erasure(11)]) {
      await expect(pipeline.append(change, SIGNAL)).rejects.toMatchObject({
        code: 'MEMBER_OUTDATED',
        details: { name: 'c' },
        message: expect.stringContaining('update c') as unknown,
      });
    }
    await cluster.append(2);
    await update('c');
    await eventually('the leader to learn of the update', async () => (await outcome(erasure(12))) === 'done');
    expect(await outcome(deletion(13))).toBe('done');
  });

  it('takes no event that the member would hide, because its stream begins with $', async () => {
    await start(['c'], 2);
    expect(await outcome(appendTo('$cash', [10]))).toBe('MEMBER_OUTDATED');
    for (const change of [appendTo('$time', [11]), appendTo('ca$h', [12]), deletion(13)]) {
      expect(await outcome(change)).toBe('done');
    }
    await update('c');
    await eventually(
      'the leader to learn of the update',
      async () => (await outcome(appendTo('$cash', [14]))) === 'done',
    );
  });

  it('remembers the version of a member that is down, also after the leader has changed', async () => {
    await start(['c']);
    expect(await outcome(deletion(10))).toBe('MEMBER_OUTDATED');
    await cluster.crash('c');
    const { name } = await cluster.leader();
    await cluster.crash(name);
    await cluster.open(name);
    expect(await outcome(deletion(11))).toBe('MEMBER_OUTDATED');
    await update('c');
    await eventually('the leader to learn of the update', async () => (await outcome(deletion(12))) === 'done');
  });

  it('cannot get one as a new member when all others are updated', async () => {
    await start([]);
    cluster.levels.set('d', FIRST_LEVEL);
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
