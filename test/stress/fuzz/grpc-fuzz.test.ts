// Invalid input: random bytes, mutated requests, bursts of calls, and clients that disappear. The
// server must stay up, answer every call with a proper status, log no internal error and release
// its memory. The test prints its seed; TEST_SEED replays it.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import http2 from 'node:http2';
import { connect } from 'node:net';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  AppendEventRequest,
  AppendSessionRequest,
  AppendTransactionRequest,
  ListStreamsRequest,
  LoadRequest,
  ReadAllRequest,
  ReadStreamRequest,
  SubscribeRequest,
} from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import { queryMessage } from '../../../src/wire/filter.ts';
import { eventId } from '../../support/events.ts';
import { eventually } from '../../support/eventually.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import type { GrpcService, RawClient, RawFailure } from '../../support/grpc/grpc-service.ts';
import { mutated } from './mutated.ts';
import { TEST_SEED } from '../../support/runs.ts';

const seed = TEST_SEED;

const event = {
  id: eventId(1),
  type: 'type',
  data: Buffer.from('{"a":1}'),
  contentType: 'application/json',
  metadata: Buffer.from('{}'),
  tags: ['one', 'two'],
};
const append = {
  streamId: 'fuzz',
  events: [event],
  expectedVersion: { kind: { $case: 'revision', revision: 7 } },
} as const;
const query = queryMessage({
  items: [
    { types: ['type'], tags: ['one'] },
    { types: [], tags: [], data: [{ key: ['a'], value: '1' }] },
  ],
});
const samples: Record<string, Uint8Array> = {
  AppendEvent: AppendEventRequest.encode({ ...append, events: [event] }).finish(),
  AppendTransaction: AppendTransactionRequest.encode({
    appends: [{ ...append, events: [event] }],
    condition: { query, afterPosition: 3 },
    imports: [],
    deletions: [],
  }).finish(),
  AppendSession: AppendSessionRequest.encode({
    correlationId: 1,
    append: { ...append, events: [event] },
    appends: [],
  }).finish(),
  AppendUnordered: AppendSessionRequest.encode({
    correlationId: 0,
    append: undefined,
    appends: [1, 2].map((correlationId) => ({ correlationId, append: { ...append, events: [event] } })),
  }).finish(),
  LoadUnordered: LoadRequest.encode({
    loads: [1, 2].map((correlationId) => ({
      correlationId,
      read: { $case: 'stream', stream: { ...ReadStreamRequest.decode(Buffer.alloc(0)), streamId: 'fuzz', limit: 3 } },
    })),
  }).finish(),
  ReadStream: ReadStreamRequest.encode({
    streamId: 'fuzz',
    direction: 2,
    fromRevision: 5,
    limit: 3,
    consistency: { kind: { $case: 'local', local: {} } },
    store: { clusterId: 'c', lineage: 'l' },
  }).finish(),
  ReadAll: ReadAllRequest.encode({
    direction: 1,
    from: { $case: 'fromTime', fromTime: { seconds: 1, nanos: 5 } },
    limit: 3,
    filter: { kind: { $case: 'query', query } },
    consistency: undefined,
    store: undefined,
    includeSystem: true,
  }).finish(),
  Subscribe: SubscribeRequest.encode({
    store: { clusterId: 'c', lineage: 'l' },
    target: {
      $case: 'all',
      all: {
        filter: { kind: { $case: 'typeRegex', typeRegex: '^t' } },
        includeSystem: false,
        start: { $case: 'afterPosition', afterPosition: 2 },
      },
    },
  }).finish(),
  ListStreams: ListStreamsRequest.encode({ prefix: 'f', pageSize: 3, pageToken: '', consistency: undefined }).finish(),
  'grpc.health.v1.Health/Check': Buffer.from('0a0161', 'hex'),
};
const unary = ['AppendEvent', 'AppendTransaction', 'ListStreams', 'grpc.health.v1.Health/Check'];

/** Statuses for mistakes of the caller. */
const expectedCodes = [0, 1, 3, 4, 5, 6, 8, 9, 11, 12];

