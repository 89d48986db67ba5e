/**
 * Scenarios of whole members, for orders of events that simulated seeds rarely or never reach. Each
 * throws if its promise is broken.
 */
import assert from 'node:assert/strict';
import { LEVEL_0_3 } from '../../src/domain/feature-level.ts';
import { creationParts, firstCheckpoint } from '../../src/jobs/projections/records.ts';
import type { Definition } from '../../src/jobs/projections/records.ts';
import { systemClock } from '../../src/lib/clock.ts';
import { createPipeline } from '../../src/pipeline/create-pipeline.ts';
import { NO_OWNER } from '../../src/security/owner.ts';
import { watchOlderMembers } from '../../src/server/older-members.ts';
import { silentLogger } from '../../src/telemetry/logger.ts';
import { ensure } from '../simulation/virtual/violation.ts';
import { MemoryCluster, untilNotRefused } from '../support/cluster/memory-cluster.ts';
import { append } from '../support/events.ts';
import { eventually } from '../support/eventually.ts';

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

const PROJECTION: Definition = {
  name: 'count',
  id: 'count',
  requestId: '',
  version: 1,
  script: 'fromAll()',
  emit: false,
  tracksStreams: false,
  owner: NO_OWNER,
};

/** A leader that was rolled back below the level of projections must not stay while one exists. */
export async function olderLeaderGivesWay(): Promise<void> {
  // With the default election timeout, no election moves the leadership by chance.
  const cluster = await MemoryCluster.start(['a', 'b', 'c'], { electionTicks: 100 });
  const { signal } = new AbortController();
  let stopWatching = (): void => undefined;
  try {
    const { node, name, pipeline } = await cluster.leader();
    const start = firstCheckpoint({ isStarted: true, emptyAt: 0, erasuresEnd: 0 });
    await pipeline.append({ streams: creationParts(PROJECTION, start).slice(0, 2), condition: null }, signal);
    const older = name === 'b' ? 'c' : 'b';
    await cluster.crash(older);
    cluster.levels.set(older, LEVEL_0_3 - 1);
    const { memberId } = (await cluster.open(older)).disk;
    await untilNotRefused(() => node.admin.transferLeadership(memberId, signal));
    await eventually('an older leader', () =>
      node.admin.status().members.some(({ role, cannotRun = [] }) => role === 'leader' && cannotRun.length > 0),
    );
    const parts = { node, pipeline: createPipeline(node.store), clock: systemClock, logger: silentLogger };
    stopWatching = watchOlderMembers({
      ...parts,
      access: { grantsMatchHidden: false, hasDefaultAcl: false },
      isReady: () => true,
    });
    await eventually('a leader that can run projections', () => node.admin.leader().self, 15_000);
  } finally {
    stopWatching();
    await cluster.stop();
  }
}
