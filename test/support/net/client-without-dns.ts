/**
 * A worker thread with a client, which so shares no lookups with the servers of a test. Only the
 * first lookup succeeds. It appends once for each message, and answers with the revision or error.
 */
import { parentPort, workerData } from 'node:worker_threads';
import { GraveyarClient } from '../../../src/client/index.ts';
import { resolveNamesWith } from './fake-resolver.ts';

const { address, outage } = workerData as { address: string; outage: 'fail' | 'hang' };
resolveNamesWith(() => {
  resolveNamesWith(() => (outage === 'fail' ? Promise.reject(new Error('no DNS')) : new Promise(() => undefined)));
  return Promise.resolve(['127.0.0.1']);
});
const client = new GraveyarClient(address, { deadlineMillis: 4_000 });
parentPort?.on('message', (id: string) => {
  void client
    .append('s', [{ id, type: 't' }])
    .then(({ lastRevision }) => lastRevision, String)
    .then((outcome) => parentPort?.postMessage(outcome));
});
