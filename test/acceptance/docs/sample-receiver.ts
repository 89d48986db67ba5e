/**
 * Runs a receiver of webhooks from the manual, on a free port, until the test ends.
 */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { onTestFinished } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { SECRET } from '../../support/webhooks/verify.ts';
import { ROOT } from '../../tooling/source-tree.ts';
import { codeBlocks } from './markdown.ts';

/**
 * Starts a program of `docs/applications`, or the program on one of its pages, with the packages of
 * `cwd`. `lines` gets its output.
 */
export async function startSampleReceiver(file: string, cwd: string): Promise<{ url: string; lines: string[] }> {
  const text = readFileSync(`${ROOT}/docs/applications/${file}`, 'utf8');
  const sample = codeBlocks(text).find(({ language }) => language === 'js')?.text ?? text;
  const code = sample.replace("8080, '127.0.0.1'", "0, '127.0.0.1', function () { console.log(this.address().port) }");
  const env = { WEBHOOK_SECRET: SECRET };
  const child = spawn(process.execPath, ['--input-type=module', '--eval', code], { cwd, env });
  onTestFinished(() => void child.kill());
  const lines: string[] = [];
  createInterface(child.stdout).on('line', (line) => lines.push(line));
  await eventually('the port', () => lines.length > 0);
  return { url: `http://127.0.0.1:${lines.shift()}/events`, lines };
}
