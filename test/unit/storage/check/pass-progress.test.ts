// The progress of a check advances in each of its passes, and is complete only at its end.
import { expect, it } from 'vitest';
import { checkState } from '../../../../src/storage/check/check-state.ts';
import { openIndexedNode } from '../../../support/indexes/indexed-node.ts';
import { CountingKeyValue } from '../../../support/store/counting-key-value.ts';
import { StoreWriter } from '../../../support/store/store-writer.ts';

const EVENTS = 500;

it('stays at no value for more than a tenth of its reads', async () => {
  const keyValue = new CountingKeyValue();
  const { store, build } = await openIndexedNode(keyValue);
  const writer = new StoreWriter(store);
  const tags = Array.from({ length: 40 }, (_, n) => `t${n}`);
  for (let n = 0; n < EVENTS; n += 1) await writer.write({ streamId: `order-${n}`, events: [{ tags }] });
  await build();
  keyValue.entries = 0;
  const steps = [{ checked: 0, read: 0 }];
  const onProgress = (checked: number): void => {
    if (checked !== steps.at(-1)?.checked) steps.push({ checked, read: keyValue.entries });
  };
  expect(await checkState(keyValue, { onProgress })).toMatchObject({ problemCount: 0 });
  expect(steps.at(-1)).toEqual({ checked: EVENTS, read: keyValue.entries });
  expect(steps).toEqual(steps.toSorted((a, b) => a.checked - b.checked));
  const reads = steps.map(({ read }, i) => read - (steps[i - 1]?.read ?? 0));
  expect(Math.max(...reads)).toBeLessThan(keyValue.entries / 10);
});
