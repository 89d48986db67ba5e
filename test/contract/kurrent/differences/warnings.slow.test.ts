// Calls whose result could silently differ from KurrentDB's are right, or are reported in the log.
import {
  END,
  jsonEvent,
  KurrentDBClient,
  persistentSubscriptionToStreamSettingsFromDefaults,
  START,
  streamNameFilter,
} from '@kurrent/kurrentdb-client';
import { expect, it, onTestFinished } from 'vitest';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import { compatibleService } from '../../../support/kurrent/compatible-service.ts';

const first = jsonEvent({ type: 't', data: { n: 1 } });
const other = { ...first, data: { n: 2 } };

/** The stream `s-1` has two events. */
async function scene() {
  const warnings: string[] = [];
  const service = await compatibleService({ logger: { ...silentLogger, warn: (text) => void warnings.push(text) } });
  const client = KurrentDBClient.connectionString(`kurrentdb://${service.address}?tls=false`);
  onTestFinished(() => client.dispose());
  await client.appendToStream('s-1', [first, jsonEvent({ type: 't', data: {} })]);
  return { client, warnings };
}

it('an append without events checks the version of a stream whose events are removed', async () => {
  const { client } = await scene();
  const holding = () =>
    Array.fromAsync(['no_stream', 'stream_exists', 0n, 1n] as const, (streamState) =>
      client.appendToStream('s-1', [], { streamState }).then(
        () => true,
        () => false,
      ),
    );
  await client.setStreamMetadata('s-1', { truncateBefore: 2 });
  expect(await holding()).toEqual([false, true, false, true]);
  await client.deleteStream('s-1');
  expect(await holding()).toEqual([true, false, false, true]);
});

it('ordinary calls cause no warning', async () => {
  const { client, warnings } = await scene();
  await client.appendToStream('s-1', first);
  await Array.fromAsync(client.readStream('$ce-s', { fromRevision: END }));
  await Array.fromAsync(client.readStream('$ce-s', { fromRevision: 3n }));
  await client.setStreamMetadata('s-1', { truncateBefore: 2 });
  expect(warnings).toEqual([]);
});

it.each<[string, (client: KurrentDBClient) => Promise<unknown>]>([
  ['an event was not stored', (client) => client.appendToStream('s-1', other)],
  [
    'an event was not stored',
    (client) => client.multiStreamAppend([{ streamName: 's-1', expectedState: 'any', events: [other] }]),
  ],
  ['an event was not stored', (client) => client.appendRecords([{ streamName: 's-1', record: other }])],
  ['a read got no events', (client) => Array.fromAsync(client.readAll({ fromPosition: { commit: 9n, prepare: 9n } }))],
  ['a client reads a stream', (client) => Array.fromAsync(client.readStream('$scavenges')).catch(String)],
  [
    'a filter selects links',
    (client) => Array.fromAsync(client.readAll({ filter: streamNameFilter({ prefixes: ['$et-t'] }) })),
  ],
  [
    'a persistent subscription gets no events',
    async (client) => {
      const view = '$persistentsubscription-s-1::g-parked';
      await client.createPersistentSubscriptionToStream(
        view,
        'g',
        persistentSubscriptionToStreamSettingsFromDefaults(),
      );
      const consumer = client.subscribeToPersistentSubscriptionToStream(view, 'g');
      await new Promise((resolve) => consumer.on('confirmation', () => resolve(null)).resume());
      await consumer.unsubscribe();
    },
  ],
  ['$tb is beyond the end', (client) => client.setStreamMetadata('s-1', { truncateBefore: 3 })],
  [
    '$tb was lowered',
    (client) => Array.fromAsync([2, 1], (truncateBefore) => client.setStreamMetadata('s-1', { truncateBefore })),
  ],
  [
    'metadata was not stored',
    (client) => client.tombstoneStream('s-1').then(() => client.setStreamMetadata('s-1', {})),
  ],
  [
    'a consumer has two events',
    async (client) => {
      await client.appendToStream('s-2', first);
      const settings = persistentSubscriptionToStreamSettingsFromDefaults({ startFrom: START, resolveLinkTos: true });
      await client.createPersistentSubscriptionToStream('$ce-s', 'g', settings);
      for await (const { event } of client.subscribeToPersistentSubscriptionToStream('$ce-s', 'g'))
        if (event?.streamId === 's-2') return;
    },
  ],
])('the log says: %s', async (text, call) => {
  const { client, warnings } = await scene();
  await call(client);
  expect(warnings).toEqual([expect.stringContaining(text)]);
});
