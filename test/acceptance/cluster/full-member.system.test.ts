// One of three members has a small disk, which the events fill. Deleting them must be enough.
import { randomBytes } from 'node:crypto';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFailed, onTestFinished } from 'vitest';
import { MiB } from '../../../src/lib/sizes.ts';
import { appendWhenThereIsRoom } from '../../support/disk/fill-store.ts';
import { mountSmallDisk } from '../../support/disk/small-disk.ts';
import { eventually } from '../../support/eventually.ts';
import { nth } from '../../support/nth.ts';
import { startCluster } from '../../support/processes/cluster-processes.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const FLAGS = ['--segment-size=1MiB', '--log-size=2MiB', '--election-timeout=500ms', '--grace-period=1s'];
const OPTIONS = { timeout: 240_000 };

/** The disk of the third member is full below 16 MiB, and exhausted below 4 MiB. */
async function withSmallMember(reserve = ['--disk-reserve=16MiB']) {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const disk = mountSmallDisk(160 * MiB);
  if (disk === null) throw new Error('this test must mount a small disk');
  onTestFinished(() => disk.remove());
  symlinkSync(disk.path, join(path, 'node-3'));
  const flags = (name: string): string[] => [...FLAGS, ...reserve, `--leader-priority=${name === 'node-1' ? 1 : 0}`];
  const cluster = await startCluster(path, 3, { flags, client: { onWarning: () => undefined } });
  onTestFinished(() => cluster.stop());
  const logs = cluster.nodes.map(({ process }) => process?.log ?? []);
  onTestFailed(() =>
    console.log(
      logs
        .map((log) =>
          log
            .slice(-40)
            .map((line) => JSON.stringify(line))
            .join('\n'),
        )
        .join('\n\n'),
    ),
  );
  await cluster.leader((members) => members[0]?.role === 'leader');
  const small = nth(cluster.nodes, 2);
  const client = cluster.client({}, cluster.nodes.slice(0, 2));
  const members = async () => (await client.cluster.members()).filter(({ name }) => name === small.name);
  const level = async () => (await members())[0]?.disk?.level;
  const readyz = async (): Promise<string> => (await fetch(`${small.process?.metricsUrl}/readyz`)).text();
  const logged = (at: number, text: string): boolean =>
    JSON.stringify(nth(cluster.nodes, at).process?.log).includes(text);
  const fill = async (stream: string, mebibytes: number): Promise<void> => {
    for (let n = 0; n < mebibytes; n += 1) await client.append(stream, [{ type: 'filled', data: randomBytes(MiB) }]);
  };
  /** Shrinks the disk, until the member has noticed that only this much is free. */
  const leave = async (mebibytes: number, wanted: string): Promise<void> => {
    const { lastIndex } = await client.cluster.status();
    await eventually('the events', async () => ((await members())[0]?.matchIndex ?? 0) >= lastIndex);
    await eventually(`the disk to be ${wanted}`, async () => {
      await disk.shrink(mebibytes * MiB);
      return (await level()) === wanted;
    });
  };
  /** Resolves with the id of the member, once it is a voter with room and with every event. */
  const healed = async (): Promise<number | undefined> => {
    await appendWhenThereIsRoom(client, 'after');
    const { lastIndex } = await client.cluster.status();
    await eventually(
      'the member to heal',
      async () => {
        const [one, other] = await members();
        const isSound = one?.healthy === true && one.disk?.level === 'ample' && (one.matchIndex ?? 0) >= lastIndex;
        return other === undefined && isSound && one.role === 'voter';
      },
      120_000,
    );
    const own = cluster.client({ discover: false }, [small]);
    expect(await own.readAll().toArray()).toEqual(await client.readAll().toArray());
    return (await members())[0]?.id;
  };
  await client.append('person-1', [{ type: 'joined', data: 'Ann' }]);
  return { cluster, client, disk, small, id: (await members())[0]?.id, level, readyz, logged, fill, leave, healed };
}

it('a member that uses its reserve takes the snapshot that frees its disk', OPTIONS, async () => {
  const { client, small, id, fill, leave, healed, logged } = await withSmallMember();
  await fill('bulk', 16);
  await leave(15, 'full');
  await small.stop();
  await client.deleteStream('bulk');
  // An erasure cuts the log.
  const position = await client.eraseEvents('person-1', 'all', { reason: 'request 1' });
  const isDone = async () => (await client.cluster.erasure(position)).members.filter(({ done }) => done).length === 2;
  await eventually('the erasure on the others', isDone);
  await small.start();
  expect(await healed()).toBe(id);
  expect(logged(2, 'receiving a snapshot')).toBe(true);
});

it('a member without a reserve keeps its data until a new copy fits, and a majority has it', OPTIONS, async () => {
  const { cluster, client, disk, id, fill, leave, healed, logged, readyz } = await withSmallMember();
  await fill('bulk', 40);
  await fill('more', 2);
  await leave(3, 'exhausted');
  await client.deleteStream('more');
  await eventually('the refusal', async () => {
    // A flush that was under way frees RocksDB's log, which would leave the member enough room.
    await disk.shrink(3 * MiB);
    return logged(0, 'its disk is too small for the data');
  });
  expect(await readyz()).toContain('its disk is full');

  await client.deleteStream('bulk');
  const second = nth(cluster.nodes, 1);
  await second.kill();
  await eventually('the refusal', () => logged(0, 'only 1 of 3 voters are healthy without it'));
  expect(logged(2, 'discards its data')).toBe(false);
  await second.start();
  expect(await healed()).not.toBe(id);
});

it('a member that starts without a single free byte heals too', OPTIONS, async () => {
  const { client, disk, small, id, fill, leave, healed, readyz } = await withSmallMember();
  await fill('bulk', 40);
  await leave(15, 'full');
  await small.kill();
  disk.occupy();
  await small.start();
  expect(await readyz()).toContain('disk-full');
  await client.deleteStream('bulk');
  expect(await healed()).not.toBe(id);
});

it('a member keeps its data when other files fill its disk, and starts when they are gone', OPTIONS, async () => {
  const { disk, small, id, healed, logged, level } = await withSmallMember();
  await small.stop();
  disk.occupy();
  await small.start();
  await eventually('the refusal', () => logged(0, 'its disk is too small for the data'));
  expect(await level()).toBe('exhausted');
  disk.vacate();
  expect(await healed()).toBe(id);
});

it('a member that events overrun stays up, and heals', OPTIONS, async () => {
  const { client, small, fill, healed } = await withSmallMember([]);
  const pid = small.process?.pid;
  await fill('bulk', 170);
  await client.deleteStream('bulk');
  await healed();
  expect(small.process?.pid).toBe(pid);
});
