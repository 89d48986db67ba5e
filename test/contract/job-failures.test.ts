// The failures of the leader's jobs reach the metric of background tasks.
import { rmSync } from 'node:fs';
import { expect, it, vi } from 'vitest';
import { notServing } from '../../src/domain/errors.ts';
import { LastError } from '../../src/jobs/archive/last-error.ts';
import { taskFailures } from '../../src/runtime/telemetry/keep-trying.ts';
import { silentLogger } from '../../src/runtime/telemetry/logger.ts';
import { openGroups } from '../support/consumer-groups/groups-in-memory.ts';
import { ManualClock } from '../support/manual-clock.ts';
import { webhookScene } from '../support/webhooks/webhook-scene.ts';
import { runningClock } from '../support/running-clock.ts';

/** Returns a function that counts the failures of a task from now on. */
function counter(task: string): () => number {
  const total = (): number => taskFailures().get(task) ?? 0;
  const before = total();
  return () => total() - before;
}

function fail(): never {
  throw notServing('a test');
}

it('counts and logs a failed start, read and checkpoint of a consumer group', async () => {
  const tasks = ['start the consumer groups', 'read the events of a consumer group', 'write a checkpoint'].map(counter);
  const subject = await openGroups(runningClock());
  vi.spyOn(subject.pipeline, 'readStream').mockImplementationOnce(fail);
  await expect(subject.create('g')).rejects.toThrow('a test');
  await subject.create('g');
  await subject.appendOrder();
  vi.spyOn(subject.pipeline, 'subscribe').mockImplementationOnce(fail);
  subject.beforeAppend = vi.fn().mockImplementationOnce(fail);
  const consumer = await subject.groups.join('g', '');
  consumer.request(1);
  consumer.acknowledge((await consumer.next()).map(({ delivery }) => delivery));
  await subject.groups.stop();
  expect(tasks.map((failures) => failures())).toEqual([1, 1, 1]);
  // Each failure and each recovery has a line. These failures are too short for a warning.
  expect(subject.logged.map(({ level }) => level)).toEqual(Array(6).fill('info'));
});

it('counts a receiver that is down, and a webhook that cannot start', async () => {
  const [pushes, runs] = [counter('push to a receiver'), counter('run a webhook')];
  const { client, receiver, keyFile, create, append, stalled } = await webhookScene();
  receiver.answer = () => 503;
  await create();
  await append('s', 't');
  await stalled('HTTP 503');
  expect(pushes()).toBeGreaterThan(0);
  rmSync(keyFile);
  await client.groups.update('hook', { retriesMax: 1 });
  await stalled('"webhook"');
  expect(runs()).toBeGreaterThan(0);
});

it('counts each failure of the archiver', () => {
  const failures = counter('archive');
  const lastError = new LastError('archive', { clock: new ManualClock(), logger: silentLogger }, null);
  for (const message of ['first', 'second']) lastError.failed(new Error(message));
  expect([failures(), lastError.text]).toEqual([2, 'cannot archive: first']);
});
