// Workers validate canonical appends, so that the core does not have to.
import { expect, it, vi } from 'vitest';
import { isCanonicalAppend } from '../../../src/grpc/canonical/check-append.ts';
import { planWorkers } from '../../../src/server/worker-plan.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';

// Only this thread, the core, has the spy.
vi.mock('../../../src/grpc/canonical/check-append.ts', { spy: true });

it.each([
  [0, 4],
  [1, 0],
])('with %i workers, the core checks %i of four valid appends, and rejects invalid ones', async (workers, checks) => {
  const service = await serviceOfTest({ workers: planWorkers({ workers, garbage: 2 ** 28 }) });
  const client = service.client();
  const session = client.session();
  vi.mocked(isCanonicalAppend).mockClear();
  await client.append('s', [{ type: 'unary' }]);
  await client.append('s', [{ type: 'moved to the core without a copy', data: Buffer.alloc(200_000) }]);
  await Promise.all([session.append('s', [{ type: 'first' }]), session.append('s', [{ type: 'second' }])]);
  expect(isCanonicalAppend).toHaveBeenCalledTimes(checks);
  const outcomes = await Promise.allSettled(['s', '$s'].map((streamId) => session.append(streamId, [{ type: 't' }])));
  expect(outcomes).toMatchObject([{ value: { firstRevision: 4 } }, { reason: { field: 'append.stream_id' } }]);
  await session.close();
});
