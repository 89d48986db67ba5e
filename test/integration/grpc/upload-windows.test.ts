// Connections that upload a lot get a wide HTTP/2 window, and cannot fill the memory through it.
import { once } from 'node:events';
import { createServer } from 'node:http2';
import type { ClientHttp2Session, ServerHttp2Stream } from 'node:http2';
import { connect } from 'node:net';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { BLOCK_BYTES } from '../../../src/grpc/grpc-js/unread-data.ts';
import {
  BACKLOG_BYTES,
  BULK_BYTES,
  PERIOD_MILLIS,
  UploadWindows,
  WIDE_CONNECTION_BYTES,
  WIDE_WINDOW,
} from '../../../src/grpc/grpc-js/upload-windows.ts';
import { AppendEventRequest } from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import { eventId } from '../../support/events.ts';
import { eventually } from '../../support/eventually.ts';
import { framed } from '../../support/grpc/framed.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import { connectRaw, RawStream } from '../../support/grpc/raw-stream.ts';
import { ManualClock } from '../../support/manual-clock.ts';

const NARROW_WINDOW = 65_535;
const windowOf = (session: ClientHttp2Session): number | undefined => session.remoteSettings.initialWindowSize;
/** The server has handled everything that was sent before, and so has the client. */
const roundTrip = (session: ClientHttp2Session): Promise<unknown> => new Promise((resolve) => session.ping(resolve));

