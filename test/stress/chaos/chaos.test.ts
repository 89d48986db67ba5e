// A short form of `npm run chaos`: whatever happens to the processes, the history must pass the
// checker. No fault lasts and pauses have no limit, because other tests compete for the processor.
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { TEST_SEED } from '../../support/runs.ts';
import { ROOT } from '../../tooling/source-tree.ts';
import { judgeHistory } from './judge.ts';
import { parseHistory, parseLog } from '../../support/history/history.ts';

const seed = TEST_SEED;

interface Report {
  readonly violations: readonly string[];
  readonly acknowledged: number;
  readonly consumed: { readonly deliveries: number };
  readonly pauses: readonly { readonly client: string }[];
  readonly faults: readonly { readonly times: number }[];
}

async function runChaos(
  directory: string,
  ...flags: readonly string[]
): Promise<{ code: number | null; output: string }> {
  const script = join(ROOT, 'test/stress/chaos/run-chaos.ts');
  const args = [script, '--seed', String(seed), '--directory', directory, '--lasting', 'none', ...flags];
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => (output += text));
  const code = await new Promise<number | null>((resolve) => child.once('close', resolve));
  return { code, output };
}

describe(`chaos, TEST_SEED=${seed}`, () => {
  it.for([
    { nodes: '1', minutes: '0.2', more: [] },
    { nodes: '3', minutes: '0.6', more: ['--archive'] },
  ])('survives with $nodes nodes', { timeout: 900_000 }, async ({ nodes, minutes, more }) => {
    const directory = mkdtempSync(join(tmpdir(), 'graveyar-chaos-'));
    try {
      const { code, output } = await runChaos(directory, '--nodes', nodes, '--minutes', minutes, ...more);
      expect(code, output).toBe(0);
      const report = JSON.parse(readFileSync(join(directory, 'report.json'), 'utf8')) as Report;
      expect(report.violations).toEqual([]);
      expect(report.acknowledged).toBeGreaterThan(0);
      expect(report.consumed.deliveries).toBeGreaterThan(0);
      expect(report.faults.some(({ times }) => times > 0)).toBe(true);
      expect(report.pauses.map(({ client }) => client)).toContain('subscriber to all events');
      // The saved files are enough to run the checker again, and it would have detected a lost
      // append.
      const lines = parseHistory(readFileSync(join(directory, 'history.jsonl'), 'utf8'));
      const log = parseLog(readFileSync(join(directory, 'n1.log.jsonl'), 'utf8'));
      expect(judgeHistory(lines, new Map([['n1', log]]))).toEqual([]);
      const acknowledged = lines.findLast(({ op, result }) => op === 'append' && result === 'ok')?.ids?.at(-1);
      const shorter = log.slice(
        0,
        log.findIndex(({ id }) => id === acknowledged),
      );
      const found = judgeHistory(lines, new Map([['n1', shorter]])).map(({ kind }) => kind);
      expect(found).toContain('lost append');
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  });
});
