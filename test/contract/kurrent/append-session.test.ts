// Atomic appends to several streams with the published SDK for Node.
import { expect, it } from 'vitest';
import { sessionProtocol } from '../../support/kurrent/both-protocols.ts';
import { compatibleService } from '../../support/kurrent/compatible-service.ts';
import { eventsOf, loadSdk, sdkClient } from '../../support/kurrent/node-sdk.ts';
import { checkVersionTable } from '../../support/kurrent/version-table.ts';

interface StreamPart {
  readonly streamName: string;
  readonly expectedState: string | bigint;
  readonly events: readonly unknown[];
}

it('append to several streams, or to none', async () => {
  const sdk = await loadSdk('@kurrent/kurrentdb-client');
  const client = sdkClient(sdk, (await compatibleService()).address);
  const part = (streamName: string, expectedState: string | bigint, count = 1): StreamPart => ({
    streamName,
    expectedState,
    events: Array.from({ length: count }, (_, number) =>
      sdk.jsonEvent({ type: 'Placed', data: { number }, metadata: { by: 'Zoë' } }),
    ),
  });
  const failure = (work: Promise<unknown>): Promise<unknown> =>
    work.then(
      () => 'success',
      (error: unknown) => error,
    );
  const result = await client.multiStreamAppend([part('a', 'no_stream', 2), part('b', 'any')]);
  expect(result).toEqual({
    position: 3n,
    responses: [
      { streamName: 'a', revision: 1n },
      { streamName: 'b', revision: 0n },
    ],
  });
  const [event] = await eventsOf(client.readStream('b'));
  const metadata = { by: 'Zoë', '$schema.name': 'Placed', '$schema.format': 'Json' };
  expect(event).toMatchObject({ type: 'Placed', data: { number: 0 }, metadata });
  const conflict = await failure(client.multiStreamAppend([part('c', 'any'), part('a', 0n)]));
  expect(conflict).toMatchObject({ type: 'wrong-expected-version', streamName: 'a', actualState: 1n });
  expect(await failure(eventsOf(client.readStream('c')))).toMatchObject({ type: 'stream-not-found' });
  expect(await failure(client.multiStreamAppend([part('a', 'any'), part('a', 'any')]))).toBeInstanceOf(Error);
  await client.tombstoneStream('b');
  expect(await failure(client.multiStreamAppend([part('a', 'any'), part('b', 'any')]))).toMatchObject({
    type: 'stream-tombstoned',
  });
  expect(await eventsOf(client.readStream('a'))).toHaveLength(2);
});

// Not in one-store.slow.test.ts: the two SDKs for Node share globals, and this one breaks the
// other.
it('expected versions and repetitions follow the table', async () => {
  const sdk = await loadSdk('@kurrent/kurrentdb-client');
  const protocol = sessionProtocol(sdk, sdkClient(sdk, (await compatibleService()).address));
  expect(await checkVersionTable(protocol)).toEqual(['conflict', 'conflict']);
});