/** A server that reads the streams of POST requests, and leaves those of PUT requests unread. */
async function start(slots: number) {
  const clock = new ManualClock();
  const windows = new UploadWindows(clock, slots * WIDE_CONNECTION_BYTES);
  const unread: ServerHttp2Stream[] = [];
  const server = createServer({ maxSessionMemory: 1_000 }).on('stream', (stream: ServerHttp2Stream, headers) => {
    windows.follow(stream);
    stream
      .on('error', () => undefined)
      .once('end', () => stream.destroyed || stream.closed || stream.respond({}, { endStream: true }));
    if (headers[':method'] === 'PUT') unread.push(stream);
    else stream.resume();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  const open = async (): Promise<ClientHttp2Session> => {
    const session = await connectRaw(`127.0.0.1:${port}`);
    onTestFinished(() => session.destroy());
    return session;
  };
  const buffered = (): number => unread.reduce((sum, stream) => sum + stream.readableLength, 0);
  return { clock, port, open, unread, buffered };
}

async function upload(session: ClientHttp2Session, bytes: number, method = 'POST'): Promise<void> {
  const stream = session.request({ ':method': method }).on('error', () => undefined);
  await new Promise((resolve) => stream.end(Buffer.alloc(bytes)).resume().once('close', resolve));
}

it('widens a connection after a large append, and leaves one with a small append alone', async () => {
  const service = await startService();
  const session = await connectRaw(service.address);
  onTestFinished(async () => {
    session.destroy();
    await service.stop();
  });
  const append = async (bytes: number): Promise<unknown> => {
    const [data, metadata] = [Buffer.alloc(bytes), Buffer.alloc(0)];
    const events = [{ id: eventId(bytes), type: 't', data, contentType: '', metadata, tags: [] }];
    const call = new RawStream(session, 'AppendEvent');
    call.stream.end(framed(AppendEventRequest.encode({ streamId: 's', events, expectedVersion: undefined }).finish()));
    return [(await call.status).code, windowOf(session)];
  };
  expect(await append(BULK_BYTES / 2)).toEqual([0, NARROW_WINDOW]);
  expect(await append(BULK_BYTES)).toEqual([0, WIDE_WINDOW]);
});

it('gives the slot of a connection that has become quiet, or has closed, to another', async () => {
  const { clock, open } = await start(1);
  const [first, second, third] = [await open(), await open(), await open()];
  for (const session of [first, second]) await upload(session, 2 * BULK_BYTES);
  clock.advance(PERIOD_MILLIS);
  await roundTrip(first);
  expect([first, second].map(windowOf)).toEqual([WIDE_WINDOW, NARROW_WINDOW]);
  clock.advance(PERIOD_MILLIS);
  await eventually('the narrow window', () => windowOf(first) === NARROW_WINDOW);
  await roundTrip(first);
  clock.advance(PERIOD_MILLIS);
  await upload(second, 2 * BULK_BYTES);
  expect(windowOf(second)).toBe(WIDE_WINDOW);
  second.destroy();
  await eventually('the slot to be free', async () => {
    clock.advance(PERIOD_MILLIS);
    await upload(third, 2 * BULK_BYTES);
    return windowOf(third) === WIDE_WINDOW;
  });
});

it('narrows a connection with three unread streams, which all finish once they are read', async () => {
  const { clock, open, unread, buffered } = await start(1);
  const [session, other] = [await open(), await open()];
  await upload(session, 2 * BULK_BYTES);
  const uploads = [1, 2].map(() => upload(session, 2 * WIDE_WINDOW, 'PUT'));
  await eventually('two whole windows to arrive', () => buffered() >= 2 * (WIDE_WINDOW - BLOCK_BYTES));
  await roundTrip(session);
  expect(windowOf(session)).toBe(WIDE_WINDOW);
  uploads.push(...Array.from({ length: 30 }, () => upload(session, 2 * WIDE_WINDOW, 'PUT')));
  await eventually('the narrow window', () => windowOf(session) === NARROW_WINDOW);
  // The backlogs keep the slot.
  await roundTrip(session);
  clock.advance(PERIOD_MILLIS);
  await upload(other, 2 * BULK_BYTES);
  expect(windowOf(other)).toBe(NARROW_WINDOW);
  expect(buffered()).toBeLessThan(WIDE_CONNECTION_BYTES + uploads.length * 2 * NARROW_WINDOW);
  for (const stream of unread) stream.resume();
  await Promise.all(uploads);
  expect([session.closed, unread.filter(({ readableEnded }) => readableEnded).length]).toEqual([false, uploads.length]);
});

it('closes a connection whose client ignores the narrow window', async () => {
  const { port, unread, buffered } = await start(1);
  const socket = connect(port, '127.0.0.1').on('error', () => undefined);
  onTestFinished(() => void socket.destroy());
  const send = (type: number, flags: number, stream: number, payload: Uint8Array = Buffer.alloc(0)): void => {
    const header = Buffer.of(0, payload.length >> 8, payload.length, type, flags, 0, 0, 0, stream);
    socket.write(Buffer.concat([header, payload]));
  };
  const [DATA, HEADERS, SETTINGS, PING, ACK, END_HEADERS] = [0, 1, 4, 6, 1, 4];
  const begin = (stream: number, method: string): void => {
    const literal = (name: number, value: string): number[] => [name, value.length, ...Buffer.from(value)];
    send(HEADERS, END_HEADERS, stream, Buffer.from([...literal(2, method), 0x86, 0x84, ...literal(1, 'host')]));
  };
  /** Sends half a narrow window, and waits until the server has read it. */
  const sendData = async (stream: number): Promise<void> => {
    for (let frame = 0; frame < 2; frame++) send(DATA, 0, stream, Buffer.alloc(16_384));
    send(PING, 0, 0, Buffer.alloc(8, 'p'));
    await new Promise<void>((resolve) => {
      const look = (chunk: Buffer | boolean): void => {
        if (Buffer.isBuffer(chunk) && !chunk.includes('pppppppp')) return;
        socket.off('data', look).off('close', look);
        resolve();
      };
      socket.on('data', look).on('close', look);
    });
  };
  socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
  send(SETTINGS, 0, 0);
  begin(1, 'POST');
  for (let sent = 0; sent < 2 * BULK_BYTES; sent += 32_768) await sendData(1);
  // Its first settings and the wide window. It acknowledges no more.
  for (let count = 0; count < 2; count++) send(SETTINGS, ACK, 0);
  let most = 0;
  for (let stream = 3; stream < 20 && !socket.destroyed; stream += 2) {
    begin(stream, 'PUT');
    for (let sent = 0; sent < WIDE_WINDOW && socket.readable; sent += 32_768) await sendData(stream);
    most = Math.max(most, buffered());
  }
  expect(socket.readable).toBe(false);
  expect(most).toBeGreaterThan(2 * WIDE_WINDOW);
  expect(most).toBeLessThan(WIDE_CONNECTION_BYTES + unread.length * BACKLOG_BYTES);
});
