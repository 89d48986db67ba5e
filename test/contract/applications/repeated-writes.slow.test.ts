// Every kind of write and every mix in a transaction is repeated by a new client after a failover.
// The repetition must get the first answer and store nothing, although the streams have grown.
import { inspect } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import { eventId, EventIdConflictError } from '../../../src/client/index.ts';
import type { GraveyarClient, NewEvent, TransactionOptions } from '../../../src/client/index.ts';
import { kurrentMethods } from '../../../src/grpc/kurrent/methods.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import type { Store } from '../../../src/storage/ports/store.ts';
import { openCqlStore } from '../../../src/storage/cql/server/open-cql-store.ts';
import type { StreamsClient } from '../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import { account, moved } from '../../support/client/accounts.ts';
import type { Moved } from '../../support/client/accounts.ts';
import { MemoryCluster } from '../../support/cluster/memory-cluster.ts';
import { memoryTables } from '../../support/cql/memory-tables.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import type { GrpcService } from '../../support/grpc/grpc-service.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { append, proposed, streamsClient } from '../../support/kurrent/raw-streams.ts';
import { runCli } from '../../support/run-cli.ts';
import type { ApiClient } from '../../support/web/api-client.ts';
import { webOfTest } from '../../support/web/web-of-test.ts';
import { ROOT } from '../../tooling/source-tree.ts';

interface Clients {
  readonly sdk: GraveyarClient;
  readonly http: ApiClient;
  readonly kurrent: StreamsClient;
  readonly cli: (...words: string[]) => Promise<string>;
}

/** `stream` has one event before the first write, and gets another one before the repetition. */
type Write = (clients: Clients, stream: string) => Promise<unknown>;

const ID = eventId('first');
const EVENTS: NewEvent[] = [ID, eventId('second')].map((id) => ({ ...moved(1), id }));
const AT_FIRST = { expectedVersion: 0 };
const ERASURE = { ...AT_FIRST, reason: 'test', erasureId: 'request 1' };
const ERASE_FLAGS = ['--reason', 'test', '--id', 'request 1', '--yes'];

const WRITES: Record<string, Write> = {
  append: ({ sdk }, stream) => sdk.append(stream, EVENTS, AT_FIRST),
  session: ({ sdk }, stream) => sdk.session().append(stream, EVENTS, AT_FIRST),
  command: async ({ sdk }, stream) => {
    const { position } = await sdk.typed<Moved>().commandHandler(account).handle(stream, [1], { commandId: 'c' });
    return position;
  },
  metadata: ({ sdk }, stream) => sdk.setStreamMetadata(stream, {}, { id: ID, expectedVersion: 'no-stream' }),
  deletion: ({ sdk }, stream) => sdk.deleteStream(stream, { ...AT_FIRST, deletionId: 'request 1' }),
  tombstone: ({ sdk }, stream) => sdk.deleteStream(`${stream}/t`, { tombstone: true }),
  'erasure of revisions': ({ sdk }, stream) => sdk.eraseEvents(stream, [0], ERASURE),
  'erasure of all events': ({ sdk }, stream) => sdk.eraseEvents(stream, 'all', ERASURE),
  'erasure of a stream': ({ sdk }, stream) => sdk.eraseStream(stream, ERASURE),
  'CLI deletion': ({ cli }, stream) => cli('stream', 'delete', stream, '--id', 'request 1', '--yes'),
  'CLI erasure': ({ cli }, stream) => cli('stream', 'erase', stream, ...ERASE_FLAGS),
  'CLI erasure with deletion': ({ cli }, stream) => cli('stream', 'erase', stream, '--delete', ...ERASE_FLAGS),
  'KurrentDB append': async ({ kurrent }, stream) => {
    const streamIdentifier = { streamName: Buffer.from(stream) };
    const answer = await append(kurrent, [
      { $case: 'options', options: { streamIdentifier, expectedStreamRevision: { $case: 'revision', revision: 0n } } },
      { $case: 'proposedMessage', proposedMessage: proposed(ID) },
    ]);
    return inspect(answer, { depth: null });
  },
  'HTTP transaction': ({ http }, stream) =>
    http.ok('POST /transactions', {
      appends: [{ streamId: `${stream}/0`, events: [{ id: ID, type: 't' }] }],
      deletions: [{ streamId: stream }, { streamId: `${stream}/t`, tombstone: true }],
    }),
};

