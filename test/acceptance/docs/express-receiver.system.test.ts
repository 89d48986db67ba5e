// Runs the Express receiver from the page on webhooks. Only this test needs Express, so it installs
// the packages into the cache once.
import { execFile } from 'node:child_process';
import { renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { limits } from '../../../src/domain/limits.ts';
import { eventually } from '../../support/eventually.ts';
import { webhookScene } from '../../support/webhooks/webhook-scene.ts';
import { cacheDirectory, createOnce } from '../../tooling/kubernetes/go-programs.ts';
import { startSampleReceiver } from './sample-receiver.ts';

const PACKAGES = ['express@5.3.0', 'standardwebhooks@1.4.2'];
const DOWNLOAD_MILLIS = 5 * 60_000;

const application = join(cacheDirectory(), PACKAGES.join('-'));
await createOnce(application, async () => {
  const partial = `${application}.partial`;
  rmSync(partial, { recursive: true, force: true });
  const install = ['install', '--ignore-scripts', '--no-audit', '--prefix', partial, ...PACKAGES];
  await promisify(execFile)('npm', install, { timeout: DOWNLOAD_MILLIS });
  renameSync(partial, application);
});

it.each([1, 10])('takes only signed events, up to the largest, with batches of %i', async (batchMax) => {
  const { url, lines } = await startSampleReceiver('consumer-groups/webhooks.md', application);
  expect((await fetch(url, { method: 'POST', body: '{}' })).status).toBe(401);
  const { client, create } = await webhookScene();
  await client.append('s', [
    // Parsing this text and printing it again would change it, and so break the signature.
    { type: 'small', data: Buffer.from('{ "é": 1.10 }'), contentType: 'application/json' },
    { type: 'largest', data: Buffer.alloc(limits.eventBytes) },
  ]);
  await create({ url, batchMax });
  await eventually('two events', () => lines.length >= 2);
  expect(lines).toEqual([expect.stringContaining("small { 'é': 1.1 }"), expect.stringContaining('largest')]);
});
