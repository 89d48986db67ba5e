// A follower runs no persistent subscriptions. Each of their methods must send clients to the
// leader, with a status that none of them mistakes for a result.
import { status as Code } from '@grpc/grpc-js';
import { expect, it } from 'vitest';
import { ConsumerGroups } from '../../../src/jobs/consumer-groups/consumer-groups.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { compatibleService } from '../../support/kurrent/compatible-service.ts';
import { headers } from '../../support/kurrent/raw-streams.ts';
import { callMethod, encodeFields, sampleCalls } from '../../support/kurrent/sample-calls.ts';
import { MemoryStore } from '../../support/store/memory-store.ts';

const REDIRECTED = ['Create', 'Update', 'Delete', 'Read', 'GetInfo', 'ReplayParked'];

it.each([
  ...REDIRECTED.map((method) => ({ method, code: Code.NOT_FOUND, details: 'Leader info available' })),
  // The Python SDK turns every NOT_FOUND of this method into an empty list.
  { method: 'List', code: Code.UNAVAILABLE, details: 'Server Is Not Ready' },
])('$method names the leader', async ({ method, code, details }) => {
  const store = await MemoryStore.open();
  const pipeline = createPipeline(store);
  const leadership = {
    leader: () => ({ leaderId: 1, endpoint: '10.0.0.1:4000', self: false }),
    async *watch() {
      // The leader never changes.
    },
  };
  const service = await compatibleService({ pipeline, groups: new ConsumerGroups({ pipeline, store, leadership }) });
  const name = `PersistentSubscriptions/${method}`;
  const requests = (sampleCalls('s')[name] ?? []).map(encodeFields);
  const called = await callMethod(service.raw().client, name, requests, headers({}));
  expect(called).toMatchObject({ code, details });
  expect(called.metadata.getMap()).toMatchObject({
    exception: 'not-leader',
    'leader-endpoint-host': '10.0.0.1',
    'leader-endpoint-port': '4000',
  });
});
