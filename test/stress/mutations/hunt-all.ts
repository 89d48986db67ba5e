/**
 * Runs the hunt for each fault in a separate process, two at a time.
 */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import type { PlantedFault } from './fault.ts';
import type { HuntResult } from './hunt.ts';

const run = promisify(execFile);
const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
/** The longest hunts run over a thousand seeds of whole members, at about a second each. */
const TIMEOUT_MILLIS = 60 * 60_000;
const PROCESSES = 2;

export interface HuntRow {
  readonly fault: PlantedFault;
  readonly result: HuntResult;
  readonly millis: number;
}

/** Hunts all faults. Calls `each` with every row as soon as it is available. */
export async function huntAll(faults: readonly PlantedFault[], each: (row: HuntRow) => void): Promise<HuntRow[]> {
  const rows: HuntRow[] = [];
  const waiting = [...faults];
  const work = async (): Promise<void> => {
    for (let fault = waiting.shift(); fault !== undefined; fault = waiting.shift()) {
      const started = performance.now();
      const result = await hunt(fault);
      const row = { fault, result, millis: performance.now() - started };
      rows.push(row);
      each(row);
    }
  };
  await Promise.all(Array.from({ length: PROCESSES }, work));
  return rows;
}

async function hunt(fault: PlantedFault): Promise<HuntResult> {
  const args = ['--import', './test/stress/mutations/plant.ts', 'test/stress/mutations/hunt.ts'];
  const env = { ...process.env, PLANTED_FAULT: fault.name };
  try {
    if ('file' in fault.caughtBy) return await huntWithTest(fault.caughtBy, env);
    const { stdout } = await run(process.execPath, args, { cwd: ROOT, env, timeout: TIMEOUT_MILLIS });
    return JSON.parse(stdout.trim().split('\n').at(-1) ?? '') as HuntResult;
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    return { caught: false, seeds: 0, events: 0, message: `the hunt failed: ${message}` };
  }
}

/** Only a failed test catches the fault. A file that cannot be loaded does not. */
async function huntWithTest(
  { file, test }: { file: string; test: string },
  env: NodeJS.ProcessEnv,
): Promise<HuntResult> {
  // TAP shows a test whose setup failed as skipped. The other reporter writes the cause to stderr.
  const reporters = ['--reporter=tap-flat', '--reporter=minimal'];
  const args = ['node_modules/vitest/vitest.mjs', 'run', '--config=test/vitest.config.ts', ...reporters];
  const options = { cwd: ROOT, env, timeout: TIMEOUT_MILLIS };
  const { stdout, stderr } = await run(process.execPath, [...args, `test/${file}`, '-t', test], options).catch(
    (error: unknown) => error as { stdout: string; stderr: string },
  );
  const [, message = ''] = /^not ok .*? > (.*?)( # time.*)?$/m.exec(stdout) ?? [];
  const [, cause = ''] = /^(\w*Error: .*)$/m.exec(stderr) ?? [];
  return { caught: message.includes(test), seeds: 0, events: 0, message: message || cause };
}

/** Formats a row as a Markdown table row. */
export function printRow({ fault, result, millis }: HuntRow): string {
  let by = `${result.seeds} seeds, ${result.events} events`;
  if ('scenario' in fault.caughtBy) by = `scenario ${fault.caughtBy.scenario}`;
  if ('file' in fault.caughtBy) by = fault.caughtBy.file;
  const message = result.message.replaceAll(/\s+/g, ' ').replaceAll('|', '/').slice(0, 160);
  return `| ${fault.name} | ${fault.mistake} | ${result.caught ? 'yes' : 'NO'} | ${by} | ${Math.round(millis / 1000)} | ${message} |`;
}
