// This version of Node keeps the streams of a session where the server looks for them.
import { once } from 'node:events';
import { createServer } from 'node:http2';
import type { ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { streamBegun, STREAMS_MIN } from '../../../src/grpc/grpc-js/connection-streams.ts';
import { defined } from '../../../src/lib/assert.ts';
import { eventually } from '../../support/eventually.ts';
import { connectRaw } from '../../support/grpc/raw-stream.ts';

it('replaces the list of streams now and then, and Node still ends the open ones', async () => {
  let copies = 0;
  const open: ServerHttp2Stream[] = [];
  const server = createServer().on('stream', (stream: ServerHttp2Stream, headers) => {
    stream.on('error', () => undefined);
    copies += Number(streamBegun(defined(stream.session, 'a session')));
    if (headers[':method'] === 'PUT') open.push(stream);
    else stream.respond({}, { endStream: true });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const session = await connectRaw(`127.0.0.1:${(server.address() as AddressInfo).port}`);
  const begin = (): unknown => session.request({ ':method': 'PUT' }).on('error', () => undefined);
  begin();
  for (let i = 0; i < 2.5 * STREAMS_MIN; i++) await once(session.request().resume(), 'close');
  begin();
  await eventually('the second open stream', () => open.length === 2);
  expect(copies).toBe(2);
  session.destroy();
  await eventually('both streams to end', () => open.every(({ destroyed }) => destroyed));
});