function transaction(appends: number, kinds: readonly string[], hasCondition: boolean): Write {
  return ({ sdk }, stream) => {
    const events = EVENTS.map((event) => ({ ...event, tags: [stream] }));
    const parts = Array.from({ length: appends }, (_, at) => {
      return { streamId: `${stream}/${at}`, events, expectedVersion: 'no-stream' } as const;
    });
    const deletions = kinds.map((kind) =>
      kind === 'deletion' ? { streamId: stream, ...AT_FIRST } : { streamId: `${stream}/t`, tombstone: true },
    );
    const options: TransactionOptions = appends === 0 ? { deletions, deletionId: 'request 1' } : { deletions };
    const condition = { query: { items: [{ types: [], tags: [stream] }] } };
    return sdk.transaction(parts, hasCondition ? { ...options, condition } : options);
  };
}

for (const appends of [0, 1, 2]) {
  for (const kinds of [[], ['deletion'], ['tombstone'], ['tombstone', 'deletion']]) {
    if (appends + kinds.length === 0) continue;
    const name = [`transaction of ${appends} appends`, ...kinds].join(', ');
    WRITES[name] = transaction(appends, kinds, false);
    WRITES[`${name}, condition`] = transaction(appends, kinds, true);
  }
}

/** Each engine yields the store of its leader, ends that leader, and yields the next store. */
const ENGINES: Record<string, () => AsyncGenerator<Store>> = {
  async *Raft() {
    // The clients know only the leader, so a busy machine must not cause an election.
    const cluster = await MemoryCluster.start(['a', 'b', 'c'], { electionTicks: 50 });
    onTestFinished(() => cluster.stop());
    const first = await cluster.leader();
    yield first.node.store;
    await cluster.crash(first.name);
    yield (await cluster.leader()).node.store;
  },
  async *CQL() {
    const tables = memoryTables();
    for (const id of [1, 2]) {
      const { store } = await openCqlStore(tables, { node: { id, name: `node-${id}`, endpoint: '' }, followMillis: 1 });
      yield store;
      await store.close();
    }
  },
};

async function clientsOf(service: GrpcService): Promise<Clients> {
  const cli = async (...words: string[]): Promise<string> => {
    const { code, stdout } = await runCli(ROOT, [...words, '--address', service.address, '--timeout', '60s']);
    expect(code).toBe(0);
    return stdout;
  };
  return { sdk: service.client(), http: (await webOfTest(service)).api, kurrent: streamsClient(service.address), cli };
}

it.each(Object.entries(ENGINES))('recognizes every repeated write after a failover on %s', async (_name, leaders) => {
  const expected = new Map<string, string>();
  for await (const store of leaders()) {
    const service = await startService({ pipeline: createPipeline(store), more: kurrentMethods });
    const clients = await clientsOf(service);
    const { sdk } = clients;
    for (const [stream, write] of Object.entries(WRITES)) {
      const before = await sdk.append(stream, [moved(1)]);
      const answer = JSON.stringify(await write(clients, stream));
      const after = await sdk.append('end', [moved(1)]);
      const stored = after.lastPosition - before.lastPosition - 1;
      if (expected.has(stream)) expect({ answer, stored }, stream).toEqual({ answer: expected.get(stream), stored: 0 });
      else expect(stored, stream).toBeGreaterThan(0);
      expected.set(stream, answer.replaceAll('"duplicate":false', '"duplicate":true'));
      // The repetition must find its deletion among later changes of the metadata.
      await sdk.setStreamMetadata(stream, { maxCount: 100 });
    }
    await service.stop();
    await service.pipeline.stop();
  }
});

