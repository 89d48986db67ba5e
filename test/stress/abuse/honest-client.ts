/**
 * The client whose latency is measured: it appends one small event after the other, on its own
 * connection and in its own thread, so that the attacker's work in this process does not slow it
 * down.
 */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { AbuseContext } from './abuse-case.ts';

/** What the client measured. */
export interface HonestResult {
  /** Appends that were acknowledged. */
  readonly appends: number;
  /** Failed attempts. Each append was repeated until it was acknowledged. */
  readonly refusals: number;
  /** The longest time from the first attempt of an append to its acknowledgement, or until now. */
  readonly worstMillis: number;
  /** The error of the last refusal. */
  readonly lastRefusal: string | null;
}

export interface HonestClient {
  /** The measurements since the last call. */
  measure(): Promise<HonestResult>;
  stop(): Promise<void>;
}

/**
 * Starts a client that appends, with a pause of 20 ms after each acknowledgement. Resolves after
 * the first one. `address` may be a comma-separated list.
 */
export async function startHonestClient(context: AbuseContext, address: string): Promise<HonestClient> {
  const worker = new Worker(new URL('honest-worker.ts', import.meta.url), { workerData: address });
  context.defer(() => worker.terminate());
  await once(worker, 'message');
  return {
    async measure() {
      worker.postMessage('measure');
      const [result] = (await once(worker, 'message')) as [HonestResult];
      return result;
    },
    async stop() {
      await worker.terminate();
    },
  };
}
