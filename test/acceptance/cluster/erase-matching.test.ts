// After an erasure by selection on three members with an archive, no file and no log has the erased
// text, the tag or the value. The leader is killed in the middle of the selection.
import { randomBytes } from 'node:crypto';
import { glob, readFile } from 'node:fs/promises';
import { zstdDecompressSync } from 'node:zlib';
import { expect, it, onTestFinished } from 'vitest';
import { defined } from '../../../src/lib/assert.ts';
import { eventually } from '../../support/eventually.ts';
import { filesWith } from '../../support/files-with.ts';
import { startCluster } from '../../support/processes/cluster-processes.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { collected } from '../../support/projections/scripts.ts';
import { ADMIN } from '../../support/security/secured-service.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { basic } from '../../support/web/api-client.ts';

const ZSTD_MAGIC = Buffer.from('28b52ffd', 'hex');
const marker = (): string => randomBytes(12).toString('hex');

/** Unpacks every file of the archive, because compression would hide a text from a search. */
async function archivedText(directory: string): Promise<string> {
  let text = '';
  for await (const path of glob(`${directory}/**`)) {
    // Some paths are folders, and the leader replaces files meanwhile.
    const bytes = await readFile(path).catch(() => Buffer.alloc(0));
    const start = bytes.indexOf(ZSTD_MAGIC);
    if (start >= 0) text += zstdDecompressSync(bytes.subarray(start), { finishFlush: 1 }).toString('latin1');
  }
  return text;
}

it('leaves neither the content nor the selector in any file or log', async () => {
  const { path, remove } = await temporaryDirectory();
  const recording = '--authentication --audit everything --audit-retention 1d --log-level debug'.split(' ');
  const cluster = await startCluster(path, 3, {
    flags: [...recording, '--archive-to', `${path}/archive`],
    environment: { GRAVEYAR_ADMIN_PASSWORD: ADMIN.password },
    client: { credentials: ADMIN, deadlineMillis: 120_000, onWarning: () => undefined },
  });
  onTestFinished(() => cluster.stop().then(remove));
  const processes = new Set(cluster.nodes.map((node) => node.process));
  const client = cluster.client();
  const [tag, mail, text, removed, ofTenant, kept] = [marker(), marker(), marker(), marker(), marker(), marker()];
  const secrets = [tag, mail, text, removed, ofTenant];
  await client.indexes.create('mail', { data: 'mail' });
  await client.serverProjections.create('first', 'fromStream("first").when({ $any: () => ({ all: [1] }) })');
  const tagged = { type: 't', data: { text }, tags: [tag] };
  await client.append('first', [{ type: 't', data: { removed } }, tagged, { type: 't', data: { kept } }]);
  await Promise.all(Array.from({ length: 600 }, (_, n) => client.append(`order-${n}`, [tagged])));
  await client.append('letters', [{ type: 't', data: { mail, text } }]);
  for (const name of ['live', 'deleted', 'closed']) await client.append(`t1-${name}`, [{ type: 't', data: ofTenant }]);
  expect(await collected(client, 'first')).toEqual([1]);
  await client.setStreamMetadata('first', { truncateBefore: 1 });
  await client.deleteStream('t1-deleted');
  await client.deleteStream('t1-closed', { tombstone: true });
  const inArchive = async (): Promise<string[]> => {
    const all = await archivedText(`${path}/archive`);
    return [...secrets, kept].filter((one) => all.includes(one));
  };
  await eventually('the archive to have all texts', async () => (await inArchive()).length === 6, 120_000);

  const leader = await cluster.leader();
  const follower = defined(cluster.nodes.find((node) => node !== leader)?.process, 'a follower');
  const firstPage = await fetch(new URL('/api/v1/erasures', follower.metricsUrl), {
    method: 'POST',
    headers: { ...basic(ADMIN), 'content-type': 'application/json' },
    body: JSON.stringify({ tag, reason: 'request 1' }),
  });
  expect(await firstPage.json()).toHaveProperty('nextPageToken', expect.stringMatching(/./));
  await leader.kill();
  await leader.start();
  processes.add(leader.process);
  await client.eraseMatching({ tag }, { reason: 'request 1' });
  await client.eraseMatching({ streamPrefix: 't1-' }, { reason: 'request 2' });
  const command = `erase --data mail=${mail} --reason request --yes --address ${follower.address}`.split(' ');
  const environment = { GRAVEYAR_USERNAME: ADMIN.username, GRAVEYAR_PASSWORD: ADMIN.password };
  expect(await runInProcess(command, [], environment)).toMatchObject({ code: 0 });

  const repeated = await client.eraseMatching(
    { tag },
    { reason: 'request 1', wait: true, accept: ['projection:first'] },
  );
  expect(repeated).toMatchObject({ events: 0, erasure: { archive: { done: true }, projectionsToReset: ['first'] } });
  // Running members would replace files during the search. A kill gives them no time to clean up.
  await cluster.stop();
  expect(await filesWith(path, secrets)).toEqual([]);
  expect(await inArchive()).toEqual([kept]);
  for (const node of cluster.nodes) expect(await filesWith(node.dataDirectory, [kept])).not.toEqual([]);
  const logs = JSON.stringify(Array.from(processes, (one) => one?.log));
  expect(logs).toContain('EraseMatching');
  expect(secrets.filter((one) => logs.includes(one))).toEqual([]);
}, 600_000);
