// Runs the sample receiver of the page on webhooks.
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { expect, it, onTestFinished } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { SECRET } from '../support/webhooks/verify.ts';
import { webhookScene } from '../support/webhooks/webhook-scene.ts';
import { ROOT } from '../tooling/source-tree.ts';
import { codeBlocks } from './markdown.ts';

it.each([1, 10])('prints the stored data, with batches of %i', async (batchMax) => {
  const page = readFileSync(`${ROOT}/docs/applications/consumer-groups/webhooks.md`, 'utf8');
  const sample = codeBlocks(page).find(({ language }) => language === 'js')?.text ?? '';
  const code = sample.replace("8080, '127.0.0.1'", "0, '127.0.0.1', function () { console.log(this.address().port) }");
  const env = { WEBHOOK_SECRET: SECRET };
  const child = spawn(process.execPath, ['--input-type=module', '--eval', code], { cwd: ROOT, env });
  onTestFinished(() => void child.kill());
  const lines: string[] = [];
  createInterface(child.stdout).on('line', (line) => lines.push(line));
  const { client, create } = await webhookScene();
  const event = (text: string, contentType = 'application/json') => ({
    type: 't',
    data: Buffer.from(text),
    contentType,
  });
  await client.append('s', [event('0'), event('false'), event('hé', 'text/plain'), event('x', 'image/png')]);
  await eventually('the port', () => lines.length > 0);
  await create({ url: `http://127.0.0.1:${lines.shift()}`, batchMax });
  await eventually('four events', () => lines.length >= 4);
  expect(lines.map((line) => line.split(' t ')[1])).toEqual(['0', 'false', 'hé', '<Buffer 78>']);
});
