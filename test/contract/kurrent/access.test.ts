// TLS, users and permissions, as SDKs of other event stores see them.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { ConsumerGroups } from '../../../src/jobs/consumer-groups/consumer-groups.ts';
import { kurrentMethods } from '../../../src/grpc/kurrent/methods.ts';
import type { ReadReq_Options, ReadResp } from '../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import { ANY, proposed } from '../../support/events.ts';
import { streamSettings } from '../../support/kurrent/node-groups.ts';
import type { SdkGroups } from '../../support/kurrent/node-groups.ts';
import { eventsOf, loadSdk, sdkClient } from '../../support/kurrent/node-sdk.ts';
import { login, read, streamsClient } from '../../support/kurrent/raw-streams.ts';
import { fixedTls } from '../../support/net/fixed-tls.ts';
import { ADMIN, startSecured } from '../../support/security/secured-service.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { clusterCertificates } from '../../support/processes/cluster-certificates.ts';

it('users may do what their roles grant, over TLS', async () => {
  const sdk = await loadSdk('@kurrent/kurrentdb-client');
  const { 'ca.crt': ca, 'tls.crt': cert, 'tls.key': key } = clusterCertificates.server;
  // No user in this test may use them.
  const unused: unknown = {};
  const groups = unused as ConsumerGroups;
  const service = await startSecured({
    groups,
    more: kurrentMethods,
    tls: fixedTls({ cert: Buffer.from(cert), key: Buffer.from(key), ca: null }),
  });
  const { accounts } = service.access;
  const { signal } = new AbortController();
  await accounts.setUser({ name: 'reader', password: 'reads-events', roles: ['reader'] }, null, signal);
  const directory = await temporaryDirectory();
  onTestFinished(() => directory.remove());
  const authority = join(directory.path, 'ca.crt');
  writeFileSync(authority, ca);
  const as = (user: string, password: string): SdkGroups => {
    const login = `${user}:${encodeURIComponent(password)}@`;
    return sdkClient(sdk, `${login}localhost:${service.port}`, `tlsCaFile=${authority}`) as SdkGroups;
  };
  const admin = as(ADMIN.username, ADMIN.password);
  const event = sdk.jsonEvent({ type: 'Placed', data: {} });
  await admin.appendToStream('s', event);
  await admin.setStreamMetadata('s', { owner: 'Zoë' });
  const reader = as('reader', 'reads-events');
  expect(await eventsOf(reader.readStream('s'))).toHaveLength(1);
  expect((await reader.getStreamMetadata('s')).metadata).toMatchObject({ owner: 'Zoë' });
  const denied = { type: 'access-denied' };
  const refusals = [
    reader.appendToStream('s', event),
    reader.setStreamMetadata('s', {}),
    reader.deleteStream('s'),
    eventsOf(reader.readStream('$users')),
    reader.listAllPersistentSubscriptions(),
    reader.createPersistentSubscriptionToStream('s', 'g', streamSettings(sdk)),
    as('reader', 'wrong-password').appendToStream('s', event),
    eventsOf(as('reader', 'wrong-password').readStream('s')),
  ].map((work) => work.catch((error: unknown) => error));
  for (const refusal of refusals) expect(await refusal).toMatchObject(denied);
  // Events of system streams are hidden from those who may not read them.
  const all = await eventsOf(reader.readAll());
  expect(all.map(({ streamId }) => streamId)).toEqual(['s']);
});

it('takes the events that an application once wrote to `$$s` for no metadata of `s`', async () => {
  const service = await startSecured({ more: kurrentMethods });
  const old = proposed(1, { type: '$metadata', data: Buffer.from('{"$maxCount":1}'), metadata: Buffer.from('mine') });
  const streams = [{ streamId: '$$s', events: [old], expectedVersion: ANY }];
  await service.pipeline.append({ streams, condition: null }, new AbortController().signal);
  await service.as().append('s', [{ type: 't' }]);
  const shown = async (streamOption: ReadReq_Options['streamOption']): Promise<string[]> => {
    const answers = await read(streamsClient(service.address), { streamOption }, login(ADMIN));
    return (answers as ReadResp['content'][]).map((one) =>
      String(one?.$case === 'event' ? one.event.event?.customMetadata : one?.$case),
    );
  };
  const start = { $case: 'start', start: {} } as const;
  const stream = { streamIdentifier: { streamName: Buffer.from('$$s') }, revisionOption: start };
  expect(await shown({ $case: 'stream', stream })).toEqual([]);
  expect(await shown({ $case: 'all', all: { allOption: start } })).toContain('mine');
});
