/**
 * A subscription to `$all` whose filter no index can answer, so that it examines every event.
 */
import { Metadata } from '@grpc/grpc-js';
import type {
  ReadReq_Options as Options,
  ReadResp,
  StreamsClient,
} from '../../../src/wire/gen/bigint/kurrent/v1/streams.ts';

/** Returns the checkpoints that come before the first event of a stream with this ending. */
export async function checkpointsUntil(
  client: StreamsClient,
  ending: string,
  headers = new Metadata(),
): Promise<bigint[]> {
  const options: Options = {
    streamOption: { $case: 'all', all: { allOption: { $case: 'start', start: {} } } },
    readDirection: 0,
    resolveLinks: false,
    countOption: { $case: 'subscription', subscription: {} },
    filterOption: {
      $case: 'filter',
      filter: {
        filter: { $case: 'streamIdentifier', streamIdentifier: { regex: `${ending}$`, prefix: [] } },
        window: { $case: 'max', max: 32 },
        checkpointIntervalMultiplier: 1,
      },
    },
    uuidOption: undefined,
    // eslint-disable-next-line @typescript-eslint/no-deprecated -- the type requires it
    controlOption: undefined,
  };
  const call = client.read({ options }, headers);
  const checkpoints: bigint[] = [];
  for await (const { content } of call as AsyncIterable<ReadResp>) {
    if (content?.$case === 'checkpoint') checkpoints.push(content.checkpoint.commitPosition);
    if (content?.$case === 'event') break;
  }
  call.on('error', () => undefined).cancel();
  return checkpoints;
}
