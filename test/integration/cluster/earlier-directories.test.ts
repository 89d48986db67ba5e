// Data directories as an earlier version, or a process that ended at a bad moment, has left them.
import { describe, expect, it } from 'vitest';
import { NO_SECRETS } from '../../../src/cluster/membership/cluster-secrets.ts';
import { encodeSnapshotFacts } from '../../../src/cluster/membership/configuration.ts';
import { encodeGroup } from '../../../src/storage/record/group.ts';
import { RaftLogStore } from '../../../src/storage/log/raft-log/raft-log-store.ts';
import { Decider } from '../../support/store/decided.ts';
import { proposed } from '../../support/events.ts';
import { MemoryDisk } from '../../support/disk/memory-disk.ts';
import { Writer, codeOf, contents } from '../../support/store/group-writer.ts';

describe('a directory from an earlier process', () => {
  const LOG = { directory: '/data/log', logId: 7, applied: { index: 0 } };

  it('with a log from before configurations existed is continued', async () => {
    const disk = new MemoryDisk(4);
    await disk.fileSystem.makeDirectory(LOG.directory);
    const log = await RaftLogStore.open({ ...LOG, fileSystem: disk.fileSystem });
    const decider = new Decider();
    for (let index = 1; index <= 5; index += 1) {
      const decided = decider.decide({ streamId: 's', createdAt: index, events: [proposed(index)] });
      const entry = { type: 0, term: 1, index, data: encodeGroup([decided]).bytes } as const;
      await log.persist({ entries: [entry], hardState: index === 1 ? { term: 1, vote: 0, commit: 0 } : null });
    }
    await log.close();
    for (let life = 0; life < 3; life += 1) {
      const store = await disk.open();
      const writer = await Writer.over(store);
      expect(await contents(store)).toHaveLength(5 + life);
      await writer.commit([10 + life]);
      await store.close();
    }
  });

  it('with a snapshot in the log that the state lacks gets it installed, and joins its cluster', async () => {
    const disk = new MemoryDisk(4);
    await disk.fileSystem.makeDirectory(LOG.directory);
    const log = await RaftLogStore.open({ ...LOG, fileSystem: disk.fileSystem });
    const member = { id: disk.memberId, name: 'x', peerAddress: '', clientAddress: '' };
    const confState = { voters: [member.id], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
    const facts = {
      clusterId: 'the-cluster',
      lineage: 'the-history',
      secrets: NO_SECRETS,
      members: [member],
      nextPosition: 0,
    };
    const snapshot = { index: 1, term: 1, confState, data: encodeSnapshotFacts(facts) };
    await log.persist({ snapshot, hardState: { term: 1, vote: 0, commit: 1 } });
    await log.close();
    const node = await disk.openMember({ beginning: { kind: 'join', addresses: [] }, name: 'x' });
    expect(node.admin.status()).toMatchObject({ clusterId: 'the-cluster', role: 'leader', members: [{ name: 'x' }] });
    expect(node.store.identity).toEqual({ clusterId: 'the-cluster', lineage: 'the-history' });
    expect(await (await Writer.over(node.store)).commit([1])).toBe('committed');
    await node.close();
  });

  it('with a snapshot whose records the state has lost is refused', async () => {
    const disk = new MemoryDisk(4);
    await disk.fileSystem.makeDirectory(LOG.directory);
    const log = await RaftLogStore.open({ ...LOG, fileSystem: disk.fileSystem });
    const confState = { voters: [1], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
    const data = encodeSnapshotFacts({
      clusterId: 'the-cluster',
      lineage: 'the-history',
      secrets: NO_SECRETS,
      members: [],
      nextPosition: 3,
    });
    const snapshot = { index: 9, term: 2, confState, data };
    await log.persist({ snapshot, hardState: { term: 2, vote: 0, commit: 9 } });
    await log.close();
    expect(await codeOf(disk.open())).toBe('STORAGE_CORRUPT');
  });
});
