/**
 * A worker that serves like the real one, until a test tells it to fail on a broadcast channel.
 */
import { BroadcastChannel } from 'node:worker_threads';
import '../../../src/server/worker-main.ts';

const channel = new BroadcastChannel('failing-worker');
channel.onmessage = ({ data: how }: { readonly data: unknown }) => {
  channel.postMessage('failing');
  if (how === 'exit') process.exit(3);
  if (how === 'hang') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  throw new Error('a planted failure');
};
