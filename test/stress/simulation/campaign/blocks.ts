/**
 * Runs seeds in child processes, a block of seeds in each. So nothing accumulates over a long
 * campaign, and a process that ends or hangs loses only the current seed.
 */
import { fork } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';

import type { Block, SeedReport, WorkerMessage } from './seed-worker.ts';

/** A seed that runs for longer than this hangs. */
const SEED_MILLIS = 10 * 60_000;
const WORKER = fileURLToPath(new URL('seed-worker.ts', import.meta.url));

export interface BlockListener {
  begins(seed: number, processId: number): void;
  /** Returns whether to continue. */
  ended(report: SeedReport): boolean;
}

/**
 * Runs a block. Resolves with null when it is done or was stopped by the listener. When its process
 * ended early, resolves with the current seed and the reason.
 */
export function runBlock(
  block: Block,
  listener: BlockListener,
): Promise<{ readonly seed: number; readonly reason: string } | null> {
  return new Promise((resolve) => {
    const child: ChildProcess = fork(WORKER, [], { serialization: 'advanced' });
    let seed = block.seeds[0] ?? -1;
    let left = block.seeds.length;
    let lost: string | null = null;
    let stopped = false;
    const end = (): void => {
      child.kill('SIGKILL');
    };
    const late = (): void => {
      lost = `it was still running after ${SEED_MILLIS / 1000} s`;
      end();
    };
    let deadline = setTimeout(late, SEED_MILLIS);
    child.on('message', (sent) => {
      if (stopped) return;
      const message = sent as WorkerMessage;
      clearTimeout(deadline);
      deadline = setTimeout(late, SEED_MILLIS);
      if (message.kind === 'begins') {
        seed = message.seed;
        listener.begins(seed, child.pid ?? 0);
        return;
      }
      left--;
      stopped = !listener.ended(message.report);
      if (stopped) end();
    });
    child.on('error', (error) => {
      lost ??= error.message;
    });
    child.on('close', (code, signal) => {
      clearTimeout(deadline);
      lost ??= `its process ended with ${signal ?? `code ${code ?? 'none'}`}`;
      resolve(stopped || left === 0 ? null : { seed, reason: lost });
    });
    child.send(block);
  });
}
