// Workers validate canonical appends, so that the main thread does not have to.
import { expect, it, onTestFinished, vi } from 'vitest';
import { CanonicalEvent } from '../../../src/storage/record/canonical-event.ts';
import { isChecked } from '../../../src/grpc/native/append/canonical/checked-messages.ts';
import { planWorkers } from '../../../src/server/worker-plan.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';

it.each([
  [0, false],
  [1, true],
])('with %i workers, valid appends arrive checked: %s; invalid ones are rejected', async (workers, areChecked) => {
  const client = (await serviceOfTest({ workers: planWorkers({ workers, garbage: 2 ** 28 }) })).client();
  const session = client.session();
  // The pipeline asks each event for its size.
  const sized = vi.spyOn(CanonicalEvent.prototype, 'valueBytes', 'get');
  onTestFinished(() => sized.mockRestore());
  await client.append('s', [{ type: 'unary' }]);
  await client.append('s', [{ type: 'moved to the core without a copy', data: Buffer.alloc(200_000) }]);
  await Promise.all([session.append('s', [{ type: 'first' }]), session.append('s', [{ type: 'second' }])]);
  const events = [...new Set(sized.mock.contexts as CanonicalEvent[])];
  expect(events.map(({ source }) => isChecked(source))).toEqual(Array(4).fill(areChecked));
  const outcomes = await Promise.allSettled(
    ['s', '$users'].map((streamId) => session.append(streamId, [{ type: 't' }])),
  );
  expect(outcomes).toMatchObject([{ value: { firstRevision: 4 } }, { reason: { field: 'append.stream_id' } }]);
  await session.close();
});
