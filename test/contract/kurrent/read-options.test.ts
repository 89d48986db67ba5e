// Each option of Read takes effect as given, or is refused.
import { randomUUID } from 'node:crypto';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ReadReq_Options as Options } from '../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import type { ReadResp } from '../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import { eventually } from '../../support/eventually.ts';
import { compatibleService } from '../../support/kurrent/compatible-service.ts';
import { read, streamsClient } from '../../support/kurrent/raw-streams.ts';

const END = 2n ** 64n - 1n;
const subscription = { countOption: { $case: 'subscription', subscription: {} } } as const;
const backwards = { readDirection: 1 } as Partial<Options>;
const events = (count: number) => Array.from({ length: count }, () => ({ id: randomUUID(), type: 't', data: {} }));

function all(commitPosition = 0n, preparePosition = commitPosition): Partial<Options> {
  const allOption = { $case: 'position', position: { commitPosition, preparePosition } } as const;
  return { streamOption: { $case: 'all', all: { allOption } } };
}

function stream(revision: bigint): Partial<Options> {
  const streamIdentifier = { streamName: Buffer.from('s') };
  return {
    streamOption: { $case: 'stream', stream: { streamIdentifier, revisionOption: { $case: 'revision', revision } } },
  };
}

function filtered(max: number, checkpointIntervalMultiplier: number, regex = ''): Partial<Options> {
  const filter = { $case: 'streamIdentifier', streamIdentifier: { regex, prefix: ['s'] as string[] } } as const;
  return {
    filterOption: { $case: 'filter', filter: { filter, window: { $case: 'max', max }, checkpointIntervalMultiplier } },
  };
}

function wordOf(content: ReadResp['content']): string {
  if (content?.$case === 'checkpoint') return `at ${content.checkpoint.commitPosition}`;
  return String(content?.$case === 'event' ? content.event.event?.commitPosition : content?.$case);
}

function follow(address: string, options: Partial<Options>): string[] {
  const seen: string[] = [];
  const call = streamsClient(address).read({
    options: { ...Options.decode(Buffer.alloc(0)), ...subscription, ...options },
  });
  call.on('data', ({ content }: ReadResp) => seen.push(wordOf(content))).on('error', () => undefined);
  onTestFinished(() => call.cancel());
  return seen;
}

it('refuses options that cannot take effect, and names them', async () => {
  const client = streamsClient((await compatibleService()).address);
  for (const [options, reason] of [
    [{ ...stream(0n), ...filtered(1, 1) }, 'options.filter: applies only to $all'],
    [{ ...stream(0n), ...filtered(1, 1), ...subscription }, 'options.filter: applies only to $all'],
    [{ ...all(), ...filtered(1, 1, 'x') }, 'both a regex and prefixes'],
    [{ ...all(), ...subscription, ...backwards }, 'a subscription cannot go backwards'],
    [{ ...all(), readDirection: Number('2') as Options['readDirection'] }, 'is not a known direction'],
    [all(5n, 4n), 'is not a position of this store'],
  ] as const) {
    expect(await read(client, options)).toMatchObject({ code: 3, details: expect.stringContaining(reason) as string });
  }
});

it('takes the largest number for the end, and a commit position alone', async () => {
  const service = await compatibleService();
  await service.client().append('s', events(2));
  const words = async (options: Partial<Options>): Promise<string[]> =>
    ((await read(streamsClient(service.address), options)) as ReadResp['content'][]).map(wordOf);
  expect(await words(all(2n, 0n))).toEqual(['2']);
  for (const from of [all(END), stream(END), stream(9n)]) {
    expect([await words(from), await words({ ...from, ...backwards })]).toEqual([[], ['2', '1']]);
  }
  const followers = [all(END), stream(END)].map((from) => follow(service.address, from));
  await eventually('the end', () => followers.every((seen) => seen.includes('caughtUp')));
  await service.client().append('s', events(1));
  await eventually('the event', () => followers.every((seen) => seen.includes('3')));
  for (const seen of followers) expect(seen).toEqual(['confirmation', 'caughtUp', '3']);
});

describe('a filtered subscription', () => {
  it('gets a checkpoint after each interval, whether or not events match', async () => {
    const service = await compatibleService();
    const client = service.client();
    const live = follow(service.address, { ...all(), ...filtered(2, 3) });
    await eventually('the end', () => live.includes('caughtUp'));
    await client.append('other', events(13));
    await eventually('two checkpoints', () => live.includes('at 12'));
    await client.append('s', events(1));
    await client.append('other', events(4));
    await eventually('the third', () => live.includes('at 18'));
    expect(live).toEqual(['confirmation', 'caughtUp', 'at 6', 'at 12', '14', 'at 18']);
    const late = follow(service.address, { ...all(1n), ...filtered(2, 3) });
    await eventually('the end', () => late.includes('caughtUp'));
    expect(late).toEqual(['confirmation', 'at 7', 'at 13', '14', 'at 18', 'caughtUp']);
  });
});
