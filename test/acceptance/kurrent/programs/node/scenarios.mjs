// The scenarios of ../../README.md.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import * as sdk from '@kurrent/kurrentdb-client';

const [url, name, follower] = process.argv.slice(2);
let client = sdk.KurrentDBClient.connectionString(url);
const [stream, other] = [`${name}-1`, `${name}_other`];
const event = () => sdk.jsonEvent({ type: 'Counted', data: {} });

async function ids(from) {
  const found = [];
  for await (const { event } of client.readStream(from, { resolveLinkTos: true })) found.push(event.id);
  return found;
}

async function until(condition) {
  while (!(await condition().catch((error) => console.error(error.message)))) await setTimeout(200);
}

const first = [event(), event()];
for (let n = 0; n < 2; n++) await client.appendToStream(stream, first, { streamState: 'no_stream' });
await assert.rejects(client.appendToStream(stream, event(), { streamState: 0n }), sdk.WrongExpectedVersionError);
for (const from of [stream, `$ce-${name}`]) assert.deepEqual(await ids(from), [first[0].id, first[1].id]);
await client.appendToStream(other, [event(), event()]);
await client.setStreamMetadata(other, { maxCount: 1 });
assert.equal((await ids(other)).length, 1);
await client.deleteStream(other);
await assert.rejects(ids(other), sdk.StreamNotFoundError);
await client.tombstoneStream(other);
await assert.rejects(ids(other), sdk.StreamDeletedError);
console.log('streams');

const live = client.subscribeToStream(stream, { fromRevision: 1n });
await client.appendToStream(stream, event());
assert.equal((await once(live, 'data'))[0].event.revision, 2n);
const filtered = client.subscribeToAll({ filter: sdk.streamNameFilter({ prefixes: [stream] }) });
assert.equal((await once(filtered, 'data'))[0].event.id, first[0].id);
await Promise.all([live.unsubscribe(), filtered.unsubscribe()]);
console.log('subscriptions');

const settings = sdk.persistentSubscriptionToStreamSettingsFromDefaults({ startFrom: 2n });
await client.createPersistentSubscriptionToStream(stream, 'g', settings);
await client.updatePersistentSubscriptionToStream(stream, 'g', { ...settings, maxRetryCount: 3 });
const consumer = client.subscribeToPersistentSubscriptionToStream(stream, 'g');
await consumer.nack('park', 'later', ...(await once(consumer, 'data')));
await until(
  async () => (await client.getPersistentSubscriptionToStreamInfo(stream, 'g')).stats.parkedMessageCount === 1n,
);
const [[again]] = await Promise.all([once(consumer, 'data'), client.replayParkedMessagesToStream(stream, 'g')]);
assert.equal(again.event.revision, 2n);
await consumer.ack(again);
await consumer.unsubscribe();
assert.equal((await client.listPersistentSubscriptionsToStream(stream))[0].settings.maxRetryCount, 3);
await client.restartPersistentSubscriptionSubsystem();
await client.deletePersistentSubscriptionToStream(stream, 'g');
console.log('groups');

const newest = client.readAll({ direction: 'backwards', fromPosition: 'end', maxCount: 1000 });
const own = [];
for await (const { event } of newest) if (event.streamId === stream) own.push(event);
assert.deepEqual([own[0].revision, own.length], [2n, 3]);
const fromOwn = sdk.persistentSubscriptionToAllSettingsFromDefaults({ startFrom: own[1].position });
await client.createPersistentSubscriptionToAll(name, fromOwn, {
  filter: sdk.streamNameFilter({ regex: `^${stream}$` }),
});
const ofAll = client.subscribeToPersistentSubscriptionToAll(name);
assert.equal((await once(ofAll, 'data'))[0].event.id, first[1].id);
await ofAll.unsubscribe();
console.log('all');

const [lister, writer] = [follower, follower].map((to) => sdk.KurrentDBClient.connectionString(to));
let listed;
await until(async () => (listed = await lister.listPersistentSubscriptionsToAll()));
assert(listed.some(({ groupName }) => groupName === name));
await until(() => writer.appendToStream(`${name}_redirected`, first, { streamState: 'no_stream' }));
console.log('redirection');

await client.createProjection(
  name,
  `fromStream('${stream}').when({ $init: () => ({ n: 0 }), $any(s) { s.n++ } }).outputState()`,
);
await until(async () => (await client.getProjectionState(name)).n === 3);
assert.equal((await ids(`$projections-${name}-result`)).length, 3);
await client.disableProjection(name);
assert.equal((await client.getProjectionStatus(name)).projectionStatus, sdk.STOPPED);
await client.deleteProjection(name);
console.log('projections');

await client.multiStreamAppend(
  [...'ab'].map((end) => ({ streamName: name + end, expectedState: 'no_stream', events: [event()] })),
);
assert.equal((await ids(`${name}b`)).length, 1);
console.log('session');
const records = [...'bab'].map((end) => ({ streamName: name + end, record: event() }));
await client.appendRecords(records, [{ type: 'streamState', streamName: stream, expectedState: 2n }]);
assert.equal((await ids(`${name}b`)).length, 3);
console.log('records');

console.log('waiting');
await once(process.stdin, 'data');
const last = event();
await until(() => client.appendToStream(stream, last, { streamState: 2n }));
// Its reads use the Rust SDK, which never leaves a dead member.
client = sdk.KurrentDBClient.connectionString(url);
await until(async () => (await ids(stream)).length === 4);
process.exit(0);
