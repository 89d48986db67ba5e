// We read the small files of 0.7.0, which have no checksums, and the last release reads ours.
import { readFileSync, writeFileSync } from 'node:fs';
import { afterAll, describe, expect, it } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import type * as Records from '../../../src/cluster/rollback-detection/peer-records.ts';
import type * as Repair from '../../../src/cluster/self-repair.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import type * as Copy from '../../../src/tools/copy/ports.ts';
import { runGraveyar } from '../../support/processes/server-process.ts';
import { checkOutRelease, LAST_RELEASE } from '../../support/releases/checkout.ts';
import type { ReleaseName } from '../../support/releases/checkout.ts';
import { whileServing } from '../../support/releases/run-release.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { ROOT } from '../../tooling/source-tree.ts';

const directory = await temporaryDirectory();
afterAll(() => directory.remove());

async function codeOf(release: ReleaseName | null): Promise<typeof Records & typeof Repair & typeof Copy> {
  const root = release === null ? ROOT : checkOutRelease(release).root;
  const copy = release === null ? 'tools/copy/ports' : 'transfer/copy/ports';
  const files = ['cluster/rollback-detection/peer-records', 'cluster/self-repair', copy];
  const modules: unknown[] = await Promise.all(files.map((file) => import(`${root}/src/${file}.ts`)));
  return Object.assign({}, ...modules) as ReturnType<typeof codeOf>;
}

describe.each([
  [null, LAST_RELEASE],
  ['f37e2640', null],
] as const)('written by %s and read by %s', (writer, reader) => {
  it('peers.json, rejoin.json and copy.json', async () => {
    const [writing, reading] = [await codeOf(writer), await codeOf(reader)];
    let text: string | null = null;
    const file = { read: () => Promise.resolve(text), write: (next: string) => Promise.resolve(void (text = next)) };
    const start = { generation: 3, startId: 'third' };
    await (await writing.PeerRecords.open(file, silentLogger)).remember(2, start);
    expect((await reading.PeerRecords.open(file, silentLogger)).of(2)).toMatchObject(start);
    const rejoining = { addresses: ['node-1:4002'], token: 'secret' };
    expect(reading.decodeRejoining(writing.encodeRejoining(rejoining))).toEqual(rejoining);
    const purpose = { replica: 'member 1', kept: null };
    expect(reading.verifiedIn(writing.encodeNote(purpose, 7), purpose)).toBe(7);
  });

  it('clock and reset-admin.json', async () => {
    const dataDirectory = `${directory.path}/${writer}`;
    await whileServing(writer, { dataDirectory, flags: ['--max-clock-step', '1s'] }, async ({ address }) => {
      using client = new GraveyarClient(address);
      await client.append('order-1', [{ type: 'placed' }]);
      await expect.poll(() => readFileSync(`${dataDirectory}/clock`, 'utf8')).toMatch(/^\d{16}/);
    });
    const credentials = { username: 'admin', password: 'correct horse' };
    writeFileSync(`${dataDirectory}.password`, credentials.password);
    const reset = ['users', 'reset-admin', dataDirectory, '--password-file', `${dataDirectory}.password`];
    expect(await runGraveyar(reset, writer === null ? {} : checkOutRelease(writer))).toMatchObject({ code: 0 });

    await whileServing(reader, { dataDirectory, flags: ['--authentication'] }, async ({ address, log }) => {
      const messages = (): string => log.map(({ message }) => message).join('\n');
      await expect.poll(messages).toContain('reset the password of an administrator');
      expect(messages()).not.toContain('cannot read the time');
      using client = new GraveyarClient(address, { credentials });
      expect(await client.readStream('order-1').toArray()).toHaveLength(1);
    });
  });
});
