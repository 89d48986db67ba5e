// Listings of streams among many that are deleted.
import { expect, it } from 'vitest';
import { keyKinds } from '../../../../../src/storage/state/keys.ts';
import { Twins } from '../../../../support/store/state-twins.ts';

it('a short listing passes many deleted streams in few reads', async () => {
  const twins = await Twins.open();
  const names = Array.from({ length: 300 }, (_, i) => `deleted-${i}`);
  await twins.play({ kind: 'append', parts: [...names, 'last'].map((name) => [name, 1, 10] as const) });
  for (const name of names) await twins.play({ kind: 'change', name, document: '{"$tb":9223372036854775807}' });
  const keys = twins.reclaimedKeys;
  const scan = keys.scan.bind(keys);
  let scans = 0;
  keys.scan = (range, options) => {
    if (range.gte[0] === keyKinds.streamHead) scans += 1;
    return scan(range, options);
  };
  const found = await twins.reclaimed.reads.listStreams('', null, 1);
  expect(found.map(({ streamId }) => streamId)).toEqual(['last']);
  expect(scans).toBeLessThan(20);
});
