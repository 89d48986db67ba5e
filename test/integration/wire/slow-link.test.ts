// A response that fills its link for longer than a ping may take.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import { pipeline } from 'node:stream';
import { expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { delay, systemClock } from '../../../src/lib/clock.ts';
import { startService } from '../../support/grpc/grpc-service.ts';

/** This is 1 Mbit/s. */
const BYTES_PER_MILLI = 125;

async function* thin(source: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  for await (const bytes of source) {
    await delay(systemClock, bytes.length / BYTES_PER_MILLI);
    yield bytes;
  }
}

it('the SDK reads an event that takes four seconds to arrive', async () => {
  const service = await startService();
  onTestFinished(() => service.stop());
  const link = createServer((socket) => {
    pipeline(socket, connect(Number(service.address.split(':')[1]), '127.0.0.1'), thin, socket, () => undefined);
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void link.close());
  await once(link, 'listening');
  using client = new GraveyarClient(`127.0.0.1:${(link.address() as AddressInfo).port}`, { discover: false });
  await client.append('scans', [{ type: 'scanned', data: new Uint8Array(4000 * BYTES_PER_MILLI) }]);
  const [event] = await client.readStream('scans').toArray();
  expect(event?.data).toHaveLength(4000 * BYTES_PER_MILLI);
});
