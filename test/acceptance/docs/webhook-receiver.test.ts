// Runs the receiver without a framework, to which the page on webhooks links.
import { expect, it } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { webhookScene } from '../../support/webhooks/webhook-scene.ts';
import { ROOT } from '../../tooling/source-tree.ts';
import { startSampleReceiver } from './sample-receiver.ts';

it.each([1, 10])('prints the stored data, with batches of %i', async (batchMax) => {
  const { url, lines } = await startSampleReceiver('examples/receiver.mjs', ROOT);
  const { client, create } = await webhookScene();
  const event = (text: string, contentType = 'application/json') => ({
    type: 't',
    data: Buffer.from(text),
    contentType,
  });
  await client.append('s', [event('0'), event('false'), event('hé', 'text/plain'), event('x', 'image/png')]);
  await create({ url, batchMax });
  await eventually('four events', () => lines.length >= 4);
  expect(lines.map((line) => line.split(' t ')[1])).toEqual(['0', 'false', 'hé', '<Buffer 78>']);
});
