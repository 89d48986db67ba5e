// Three members behind real servers, one of which is partitioned from the others. The SDK knows all
// three.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import { pipeline as pipe } from 'node:stream';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { LeaderContact } from '../../../src/server/leader-contact.ts';
import { Readiness } from '../../../src/server/readiness.ts';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { RecordedEvent, SubscriptionTarget } from '../../../src/client/index.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import type { Clock } from '../../../src/lib/clock.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import type { EventPipeline } from '../../../src/pipeline/event-pipeline.ts';
import { eventually } from '../../support/eventually.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import type { GrpcService } from '../../support/grpc/grpc-service.ts';
import { MemoryCluster } from '../../support/cluster/memory-cluster.ts';

/**
 * Time passes ten times as fast for the contact. It is doubtful after 0.4 s, which is longer than
 * an election takes here, and lost after 1 s.
 */
const fast: Clock = {
  ...systemClock,
  setTimer: (millis, callback) => systemClock.setTimer(millis / 10, callback),
};
const ELECTION_MILLIS = 2_000;

interface Served {
  readonly name: string;
  readonly service: GrpcService;
  readonly readiness: Readiness;
  /** The number of pipeline calls so far. */
  readonly calls: { reads: number; subscriptions: number };
}

let cluster: MemoryCluster;
let members: Served[];
let clients: GraveyarClient[];
let cutOff: Served;

beforeEach(async () => {
  cluster = await MemoryCluster.start(['a', 'b', 'c']);
  members = await Promise.all(['a', 'b', 'c'].map(serve));
  clients = [];
  const { name: leader } = await cluster.leader();
  for (let id = 1; id <= 3; id++) await cluster.append(id);
  await cluster.level(3);
  await eventually('all to be ready', () => members.every(({ readiness }) => readiness.notReady === null));
  cutOff = found(members.find(({ name }) => name !== leader));
});

afterEach(async () => {
  for (const client of clients) client.close();
  for (const { readiness, service } of members) {
    readiness.stop('stopping');
    await service.stop();
    await service.pipeline.stop();
  }
  await cluster.stop();
});

function found<T>(value: T | undefined): T {
  if (value === undefined) throw new Error('not found');
  return value;
}

async function serve(name: string): Promise<Served> {
  const { node } = cluster.member(name);
  const contact = new LeaderContact(fast, ELECTION_MILLIS);
  const readiness = new Readiness(contact, () => undefined);
  void readiness.follow(node);
  const pipeline = createPipeline(node.store, { contact });
  const calls = { reads: 0, subscriptions: 0 };
  const counted: EventPipeline = {
    ...pipeline,
    readStream: (read, signal) => {
      calls.reads++;
      return pipeline.readStream(read, signal);
    },
    subscribe: (target, signal) => {
      calls.subscriptions++;
      return pipeline.subscribe(target, signal);
    },
  };
  return { name, service: await startService({ pipeline: counted }), readiness, calls };
}

/** Creates a client that knows all members and starts with the one that will be partitioned. */
function sdk(): GraveyarClient {
  const others = members.filter((member) => member !== cutOff);
  const client = new GraveyarClient(
    [cutOff, ...others].map(({ service }) => service.address),
    { discover: false },
  );
  clients.push(client);
  return client;
}

describe('a partitioned member', () => {
  it.each<[string, SubscriptionTarget, number]>([
    ['all', {}, 0],
    ['a stream', { stream: 's' }, 0],
    ['new events', { after: 'end' }, 3],
  ])('loses its subscriptions to %s to other members, without gap or duplicate', async (_name, target, from) => {
    const abort = new AbortController();
    const seen: RecordedEvent[] = [];
    const kinds: string[] = [];
    const reading = (async () => {
      for await (const message of sdk().subscribe(target, { signal: abort.signal }).messages()) {
        kinds.push(message.kind);
        if (message.kind === 'events') seen.push(...message.events);
      }
    })().catch((error: unknown) => error);
    await eventually('it to be caught up', () => kinds.includes('caught-up'));
    expect(cutOff.calls.subscriptions).toBe(1);
    cluster.network.isolate(cutOff.name);
    for (let id = 4; id <= 20; id++) await cluster.append(id, 's', [cutOff.name]);
    const expected = Array.from({ length: 20 - from }, (_, at) => at + from);
    await eventually('what came meanwhile', () => seen.length >= expected.length);
    expect(cutOff.readiness.notReady).toMatch(/^no leader is known: this member reaches no majority/);
    await cluster.append(21, 's', [cutOff.name]);
    await eventually('what comes live', () => seen.length > expected.length);
    expect(seen.map(({ revision }) => revision)).toEqual([...expected, 20]);
    // The subscription did not return to the partitioned member.
    expect(cutOff.calls.subscriptions).toBe(1);
    cluster.network.heal();
    await eventually('it to be ready again', () => cutOff.readiness.notReady === null);
    abort.abort(new Error('seen all'));
    expect(await reading).toMatchObject({ message: 'seen all' });
  });

  it('causes no failed reads, and the client rarely tries it', async () => {
    const client = sdk();
    cluster.network.isolate(cutOff.name);
    await eventually('the others to have a leader', () => {
      return members.some(({ name }) => name !== cutOff.name && cluster.member(name).node.admin.leader().self);
    });
    const started = performance.now();
    let reads = 0;
    while (performance.now() - started < 3_000) {
      reads += 1;
      expect(await client.readStream('s').toArray()).toHaveLength(3);
    }
    expect(reads).toBeGreaterThan(5);
    expect(cutOff.calls.reads).toBeGreaterThan(0);
    // The client avoids it for two seconds after each failure.
    expect(cutOff.calls.reads).toBeLessThanOrEqual(2);
    const streams = [];
    for await (const { streamId } of client.listStreams()) streams.push(streamId);
    expect(streams).toEqual(['s']);
  });

  it('loses the clients that a balancer has led to it', async () => {
    const balancer = createServer((socket) => {
      const ready = [cutOff, ...members].find(({ readiness }) => readiness.notReady === null) ?? cutOff;
      pipe(socket, connect(Number(ready.service.address.split(':')[1]), '127.0.0.1'), socket, () => undefined);
    }).listen(0, '127.0.0.1');
    onTestFinished(() => void balancer.close());
    await once(balancer, 'listening');
    const client = new GraveyarClient(`127.0.0.1:${(balancer.address() as AddressInfo).port}`, { discover: false });
    clients.push(client);
    expect(await client.readStream('s').toArray()).toHaveLength(3);
    cluster.network.isolate(cutOff.name);
    await eventually('it to be lost', () => cutOff.readiness.notReady !== null);
    expect(await client.readStream('s').toArray()).toHaveLength(3);
  });

  it('tells a plain gRPC client to use another member', async () => {
    cluster.network.isolate(cutOff.name);
    await eventually('it to be lost', () => cutOff.readiness.notReady !== null);
    const raw = cutOff.service.raw();
    // A read of stream "s", a subscription to all, the first page of streams.
    const answers = await Promise.all([
      raw.streaming('ReadStream', Buffer.from([0x0a, 1, 0x73])),
      raw.streaming('Subscribe', Buffer.from([0x12, 0])),
      raw.failure('ListStreams', Buffer.alloc(0)),
    ]);
    for (const answer of answers) {
      expect(answer).toMatchObject({
        code: 14,
        details: expect.stringContaining('ask another member') as string,
        info: { code: 'NOT_SERVING', retryable: true },
      });
    }
  });
});
