// BatchAppend carries a deadline for each append. The SDKs for Node have no timer of their own for
// it, so an append would otherwise wait for as long as the server does.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { status as Code } from '@grpc/grpc-js';
import { expect, it } from 'vitest';
import type {
  BatchAppendReq,
  BatchAppendReq_Options,
  BatchAppendResp,
} from '../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { eventually } from '../../support/eventually.ts';
import { compatibleService } from '../../support/kurrent/compatible-service.ts';
import { loadSdk, sdkClient } from '../../support/kurrent/node-sdk.ts';
import { batchAppend, proposed, streamsClient } from '../../support/kurrent/raw-streams.ts';
import { holdingPipeline } from '../../support/pipeline/scripted-pipeline.ts';

type Deadline = BatchAppendReq_Options['deadlineOption'];

const at = (seconds: bigint): Deadline => ({ $case: 'deadline21100', deadline21100: { seconds, nanos: 0 } });
const within = (seconds: bigint, nanos = 0): Deadline => ({ $case: 'deadline', deadline: { seconds, nanos } });

function request(deadlineOption: Deadline): BatchAppendReq {
  const streamIdentifier = { streamName: Buffer.from('s') };
  return {
    correlationId: { value: { $case: 'string', string: randomUUID() } },
    options: { streamIdentifier, expectedStreamPosition: { $case: 'any', any: {} }, deadlineOption },
    proposedMessages: [proposed(randomUUID())],
    isFinal: true,
  };
}

const codeOf = ({ result }: BatchAppendResp): number => (result?.$case === 'error' ? result.error.code : Code.OK);

it('the SDK gives up on an append at its deadline', async () => {
  const sdk = await loadSdk('@kurrent/kurrentdb-client');
  const client = sdkClient(sdk, (await compatibleService({ pipeline: holdingPipeline().pipeline })).address);
  const append = client.appendToStream('s', sdk.jsonEvent({ type: 't', data: {} }), { deadline: 500 });
  await expect(append).rejects.toMatchObject({ type: 'deadline-exceeded' });
});

it('a late append is answered once, and the other appends on its call continue', async () => {
  const { pipeline, held } = holdingPipeline();
  const call = streamsClient((await compatibleService({ pipeline })).address).batchAppend();
  const codes: number[] = [];
  call.on('data', (answer: BatchAppendResp) => codes.push(codeOf(answer)));
  for (const deadline of [within(3600n), within(0n, 500_000_000)]) call.write(request(deadline));
  call.end();
  await eventually('the first answer', () => codes.length === 1);
  for (const [position, append] of held.entries()) append.succeed(position);
  await once(call, 'end');
  expect(codes).toEqual([Code.DEADLINE_EXCEEDED, Code.OK]);
});

it('nothing is appended after the deadline, and distant deadlines do not overflow', async () => {
  const client = streamsClient((await compatibleService()).address);
  const distant = [at(2n ** 63n - 1n), within(315_576_000_000n), undefined];
  const { answers } = await batchAppend(client, [at(1n), within(-1n), ...distant].map(request));
  expect(answers.map(codeOf)).toEqual([Code.DEADLINE_EXCEEDED, Code.DEADLINE_EXCEEDED, Code.OK, Code.OK, Code.OK]);
  expect(answers.at(-1)).toMatchObject({ result: { success: { currentRevisionOption: { currentRevision: 2n } } } });
});

it('the log points to the clocks when an append arrives after its absolute deadline', async () => {
  const warnings: string[] = [];
  const service = await compatibleService({ logger: { ...silentLogger, warn: (text) => void warnings.push(text) } });
  const client = streamsClient(service.address);
  await batchAppend(client, [within(-1n), at(2n ** 40n)].map(request));
  expect(warnings).toEqual([]);
  await batchAppend(client, [request(at(1n))]);
  expect(warnings).toEqual([expect.stringContaining('compare the clocks')]);
});
