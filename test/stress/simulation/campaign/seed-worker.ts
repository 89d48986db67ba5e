/**
 * A child process that runs the given seeds, reports when each begins and ends, and exits. Started
 * by blocks.ts.
 *
 * Invariant: only the seeds determine what happens here. Real clocks, timers and random numbers
 * throw errors.
 */
import { runSeedOf } from './campaign.ts';
import type { Nodes } from './campaign.ts';
import { forbidRealWorld } from '../virtual/isolation.ts';
import type { RunResult } from '../virtual/simulation.ts';

/** The work of one process. */
export interface Block {
  readonly nodes: Nodes;
  /** Run in this order. */
  readonly seeds: readonly number[];
  readonly eventsMax: number | null;
  /** Number of trace lines to return with each result. */
  readonly keepLines: number;
}

/** The result of a run, in a form that can be sent between processes. */
export interface SeedReport extends Omit<RunResult, 'violation'> {
  readonly violation: string | null;
  /** Memory of the heap and of buffers after the run. */
  readonly heapBytes: number;
}

export type WorkerMessage =
  | { readonly kind: 'begins'; readonly seed: number }
  | { readonly kind: 'ended'; readonly report: SeedReport };

function send(message: WorkerMessage): Promise<void> {
  return new Promise((resolve, reject) => {
    process.send?.(message, (error: Error | null) => {
      if (error === null) resolve();
      else reject(error);
    });
  });
}

async function work({ nodes, seeds, eventsMax, keepLines }: Block): Promise<void> {
  const asked = forbidRealWorld();
  for (const seed of seeds) {
    await send({ kind: 'begins', seed });
    const result = await runSeedOf(nodes, { seed, keepLines, ...(eventsMax === null ? {} : { eventsMax }) });
    const [outside] = asked();
    const violation = result.violation?.message ?? outside ?? null;
    const { heapUsed, external } = process.memoryUsage();
    await send({ kind: 'ended', report: { ...result, violation, heapBytes: heapUsed + external } });
  }
  process.disconnect?.();
}

// The parent process has ended, so nothing needs the results.
process.once('disconnect', () => {
  process.exit();
});

process.once('message', (block) => {
  void work(block as Block);
});
