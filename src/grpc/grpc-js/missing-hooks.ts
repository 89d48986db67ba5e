/**
 * Tries the private parts of Node and grpc-js whose absence would go unnoticed: the server would
 * work, but without a guard. The other private parts in this folder throw when they are missing.
 */
import { once } from 'node:events';
import { connect, performServerHandshake } from 'node:http2';
import type { ServerHttp2Stream } from 'node:http2';
import { Duplex, duplexPair, PassThrough } from 'node:stream';
import { Server } from '@grpc/grpc-js';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { streamHandlerOf } from './new-calls.ts';
import { stopReadingAhead } from './read-ahead.ts';
import { knowsStreamsOf } from './connection-streams.ts';

const PROBE_MILLIS = 30_000;

/** Logs an error for each missing hook. Never rejects: the server works without them. */
export async function reportMissingHooks(logger: Logger): Promise<void> {
  const hooks = await missingHooks().catch((error: unknown) => [`unknown, the probe failed: ${String(error)}`]);
  for (const hook of hooks) {
    logger.error(
      'this version of Node or grpc-js lacks an internal interface that the server uses to limit its load; use Node 26',
      { hook, node: process.version },
    );
  }
}

/** Says for each missing hook what the server lacks without it. Opens no socket. */
async function missingHooks(): Promise<string[]> {
  const { pushes, hasStreams } = await tryHttp2(AbortSignal.timeout(PROBE_MILLIS));
  const hooks = {
    'the stream handler of grpc-js: bursts of new calls are not limited': streamHandlerOf(Server.prototype) !== null,
    'push of HTTP/2 streams: the memory of unread requests is not limited': pushes,
    'the streams of HTTP/2 sessions: finished calls keep their memory longer': hasStreams,
    'the read-ahead of streams: relayed responses are not limited': stopReadingAhead(new PassThrough()),
  };
  return Object.entries(hooks).flatMap(([hook, isThere]) => (isThere ? [] : [hook]));
}

/** Sends one request through an HTTP/2 connection in memory. */
async function tryHttp2(signal: AbortSignal): Promise<{ readonly pushes: boolean; readonly hasStreams: boolean }> {
  const [near, far] = duplexPair();
  const server = performServerHandshake(far).on('error', () => undefined);
  const client = connect('http://localhost', { createConnection: () => near }).on('error', () => undefined);
  try {
    const request = client.request({ ':method': 'POST' }).on('error', () => undefined);
    const [stream] = (await once(server, 'stream', { signal })) as [ServerHttp2Stream];
    let pushes = false;
    stream.on('error', () => undefined);
    stream.push = (chunk: Buffer | null) => {
      pushes ||= chunk !== null;
      return Duplex.prototype.push.call(stream, chunk);
    };
    request.end('probe');
    await once(stream.resume(), 'end', { signal });
    return { pushes, hasStreams: knowsStreamsOf(server) };
  } finally {
    client.destroy();
    server.destroy();
  }
}
