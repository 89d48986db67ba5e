// A power loss keeps any part of RocksDB's unsynced logs. The first start and every tool get by,
// and a start that must refuse changes nothing.
import { randomUUID } from 'node:crypto';
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { openDisk } from '../../../src/cluster/disk/open-disk.ts';
import { selfOf } from '../../../src/cluster/open-member-at.ts';
import { openReplicatedStore } from '../../../src/cluster/open-replicated-store.ts';
import { openReadOnly } from '../../../src/cluster/read-only/open-read-only.ts';
import { defined } from '../../../src/lib/assert.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import type { ReplicatedNode } from '../../../src/storage/ports/replicated-node.ts';
import { DataDirectory } from '../../../src/storage/files/directory/data-directory.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { reportDirectory } from '../../../src/tools/fork/report-directory.ts';
import { MemoryNetwork } from '../../support/cluster/memory-transport.ts';
import { fillBlocks, hashesOf, leaveTwoLogs, logsIn, LOSSES, SMALL_FILES } from '../../support/disk/two-logs.ts';
import { nth } from '../../support/nth.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { runGraveyar } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const root = await temporaryDirectory();
const image = `${root.path}/image`;
let acknowledged: string[];
afterAll(() => root.remove());

beforeAll(async () => {
  const older = async (client: GraveyarClient): Promise<void> => {
    await client.append('deleted-1', [{ type: 'noted' }]);
    await client.deleteStream('deleted-1');
    await fillBlocks(client);
  };
  acknowledged = await leaveTwoLogs({ dataDirectory: image }, older, async (client) => {
    await fillBlocks(client);
    return (await client.readAll().toArray()).map(({ id }) => id);
  });
  expect([logsIn(image).length, acknowledged.length]).toEqual([2, 60]);
});

function copyOf(from: string): string {
  const path = `${root.path}/${randomUUID()}`;
  cpSync(from, path, { recursive: true });
  return path;
}

async function idsIn(node: ReplicatedNode): Promise<string[]> {
  const appends = await Array.fromAsync(node.store.readAll(0, 'forwards')).finally(() => node.close());
  const ofUsers = appends.flat().filter(({ isSystem }) => !isSystem);
  return ofUsers.map((append) => append.event(0).id);
}

/** Returns the ids that a start serves, and adds its warnings to `warnings`. */
async function served(path: string, warnings: string[] = []): Promise<string[]> {
  const logger = { ...silentLogger, warn: (message: string) => void warnings.push(message) };
  return idsIn(await openReplicatedStore(path, { segmentBytes: 2 ** 20, logger }));
}

async function servedReadOnly(path: string): Promise<string[]> {
  const directory = await DataDirectory.open({ path });
  const own = { directory, self: selfOf(directory.identity, {}), clock: systemClock, logger: silentLogger };
  const limits = { tailBytesMax: 2 ** 24, idFilterBytes: undefined };
  const node = await openReadOnly({ ...(await openDisk(path, {})), ...own, ...limits, transport: null });
  return idsIn(defined(node, 'a read-only member'));
}

it('two whole logs are both replayed', async () => {
  const path = copyOf(image);
  const checked = await runInProcess(['check', path, '--json']);
  expect(JSON.parse(checked.stdout)).toMatchObject({ clean: true, logUnapplied: 0 });
  const warnings: string[] = [];
  expect(await served(path, warnings)).toEqual(acknowledged);
  expect(warnings).toEqual([]);
});

describe.each(Object.entries(LOSSES))('if the older of two logs %s', (name, lose) => {
  const broken = (): string => {
    const path = copyOf(image);
    lose(nth(logsIn(path), 0));
    return path;
  };

  it('the first start serves all that was acknowledged, and so does the second', async () => {
    const [path, warnings] = [broken(), [] as string[]];
    expect(await served(path, warnings)).toEqual(acknowledged);
    expect(await served(path, warnings)).toEqual(acknowledged);
    // RocksDB finds a wrong checksum by itself.
    expect(warnings).toHaveLength(name === 'has lost a sector inside a record' ? 0 : 1);
    expect(await runInProcess(['check', path])).toMatchObject({ code: 0 });
  });

  it('the tools see all events or ask for a start, and change nothing', async () => {
    const path = broken();
    const before = hashesOf(path);
    const checked = await runInProcess(['check', path]);
    expect(checked).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('to be applied at the next start') as string,
    });
    const copied = await runInProcess(['copy', '--from', path, '--to', `${path}.copy`]);
    expect(copied).toMatchObject({ code: 9, stderr: expect.stringContaining('start its server') as string });
    expect(await runInProcess(['cluster', 'fork', path, '--into', `${path}.fork`])).toMatchObject({ code: 0 });
    expect(await served(`${path}.fork`)).toEqual(acknowledged);
    expect(hashesOf(path)).toEqual(before);
    expect(await servedReadOnly(path)).toEqual(acknowledged);
    expect(logsIn(path).map((log) => log.slice(path.length + 1))).toEqual(
      Object.keys(before).filter((file) => file.endsWith('.log')),
    );
  });
});

describe('a start that finds acknowledged events missing', () => {
  async function expectRefusals(path: string, finding: string): Promise<void> {
    const before = hashesOf(path);
    const refusal = { code: 'STORAGE_CORRUPT', message: expect.stringContaining(finding) as string };
    for (let start = 0; start < 2; start += 1) await expect(served(path)).rejects.toMatchObject(refusal);
    const after = hashesOf(path);
    for (const name of Object.keys(before).filter((one) => one.startsWith('log/'))) {
      expect(after[name], name).toBe(before[name]);
    }
    expect(await runInProcess(['check', path])).toMatchObject({ code: 1 });
  }

  it('changes no file if the state has forgotten a flush after which the log was cut', async () => {
    const path = `${root.path}/forgotten`;
    const flags = [...SMALL_FILES, '--log-size', '1MiB'];
    await leaveTwoLogs({ dataDirectory: path, flags }, fillBlocks, async (client) => {
      await client.append('scan-1', [{ type: 'scanned', data: Buffer.alloc(3 * 2 ** 20, 1) }]);
      await fillBlocks(client);
      await expect.poll(() => readdirSync(`${path}/log`)).not.toContain('0000000001.segment');
      await fillBlocks(client);
    });
    const before = hashesOf(path);
    await expectRefusals(path, 'but the state has applied entries only up to');
    expect(hashesOf(path)).toEqual(before);

    const { code, stderr } = await runGraveyar([
      'serve',
      '--data-directory',
      path,
      '--port',
      '0',
      '--metrics-port',
      '0',
    ]);
    expect([code, stderr.match(/no other member is known/g)?.length]).toEqual([4, 1]);
  });

  it('keeps the rest of a damaged last flush whose entry was applied', async () => {
    const path = copyOf(image);
    const segment = `${path}/log/0000000001.segment`;
    const bytes = readFileSync(segment);
    bytes.fill(0, bytes.lastIndexOf('xxxx') - 100);
    writeFileSync(segment, bytes);
    await expectRefusals(path, 'its tail is lost');
  });
});

it('a member that has lost its power before it joined can be inspected', async () => {
  const path = `${root.path}/waiting`;
  const transport = new MemoryNetwork().transport('a:1');
  const node = await openReplicatedStore(path, { transport, beginning: { kind: 'wait' }, segmentBytes: 2 ** 20 });
  const copy = copyOf(path);
  await node.close();
  LOSSES['is empty'](nth(logsIn(copy), 0));
  expect(await reportDirectory(copy)).toEqual({ clusterId: null });
});
