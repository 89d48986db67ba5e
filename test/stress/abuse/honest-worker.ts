/** The thread of an honest client; see honest-client.ts. */
import { randomUUID } from 'node:crypto';
import { parentPort, workerData } from 'node:worker_threads';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { HonestResult } from './honest-client.ts';

const PAUSE_MILLIS = 20;

const client = new GraveyarClient((workerData as string).split(','), { deadlineMillis: 10_000 });
let appends = 0;
let refusals = 0;
let worstMillis = 0;
let lastRefusal: string | null = null;
let began = performance.now();

parentPort?.on('message', () => {
  worstMillis = Math.max(worstMillis, performance.now() - began);
  parentPort?.postMessage({ appends, refusals, worstMillis, lastRefusal } satisfies HonestResult);
  appends = refusals = worstMillis = 0;
  lastRefusal = null;
});

for (let first = true; ;) {
  const id = randomUUID();
  began = performance.now();
  for (let done = false; !done;) {
    try {
      const events = [{ id, type: 'ticked', data: {} }];
      // Appends share a call that stays open. A transaction needs a new one, like other clients.
      await (appends % 2 === 0
        ? client.append('honest', events)
        : client.transaction([{ streamId: 'honest', events }]));
      done = true;
    } catch (error) {
      refusals += 1;
      lastRefusal = String(error);
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MILLIS));
    }
  }
  appends += 1;
  worstMillis = Math.max(worstMillis, performance.now() - began);
  if (first) parentPort?.postMessage('ready');
  first = false;
  await new Promise((resolve) => setTimeout(resolve, PAUSE_MILLIS));
  began = performance.now();
}
