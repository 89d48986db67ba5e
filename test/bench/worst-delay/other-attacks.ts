/** Attacks through the compatible API, health checks, reflection and membership changes. */
import { randomUUID } from 'node:crypto';
import { Client, credentials, Metadata, status as Code } from '@grpc/grpc-js';
import { ClusterService } from '../../../src/wire/gen/graveyar/v1/cluster.ts';
import { HealthService } from '../../../src/wire/gen/grpc/health/v1/health.ts';
import { ServerReflectionService } from '../../../src/wire/gen/grpc/reflection/v1/reflection.ts';
import { callPath, encodeFields, pathOf, sampleCalls } from '../../support/kurrent/sample-calls.ts';
import type { Fields } from '../../support/kurrent/sample-calls.ts';
import { atOnce, times } from './attack.ts';
import type { Attack } from './attack.ts';

/** Rejects unless the call succeeds, or has been cancelled after `answersMax` messages. */
type Call = (path: string, requests: readonly Fields[], answersMax?: number) => Promise<number>;

function raw(call: string, what: string, attack: (call: Call) => Promise<string>): Attack {
  const run: Attack['run'] = async ({ address, signal }) => {
    const client = new Client(address, credentials.createInsecure());
    const late = new Promise<string>((resolve) => signal.addEventListener('abort', () => resolve('time is up')));
    const made: Call = async (path, requests, answersMax) => {
      const { code, details, answers } = await callPath(
        client,
        path,
        requests.map(encodeFields),
        new Metadata(),
        answersMax,
      );
      if (code !== Code.OK && code !== Code.CANCELLED) throw new Error(details);
      return answers.length;
    };
    try {
      return await Promise.race([attack(made), late]);
    } finally {
      client.close();
    }
  };
  return { call, what, run };
}

const TYPED = [
  { 1: 'type', 2: 'worst' },
  { 1: 'content-type', 2: 'application/json' },
];
const event = (): Fields => ({ 1: { 2: randomUUID() }, 2: TYPED, 4: '{}' });
const anyVersion = (stream: string): Fields => ({ 1: { 3: stream }, 4: {} });
const records = (stream: string): Fields[] =>
  times(10_000, () => ({
    2: times(5, (n) => ({ 1: `name-${n}`, 2: { 3: 'text' } })),
    3: { 1: 1, 2: 'worst' },
    5: stream,
  }));
const readAll = (filter: Fields): Fields => ({ 1: { 2: { 2: {} }, 5: 10_000_000, ...filter, 9: { 1: {} } } });

async function answers(count: Promise<number>): Promise<string> {
  return `${await count} answers`;
}

/** Makes the sample calls of one stream in order. Some fail, for example because a user exists. */
async function everyMethod(call: Call, stream: string): Promise<void> {
  for (const [method, requests] of Object.entries(sampleCalls(stream))) {
    await call(pathOf(method), requests, 1).catch(() => undefined);
  }
}

export const OTHER_ATTACKS: readonly Attack[] = [
  raw('compatible: Append', '10,000 events', (call) =>
    answers(
      call(pathOf('Streams/Append'), [{ 1: anyVersion('compatible') }, ...times(10_000, () => ({ 2: event() }))]),
    ),
  ),
  raw('compatible: BatchAppend', '20,000 appends at once', (call) => {
    const appends = times(20_000, (n) => ({ 1: { 2: randomUUID() }, 2: anyVersion(`batch-${n}`), 3: event(), 4: 1 }));
    return answers(call(pathOf('Streams/BatchAppend'), appends));
  }),
  raw('compatible: AppendSession', '10,000 events with 5 properties each', (call) =>
    answers(call(pathOf('StreamsService/AppendSession'), [{ 1: 'session', 2: records('session') }])),
  ),
  raw('compatible: AppendRecords', '10,000 events with 5 properties each', (call) =>
    answers(call(pathOf('StreamsService/AppendRecords'), [{ 1: records('records') }])),
  ),
  raw('compatible: Read', 'everything', (call) => answers(call(pathOf('Streams/Read'), [readAll({ 8: {} })]))),
  raw('compatible: Read', 'a regular expression that matches nothing', (call) =>
    answers(call(pathOf('Streams/Read'), [readAll({ 7: { 1: { 1: '^(.*a){20}$' }, 4: {}, 5: 1 } })])),
  ),
  raw('compatible: every method', 'for 100 streams at once', (call) =>
    atOnce(100, (n) => everyMethod(call, `sample-${n}`)),
  ),
  raw('health, reflection', '1,000 of each at once', (call) =>
    atOnce(1000, () =>
      Promise.all([
        call(HealthService.check.path, [{}]),
        call(HealthService.watch.path, [{}], 1),
        call(ServerReflectionService.serverReflectionInfo.path, [{ 4: 'graveyar.v1.EventStore' }]),
      ]),
    ),
  ),
  raw('the other methods of Cluster', '200 of each at once, most of them refused', (call) =>
    atOnce(200, () => Promise.allSettled(Object.values(ClusterService).map(({ path }) => call(path, [{}], 1)))),
  ),
];
