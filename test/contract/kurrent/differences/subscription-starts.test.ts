// Where a subscription may start, and what it is told when it has caught up.
import { status as Code } from '@grpc/grpc-js';
import type { ServiceError } from '@grpc/grpc-js';
import { expect, it, onTestFinished } from 'vitest';
import { kurrentMethods } from '../../../../src/grpc/kurrent/methods.ts';
import { ReadReq } from '../../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import type { ReadResp } from '../../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import { sdk } from '../../../support/grpc/elected-servers.ts';
import { compatibleService } from '../../../support/kurrent/compatible-service.ts';
import { streamsClient } from '../../../support/kurrent/raw-streams.ts';
import { encodeFields } from '../../../support/kurrent/sample-calls.ts';
import type { Fields } from '../../../support/kurrent/sample-calls.ts';

const after = (revision: number): Fields => ({ 1: { 1: { 3: 's' }, 2: revision } });
/** All events of the streams that begin with `s`, with a checkpoint every 1,000 positions. */
const filtered = (start: Fields): Fields => ({ 2: start, 7: { 1: { 2: 's' }, 3: 1000, 5: 1 } });

/** Returns the messages, to which later ones are added. */
function subscribe(address: string, options: Fields) {
  const call = streamsClient(address).read(ReadReq.decode(encodeFields({ 1: { ...options, 6: {} } })));
  onTestFinished(() => call.cancel());
  const seen: unknown[] = [];
  call.on('error', ({ code }: ServiceError) => seen.push(Code[code]));
  call.on('data', ({ content }: ReadResp) => {
    if (content?.$case === 'checkpoint') seen.push(`checkpoint ${content.checkpoint.commitPosition}`);
    else seen.push(content?.$case === 'event' ? Number(content.event.event?.streamRevision) : content?.$case);
  });
  return seen;
}

it('a subscription after revision 0 waits for its stream, but no later start does', async () => {
  const service = await compatibleService();
  const [waiting, refused] = [subscribe(service.address, after(0)), subscribe(service.address, after(1))];
  await expect.poll(() => [waiting, refused]).toEqual([['confirmation', 'caughtUp'], ['OUT_OF_RANGE']]);
  const own = sdk({}, service);
  await own.append('s', [{ type: 'rung' }]);
  await own.append('s', [{ type: 'rung' }, { type: 'rung' }]);
  await expect.poll(() => waiting).toEqual(['confirmation', 'caughtUp', 1, 2]);
});

it('a filtered subscription gets a checkpoint when it catches up, if it has passed anything', async () => {
  const service = await compatibleService();
  const own = sdk({}, service);
  for (const stream of ['s', 't', 't']) await own.append(stream, [{ type: 'rung' }]);
  const fromStart = subscribe(service.address, filtered({ 2: {} }));
  await expect.poll(() => fromStart).toEqual(['confirmation', 0, 'checkpoint 3', 'caughtUp']);
  const resumed = subscribe(service.address, filtered({ 1: { 1: 3, 2: 3 } }));
  await expect.poll(() => resumed).toEqual(['confirmation', 'caughtUp']);
});

it('a server can leave CaughtUp out', async () => {
  const service = await compatibleService({
    more: (parts, context) => kurrentMethods(parts, context, { omitsCaughtUp: true }),
  });
  const seen = subscribe(service.address, after(0));
  await expect.poll(() => seen).toContain('confirmation');
  await sdk({}, service).append('s', [{ type: 'rung' }, { type: 'rung' }]);
  await expect.poll(() => seen).toEqual(['confirmation', 1]);
});
