/**
 * Scenarios of whole members, for orders of events that simulated seeds rarely or never reach. Each
 * throws if its promise is broken.
 */
import assert from 'node:assert/strict';
import { ensure } from '../simulation/virtual/violation.ts';
import { MemoryCluster } from '../../support/cluster/memory-cluster.ts';
import { append } from '../../support/events.ts';
import { eventually } from '../../support/eventually.ts';

/**
 * A member whose disk was set back must not help to elect a leader while the only member with the
 * newest events is down. Simulated members wait for that member, which hides the danger.
 */
export async function setBackMemberElectsNobody(): Promise<void> {
  const cluster = await MemoryCluster.start(['a', 'b', 'c']);
  try {
    await cluster.append(1, 's');
    await cluster.level(1);
    await cluster.crash('b');
    const setBack = cluster.disk('b').image();
    const { memberId, generation } = (await cluster.open('b')).disk;
    await eventually('c remembers the new start of b', () => {
      const peers = new TextDecoder().decode(cluster.disk('c').fileSystem.bytes('/data/peers.json'));
      return peers.includes(`{"id":${memberId},"generation":${generation},`);
    });
    await cluster.crash('c');
    await cluster.append(2, 's');
    for (const name of ['a', 'b']) await cluster.crash(name);
    setBack(cluster.disk('b'));
    const { admin } = (await cluster.open('b')).node;
    await cluster.open('c');
    const hasLeader = (): boolean => admin.leader().leaderId !== null;
    await eventually('a quarantine or a leader', () => admin.status().quarantine !== null || hasLeader());
    ensure(!hasLeader(), 'a leader has every acknowledged event', () => 'one was elected without the second event');
  } finally {
    await cluster.stop();
  }
}

/** A leader that is cut off must not judge an expected version, which a successor may have met. */
export async function cutOffLeaderJudgesNothing(): Promise<void> {
  // With the default election timeout, the member still leads when it decides.
  const cluster = await MemoryCluster.start(['a', 'b', 'c'], { electionTicks: 100 });
  try {
    const { name, pipeline } = await cluster.leader();
    const { signal } = new AbortController();
    const attempt = () => pipeline.append(append('s', [1], { kind: 'stream-exists' }), signal);
    await assert.rejects(attempt(), { code: 'WRONG_EXPECTED_VERSION' });
    for (const other of cluster.members.keys()) cluster.network.cut(name, other);
    await assert.rejects(attempt(), { code: 'NOT_LEADER' }, 'a leader without a majority judged an append');
  } finally {
    await cluster.stop();
  }
}

/** Whichever operation of the disk fails while a single member starts again, the start ends. */
export async function failedStartEnds(): Promise<void> {
  for (let operation = 1; ; operation++) {
    const cluster = new MemoryCluster();
    const { fileSystem } = (await cluster.open('a', { kind: 'alone' })).disk;
    await cluster.append(1);
    await cluster.crash('a');
    fileSystem.failAt(fileSystem.operations + operation);
    let hasEnded = false;
    void Promise.allSettled([cluster.open('a', { kind: 'alone' })]).then(() => (hasEnded = true));
    await eventually(`the end of a start whose operation ${operation} failed`, () => hasEnded, 20_000);
    if (cluster.members.has('a')) return cluster.crash('a');
  }
}