describe(`a server with invalid input (seed ${seed})`, () => {
  let service: GrpcService;
  let raw: RawClient;
  beforeAll(async () => {
    console.log(`seed ${seed}`);
    service = await startService();
    raw = service.raw();
  });
  afterAll(() => service.stop());

  /** The status code of a call. Subscriptions are cancelled after their first message. */
  function code(method: string, request: Buffer): Promise<number> {
    if (unary.includes(method)) {
      return raw.unary(method, request).then((answer) => (Buffer.isBuffer(answer) ? 0 : answer.code));
    }
    return new Promise((resolve) => {
      const identity = (bytes: Buffer): Buffer => bytes;
      const path = `/graveyar.v1.EventStore/${method}`;
      const call = raw.client.makeBidiStreamRequest(path, identity, identity);
      call.on('error', (error) => resolve((error as unknown as RawFailure).code));
      call.on('end', () => resolve(0));
      // A subscription is established when its first message arrives. It would never end by itself.
      call.on('data', () => {
        if (method === 'Subscribe') call.cancel();
      });
      call.end(request);
    });
  }

  async function expectHealthy(): Promise<void> {
    expect(service.errors).toEqual([]);
    expect(service.fatal).toEqual([]);
    await eventually('all calls to end', () => service.server.liveCalls === 0);
    await service.client().append('healthy', [{ type: 't' }]);
  }

  it.each(Object.keys(samples))('%s answers random bytes with a proper status', async (method) => {
    const random = new SeededRandom(seed);
    const calls = Array.from({ length: 150 }, () => {
      const request = Buffer.from(Array.from({ length: random.below(60) }, () => random.below(256)));
      return code(method, request).then((found) => ({ found, request: request.toString('hex') }));
    });
    for (const { found, request } of await Promise.all(calls)) expect(expectedCodes, request).toContain(found);
    await expectHealthy();
  });

  it.each(Object.entries(samples))('%s answers mutated requests likewise', async (method, sample) => {
    const random = new SeededRandom(seed + 1);
    for (let round = 0; round < 4; round++) {
      const calls = Array.from({ length: 100 }, () => {
        const request = mutated(sample, random);
        return code(method, request).then((found) => ({ found, request: request.toString('hex') }));
      });
      for (const { found, request } of await Promise.all(calls)) expect(expectedCodes, request).toContain(found);
    }
    await expectHealthy();
  });

  it('survives invalid gRPC frames and connections without HTTP/2', async () => {
    const random = new SeededRandom(seed + 2);
    for (let n = 0; n < 40; n++) {
      const socket = connect(service.port, '127.0.0.1');
      socket.on('error', () => undefined);
      socket.resume();
      const preface = random.below(2) === 0 ? Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n') : Buffer.alloc(0);
      const noise = Buffer.from(Array.from({ length: 1 + random.below(300) }, () => random.below(256)));
      socket.end(Buffer.concat([preface, noise]));
      await once(socket, 'close');
    }
    await expectHealthy();
  });
});

describe('memory', () => {
  it('is released after 10,000 concurrent calls, and after clients that disappear during calls', async () => {
    const child = fork(fileURLToPath(new URL('storm-server.ts', import.meta.url)), {
      execArgv: ['--expose-gc'],
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    });
    const ask = async (question: string): Promise<{ heap: number; live: number; port: number; errors: number }> => {
      child.send(question);
      const [answer] = (await once(child, 'message')) as [{ heap: number; live: number; port: number; errors: number }];
      return answer;
    };
    const { port } = await ask('state');
    const { RawClient: Raw } = await import('../../support/grpc/grpc-service.ts');
    const storm = async (): Promise<void> => {
      // Node closes a client's connection on which 5,000 calls wait.
      const clients = Array.from(
        { length: 4 },
        () => new Raw(`127.0.0.1:${port}`, { 'grpc.use_local_subchannel_pool': 1 }),
      );
      const request = AppendEventRequest.encode({
        streamId: 'storm',
        events: [{ ...event, data: Buffer.alloc(1_000) }],
        expectedVersion: undefined,
      }).finish();
      const answers = await Promise.all(
        clients.flatMap((client) => Array.from({ length: 2_500 }, () => client.unary('AppendEvent', request))),
      );
      const codes = new Set(answers.map((answer) => (Buffer.isBuffer(answer) ? 0 : answer.code)));
      // Each call either succeeds or is refused as overload. None hangs or fails otherwise.
      for (const found of codes) expect([0, 8]).toContain(found);
      for (const client of clients) client.close();
    };
    const vanish = async (): Promise<void> => {
      for (let n = 0; n < 20; n++) await vanishInTheMiddle(port);
    };
    await storm();
    await vanish();
    const before = await ask('state');
    for (let round = 0; round < 2; round++) {
      await storm();
      await vanish();
    }
    let after = await ask('state');
    for (let tries = 0; tries < 200 && after.live > 0; tries++) after = await ask('state');
    child.disconnect();
    expect(after.live).toBe(0);
    expect(after.errors).toBe(0);
    // Two more rounds must leave less than 1 MiB: a leak of 100 bytes per call would be twice that.
    expect(after.heap - before.heap).toBeLessThan(1024 * 1024);
  }, 120_000);
});

/**
 * Makes calls of all kinds, some with incomplete requests, and disconnects abruptly like a
 * killed process.
 */
async function vanishInTheMiddle(port: number): Promise<void> {
  const socket = connect(port, '127.0.0.1');
  const session = http2.connect(`http://127.0.0.1:${port}`, { createConnection: () => socket });
  session.on('error', () => undefined);
  const call = (method: string, bytes: Uint8Array): http2.ClientHttp2Stream => {
    const stream = session.request({
      ':method': 'POST',
      ':path': `/graveyar.v1.EventStore/${method}`,
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    stream.on('error', () => undefined);
    stream.write(bytes);
    return stream;
  };
  const whole = (message: Uint8Array): Buffer => {
    const header = Buffer.alloc(5);
    header.writeUInt32BE(message.length, 1);
    return Buffer.concat([header, message]);
  };
  for (let n = 0; n < 10; n++) {
    call('AppendEvent', whole(samples['AppendEvent'] ?? Buffer.alloc(0)).subarray(0, 20));
    call('AppendSession', whole(samples['AppendSession'] ?? Buffer.alloc(0)));
    call('Subscribe', whole(Buffer.of(0x12, 0)));
  }
  // When the last call is answered, all calls have arrived.
  await once(call('Subscribe', whole(Buffer.of(0x12, 0))), 'response');
  socket.destroy();
  await once(session, 'close');
}