describe('a transaction with known events and a deletion', () => {
  const checkOut = (sdk: GraveyarClient, tombstone = false): Promise<unknown> =>
    sdk.transaction([{ streamId: 'order', events: EVENTS }], { deletions: [{ streamId: 'cart', tombstone }] });
  const STEPS = {
    fill: (sdk: GraveyarClient) => sdk.append('cart', [moved(1)]),
    delete: (sdk: GraveyarClient) => sdk.deleteStream('cart'),
    limit: (sdk: GraveyarClient) => sdk.setStreamMetadata('cart', { maxCount: 9 }),
    order: (sdk: GraveyarClient) => sdk.append('order', EVENTS),
    cancel: (sdk: GraveyarClient) => sdk.deleteStream('order'),
    checkOut,
  };

  async function after(steps: string): Promise<GraveyarClient> {
    const sdk = (await serviceOfTest()).client();
    for (const step of steps.split(' ')) await STEPS[step as keyof typeof STEPS](sdk);
    return sdk;
  }

  it.each([
    'order',
    'fill order',
    'fill order limit',
    'fill delete order',
    'fill delete fill order limit',
    'fill order fill delete fill',
  ])('is a conflict after: %s', async (steps) => {
    await expect(checkOut(await after(steps))).rejects.toThrow(EventIdConflictError);
  });

  it('is a conflict if only the repetition asks for a tombstone', async () => {
    await expect(checkOut(await after('fill checkOut'), true)).rejects.toThrow(EventIdConflictError);
  });

  it('is a duplicate although its tombstone has removed earlier metadata', async () => {
    const sdk = await after('fill limit limit limit');
    await checkOut(sdk, true);
    expect(await checkOut(sdk, true)).toMatchObject([{ duplicate: true }]);
  });

  it.each([
    ['fill checkOut', true],
    ['fill delete checkOut', true],
    ['fill limit delete fill checkOut fill delete fill limit', true],
    ['fill checkOut cancel fill', false],
  ])('succeeds after: %s', async (steps, duplicate) => {
    expect(await checkOut(await after(steps))).toMatchObject([{ duplicate }]);
  });

  it('takes effect once if its repetitions are concurrent', async () => {
    const sdk = await after('fill');
    const results = await Promise.all(Array.from({ length: 5 }, () => checkOut(sdk)));
    expect(results.flat()).toMatchObject(Array.from({ length: 5 }, () => ({ firstPosition: 1 })));
    expect((await sdk.streamMetadata('cart')).revision).toBe(0);
  });
});

it('carries out different removals that have the same id', async () => {
  const sdk = (await serviceOfTest()).client();
  await sdk.append('s', EVENTS);
  const options = { reason: 'test', erasureId: 'same' };
  const positions = [
    await sdk.eraseEvents('s', [0], options),
    await sdk.eraseEvents('s', [1], options),
    await sdk.eraseEvents('s', 'all', options),
    await sdk.deleteStream('s', { deletionId: 'same' }),
    await sdk.eraseStream('s', options),
    await sdk.deleteStream('s', { deletionId: 'same', tombstone: true }),
    await sdk.eraseStream('s', { ...options, tombstone: true }),
  ];
  expect(new Set(positions).size).toBe(positions.length);
  await expect(sdk.deleteStream('s', { deletionId: '' })).rejects.toMatchObject({ field: 'deletionId' });
});

it('carries out different erasures that have the same id over HTTP, each once', async () => {
  const { sdk, http } = await clientsOf(await serviceOfTest());
  const erase = (stream: string, which: object): Promise<unknown> =>
    http.ok(`POST /streams/${stream}/erase-events`, { ...which, id: ID, reason: 'test' });
  const eraseAll = async (): Promise<unknown[]> => [
    await erase('a', { ranges: [{ from: 1, to: 1 }] }),
    await erase('a', { ranges: [{ from: 0, to: 0 }] }),
    await erase('b', { all: true }),
  ];
  for (const stream of ['a', 'b']) await sdk.append(stream, EVENTS);
  const answers = await eraseAll();
  await sdk.append('b', [moved(1)]);
  expect(await eraseAll()).toEqual(answers);
  expect(await Array.fromAsync(sdk.readAll(), ({ erased }) => erased)).toEqual([true, true, true, true, false]);
});

it('repeats a truncation of the CLI that has left no event', async () => {
  const { sdk, cli } = await clientsOf(await serviceOfTest());
  await sdk.append('s', EVENTS);
  expect(await cli('stream', 'truncate', 's', '--before', '2', '--yes')).toContain('2 events removed');
  expect(await cli('stream', 'truncate', 's', '--before', '2', '--yes')).toContain('0 events removed');
});
