// Bytes that stay for long keep no slab of Node's buffer pool alive, or their holder counts it.
import { expect, it } from 'vitest';
import { detached } from '../../../../src/tools/import-export/parquet/export-source.ts';
import { RecentAppends } from '../../../../src/jobs/projections/recent-appends.ts';
import { decodeGroup, encodeGroup, GROUP_HEADER_BYTES, groupOfPages } from '../../../../src/storage/record/group.ts';
import type { EncodedGroup } from '../../../../src/storage/record/group.ts';
import { RecentRows } from '../../../../src/storage/cql/log/recent-rows.ts';
import { proposed } from '../../../support/events.ts';
import { Decider } from '../../../support/store/decided.ts';

const keptBesides = (bytes: Uint8Array): number => bytes.buffer.byteLength - bytes.length;
const nextGroup = (decider: Decider): EncodedGroup =>
  encodeGroup([decider.decide({ streamId: 's', events: [proposed(0)], createdAt: 1 })]);

it('a group that is joined from its pages has its own memory', () => {
  const { bytes } = nextGroup(new Decider());
  const joined = groupOfPages([bytes.subarray(GROUP_HEADER_BYTES)]);
  expect([joined.bytes, keptBesides(joined.bytes)]).toEqual([bytes, 0]);
});

it('the recent rows of a CQL log keep nothing but their pages', () => {
  const recent = new RecentRows(10_000);
  const data = Buffer.from('a page, as the driver returns it');
  recent.add([{ position: 0, group: 'g', size: data.length, data }], 1);
  const kept = recent.at(0)?.data ?? expect.unreachable();
  expect([kept, keptBesides(kept)]).toEqual([data, 0]);
});

it('the events that wait for a Parquet file have their own memory', () => {
  const event = { ...proposed(0, { metadata: Buffer.from('{}') }), streamId: 's', revision: 0, position: 0 };
  const { data, metadata } = detached({ ...event, createdAt: 1 });
  expect([data, metadata].map(keptBesides)).toEqual([0, 0]);
});

it.each([
  [0, 10],
  [Buffer.poolSize, 3],
])('the recent appends of projections count the %i other bytes of each buffer', (others, held) => {
  const decider = new Decider();
  const recent = new RecentAppends(3.5 * Buffer.poolSize);
  for (let count = 0; count < 10; count++) {
    const { bytes } = nextGroup(decider);
    const buffer = Buffer.alloc(bytes.length + others);
    buffer.set(bytes);
    recent.add(decodeGroup(buffer.subarray(0, bytes.length)).appends);
  }
  expect(recent.since(0)).toHaveLength(held);
});
