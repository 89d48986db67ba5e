// Events that a receiver cannot take must not hold up the events of other streams.
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { describe, expect, it, onTestFinished } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { webhookScene } from '../../support/webhooks/webhook-scene.ts';

const HOUR = 3_600_000;

async function scene() {
  const made = await webhookScene();
  return {
    ...made,
    /** Appends one event to each of so many streams. */
    spread: (type: string, length: number) =>
      made.client.transaction(Array.from({ length }, (_, n) => ({ streamId: `${type}-${n}`, events: [{ type }] }))),
    left: (count: number) => eventually(`a lag of ${count}`, async () => (await made.status()).lagEvents === count),
  };
}

describe.each(['ordered', 'round-robin'] as const)('with %s', (strategy) => {
  it.each([1, 5])('events that get 502 cause no pause, with batches of %i', async (batchMax) => {
    const { receiver, create, spread, left, parked } = await scene();
    receiver.answer = ({ events }) => (events.some(({ type }) => type === 'bad') ? 502 : 200);
    await spread('bad', 4);
    await spread('good', 30);
    await create({ batchMax, requestsMax: 2 }, { strategy, firstRetryMillis: HOUR, longestRetryMillis: HOUR });
    await left(4);
    expect(await parked()).toEqual([]);
  });

  it('the retries of events that hang take only a quarter of the requests', async () => {
    const { receiver, create, spread, left } = await scene();
    const seen = new Set<string>();
    let hanging = 0;
    receiver.answer = ({ body, events }) => {
      if (events[0]?.type === 'good') return 200;
      if (seen.has(body)) return void (hanging += 1);
      seen.add(body);
      return 504;
    };
    await spread('bad', 8);
    await create({ requestsMax: 8 }, { strategy, acknowledgeMillis: HOUR });
    await eventually('two retries', () => hanging >= 2);
    await spread('good', 30);
    await left(8);
    expect(hanging).toBe(2);
    receiver.server.close().closeAllConnections();
  });

  it('bad events do not hide the end of an outage, and are delivered once they are accepted', async () => {
    const { receiver, create, spread, left, parked } = await scene();
    receiver.answer = () => 502;
    await spread('bad', 4);
    await spread('good', 12);
    await create({}, { strategy, longestRetryMillis: 1 });
    await receiver.got(17);
    receiver.answer = ({ events }) => (events[0]?.type === 'bad' ? 502 : 200);
    await left(4);
    receiver.answer = () => 200;
    await left(0);
    expect(await parked()).toEqual([]);
  });
});

it.each([
  [502, 11],
  [503, 1],
  [429, 1],
])('status %i pauses the webhook after %i events', async (code, count) => {
  const { receiver, create, spread, stalled } = await scene();
  receiver.answer = () => code;
  await spread('any', 20);
  await create({ requestsMax: 1 }, { firstRetryMillis: HOUR, longestRetryMillis: HOUR });
  await stalled('after a pause');
  expect(receiver.requests).toHaveLength(count);
});

describe('an answer before the end of the body', () => {
  it('parks the event, although the receiver resets the connection', async () => {
    // Only a receiver in another thread can reset the connection between two writes.
    const code = `
      const { parentPort } = require('node:worker_threads');
      const answer = 'HTTP/1.1 413 Too large\\r\\ncontent-length: 3\\r\\n\\r\\nbig';
      const server = require('node:net').createServer((socket) => {
        socket.on('error', () => {}).once('data', () => {
          socket.write(answer, () => socket.destroy());
          parentPort.postMessage('answered');
        });
      });
      server.listen(0, '127.0.0.1', () => parentPort.postMessage(server.address().port));`;
    const worker = new Worker(code, { eval: true });
    onTestFinished(() => worker.terminate().then(() => undefined));
    const [port] = (await once(worker, 'message')) as [number];
    let answers = 0;
    worker.on('message', () => (answers += 1));
    const { client, create, settled, parked } = await scene();
    await client.append('s', [{ type: 'large', data: Buffer.alloc(4e6) }]);
    await create({ url: `http://127.0.0.1:${port}` }, { retriesMax: 19, longestRetryMillis: 1 });
    await settled();
    expect(await parked()).toEqual([['large', 'HTTP 413: big']]);
    // The first loss makes the sender wait for answers, and a busy machine may outlast that wait.
    expect(answers).toBeLessThanOrEqual(22);
  });

  it('does not cut the body off if it accepts the event', async () => {
    const { client, receiver, create, settled } = await scene();
    receiver.server.on('request', (_, response) => response.writeHead(202).flushHeaders());
    receiver.answer = (_, response) => response.end();
    await client.append('s', [{ type: 'large', data: { text: 'x'.repeat(1e6) } }]);
    await create();
    await settled();
    expect(receiver.types()).toEqual(['large']);
  });
});
