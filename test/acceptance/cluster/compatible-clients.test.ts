// An SDK of another event store with a cluster of real processes: it finds the leader, also after
// the leader was killed.
import { afterEach, beforeEach, expect, it } from 'vitest';
import { defined } from '../../../src/lib/assert.ts';
import { eventually } from '../../support/eventually.ts';
import { streamSettings } from '../../support/kurrent/node-groups.ts';
import { eventsOf, loadSdk, sdkClient } from '../../support/kurrent/node-sdk.ts';
import { headers, read, streamsClient } from '../../support/kurrent/raw-streams.ts';
import { callMethod, encodeFields } from '../../support/kurrent/sample-calls.ts';
import { collect, connectSdk, placed } from '../../support/kurrent/subscribers.ts';
import { startCluster } from '../../support/processes/cluster-processes.ts';
import type { ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../support/temporary-directory.ts';

let cluster: ClusterProcesses;
let directory: TemporaryDirectory;

beforeEach(async () => {
  directory = await temporaryDirectory();
  cluster = await startCluster(directory.path);
}, 240_000);

afterEach(async () => {
  await cluster.stop();
  await directory.remove();
}, 60_000);

it('finds the leader, keeps appending when it is killed, and writes through a follower', async () => {
  const sdk = await loadSdk('@kurrent/kurrentdb-client');
  const event = (number: number): unknown => sdk.jsonEvent({ type: 'Counted', data: { number } });
  const addresses = cluster.nodes.map(({ address }) => address).join(',');
  const client = sdkClient(sdk, addresses, 'tls=false&nodePreference=leader');
  expect(await client.appendToStream('s', event(0))).toMatchObject({ nextExpectedRevision: 0n });
  const leader = await cluster.leader();
  await leader.kill();
  const again = event(1);
  const appended = (): Promise<boolean> =>
    client.appendToStream('s', again).then(
      ({ nextExpectedRevision }) => nextExpectedRevision === 1n,
      () => false,
    );
  await eventually('an append after the leader was killed', appended, 60_000);
  const next = await cluster.leader((members) => members.some(({ role }) => role === 'leader'));
  const follower = defined(
    cluster.nodes.find((node) => node !== next && node !== leader),
    'a follower',
  );
  const direct = sdkClient(sdk, follower.address);
  const last = event(2);
  expect(await direct.appendToStream('s', last)).toMatchObject({ nextExpectedRevision: 2n });
  // Reads have a connection of their own, and want the leader too.
  const events = (): Promise<readonly unknown[]> => eventsOf(direct.readStream('s')).catch(() => []);
  await eventually('a read through the follower', async () => (await events()).length === 3);
}, 240_000);

it('reads parked events at a follower, and restarts the persistent subscriptions through it', async () => {
  const sdk = await loadSdk('@kurrent/kurrentdb-client');
  const leader = await cluster.leader();
  const client = connectSdk(leader.address);
  const follower = streamsClient(
    defined(
      cluster.nodes.find((node) => node !== leader),
      'a follower',
    ).address,
  );
  await client.appendToStream('s', placed(1));
  await client.createPersistentSubscriptionToStream('s', 'g', streamSettings(sdk, { startFrom: 'start' }));
  const consumer = client.subscribeToPersistentSubscriptionToStream('s', 'g');
  const { got, failures } = collect(consumer);
  await eventually('the event', () => got.length === 1);
  await consumer.nack('park', 'too hard', ...got);
  const streamIdentifier = { streamName: Buffer.from('$persistentsubscription-s::g-parked') };
  const stream = { streamIdentifier, revisionOption: { $case: 'start', start: {} } } as const;
  const parked = () => read(follower, { streamOption: { $case: 'stream', stream } });
  await expect.poll(parked, { timeout: 30_000 }).toMatchObject([{ $case: 'event' }]);
  const restart = 'Operations/RestartPersistentSubscriptions';
  expect(await callMethod(follower, restart, [encodeFields({})], headers({}))).toMatchObject({ code: 0 });
  await eventually('the drop', () => failures.length === 1);
}, 240_000);
