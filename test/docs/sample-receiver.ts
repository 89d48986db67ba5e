/**
 * Runs a receiver from the page on webhooks, on a free port, until the test ends.
 */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { onTestFinished } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { SECRET } from '../support/webhooks/verify.ts';
import { ROOT } from '../tooling/source-tree.ts';
import { codeBlocks } from './markdown.ts';

/** Starts the sample that imports `module`, with the packages of `cwd`. `lines` gets its output. */
export async function startSampleReceiver(module: string, cwd: string): Promise<{ url: string; lines: string[] }> {
  const page = readFileSync(`${ROOT}/docs/applications/consumer-groups/webhooks.md`, 'utf8');
  const sample = codeBlocks(page).find(({ text }) => text.includes(`from '${module}'`))?.text ?? '';
  const code = sample.replace("8080, '127.0.0.1'", "0, '127.0.0.1', function () { console.log(this.address().port) }");
  const env = { WEBHOOK_SECRET: SECRET };
  const child = spawn(process.execPath, ['--input-type=module', '--eval', code], { cwd, env });
  onTestFinished(() => void child.kill());
  const lines: string[] = [];
  createInterface(child.stdout).on('line', (line) => lines.push(line));
  await eventually('the port', () => lines.length > 0);
  return { url: `http://127.0.0.1:${lines.shift()}/events`, lines };
}
