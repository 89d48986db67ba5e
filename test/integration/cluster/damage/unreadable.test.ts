// Members whose state or log cannot be opened: they stay up in quarantine, and the others go on.
import { afterEach, describe, expect, it } from 'vitest';
import { isStoreError, StoreError } from '../../../../src/domain/errors.ts';
import { corruption } from '../../../../src/storage/record/corruption.ts';
import { MemoryCluster } from '../../../support/cluster/memory-cluster.ts';
import type { MemoryDisk } from '../../../support/disk/memory-disk.ts';
import { eventually } from '../../../support/eventually.ts';
import { append } from '../../../support/events.ts';
import { codeOf } from '../../../support/store/group-writer.ts';

let cluster: MemoryCluster;

afterEach(() => cluster.stop());

const NAMES = ['a', 'b', 'c'];

const DAMAGES: readonly (readonly [string, (disk: MemoryDisk) => Promise<void>])[] = [
  [
    'a state that cannot be read',
    (disk) => {
      disk.isDamaged = true;
      return Promise.resolve();
    },
  ],
  [
    'a lost log',
    async ({ fileSystem }) => {
      for (const name of await fileSystem.list('/data/log')) await fileSystem.unlink(`/data/log/${name}`);
    },
  ],
  [
    'a damaged log',
    async ({ fileSystem }) => {
      const [first] = await fileSystem.list('/data/log');
      fileSystem.bytes(`/data/log/${first ?? ''}`).fill(0xff, 4096, 4200);
    },
  ],
];

describe('a member of a cluster with', () => {
  it.each(DAMAGES)('%s stays up in quarantine, and the others see it', async (_, damage) => {
    cluster = await MemoryCluster.start(NAMES);
    for (let id = 1; id <= 6; id += 1) await cluster.append(id);
    await cluster.level(6);
    const { name, disk } = await cluster.leader();
    await cluster.crash(name);
    await damage(disk);
    const { node } = await cluster.open(name);

    expect(node.admin.status()).toMatchObject({ quarantine: { kind: 'unreadable' }, lastIndex: 0 });
    await expect(cluster.contents(name)).rejects.toMatchObject({ code: 'NOT_SERVING', retryable: true });
    const leader = await cluster.leader([name]);
    await eventually('the leader says so', () => {
      return leader.node.admin.status().members.find((one) => one.name === name)?.quarantine === 'unreadable';
    });
    await cluster.append(7, 's', [name]);
    // It has forgotten its votes, so it gives none: the two others are the majority.
    const third = NAMES.find((one) => one !== name && one !== leader.name) ?? '';
    await cluster.crash(third);
    await eventually('no leader is left', () => leader.node.admin.leader().leaderId === null);
    await cluster.open(third);
    await cluster.append(8, 's', [name]);
    expect(node.admin.status().term).toBe(0);
  });
});

describe('a failed read that says nothing about the data', () => {
  const failure = new StoreError('STORAGE_IO', 'Cannot allocate memory', { path: '/data/state', reason: 'ENOMEM' });

  it('stops a member with the cause, also at its start, and gives nothing up', async () => {
    cluster = new MemoryCluster();
    cluster.healsItself = true;
    await Promise.all(NAMES.map((name) => cluster.open(name, cluster.initial(NAMES))));
    await cluster.append(1);
    await cluster.level(1);
    const { disk, node } = cluster.member('c');
    disk.scanFailure = failure;
    await expect(cluster.contents('c')).rejects.toMatchObject({ code: 'NOT_SERVING', retryable: true });
    await expect(node.store.failed).rejects.toBe(failure);
    expect(node.admin.status().quarantine).toBeNull();
    await cluster.crash('c');
    await expect(cluster.open('c')).rejects.toBe(failure);
    expect([disk.damage, disk.discarded]).toEqual([null, null]);

    disk.scanFailure = null;
    await cluster.open('c');
    await cluster.level(1);
    expect(await cluster.contents('c')).toHaveLength(1);
  });

  it('fails only that read on a single node', async () => {
    cluster = await MemoryCluster.start(['a']);
    await cluster.append(1);
    const { disk } = cluster.member('a');
    disk.scanFailure = failure;
    await expect(cluster.contents('a')).rejects.toBe(failure);
    disk.scanFailure = null;
    expect(await cluster.contents('a')).toHaveLength(1);
  });
});

describe('a single node with damaged data', () => {
  it('ends, says what to do, and leaves its files as they are', async () => {
    cluster = await MemoryCluster.start(['a']);
    await cluster.append(1);
    const { disk } = cluster.member('a');
    await cluster.crash('a');
    disk.isDamaged = true;
    const before = disk.fileSystem.operations;
    const error: unknown = await cluster.open('a').then(
      () => null,
      (reason: unknown) => reason,
    );
    expect(isStoreError(error) && error.code).toBe('STORAGE_CORRUPT');
    expect(String(error)).toMatch(/no other member is known that has it: .* run "graveyar check \/data".* backup/);
    expect(disk.fileSystem.operations).toBe(before);
  });
});

it.each([
  [NAMES, 'NOT_SERVING'],
  [['a'], 'STORAGE_CORRUPT'],
])('after a write has met damage, one of %j answers its callers with %s', async (names, code) => {
  cluster = await MemoryCluster.start(names);
  const { node, disk, pipeline } = await cluster.leader();
  const signal = new AbortController().signal;
  const waiting = codeOf(node.store.waitForApplied(1000, signal));
  disk.beforeWrite = () => Promise.reject(corruption('a table', 'a bit is flipped'));
  await pipeline.append(append('s', [1]), signal).catch(() => undefined);
  expect(await codeOf(node.store.failed)).toBe('STORAGE_CORRUPT');
  const later = [node.store.awaitLinearizable(signal), node.store.grant(signal)].map(codeOf);
  expect(await Promise.all([waiting, ...later])).toEqual([code, code, code]);
});
