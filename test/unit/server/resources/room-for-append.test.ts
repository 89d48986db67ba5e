// A large append is refused exactly when its copies would exceed the container's limit.
import { expect, it, vi } from 'vitest';
import { appendMemory } from '../../../../src/domain/append-size.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { residentBytes } from '../../../../src/lib/resident-bytes.ts';
import { MiB } from '../../../../src/lib/sizes.ts';
import { DEFAULT_APPEND_OPTIONS } from '../../../../src/pipeline/append/append-options.ts';
import { anonymousMemory, limitWatch } from '../../../../src/server/resources/available.ts';
import {
  appendMemoryMax,
  CHECKED_BYTES_MIN,
  refuseTooLarge,
  refuseWithoutRoom,
} from '../../../../src/server/resources/room-for-append.ts';
import { ANY, append, proposed, transaction } from '../../../support/events.ts';
import { AppendBench } from '../../../support/pipeline/stepped-pipeline.ts';
import { settle } from '../../../support/store/controlled-store.ts';

function refusal(bytes: number, used: number, limit = 256 * MiB, childBytes = 0) {
  return refuseWithoutRoom(
    bytes,
    childBytes,
    () => used,
    () => limit,
  );
}

it('refuses only what does not fit', () => {
  expect(refusal(15 * MiB, 180 * MiB)).toBeNull();
  expect(refusal(15 * MiB, 180 * MiB + 1)?.message).toContain('needs 60 MiB of memory, but only 59 MiB are free');
  expect(refusal(15 * MiB, 900 * MiB, Infinity)).toBeNull();
  expect(refusal(15 * MiB, 84 * MiB, 256 * MiB, 96 * MiB)).toBeNull();
  expect(refusal(15 * MiB, 84 * MiB + 1, 256 * MiB, 96 * MiB)).not.toBeNull();
});

it.each([
  ['keeps the limit of a hidden parent', 900, 512],
  ['follows its own limit upwards', 512, 2048],
])('%s', (_, own, later) => {
  const files: Record<string, string> = {
    '/sys/fs/cgroup/memory/memory.stat': 'hierarchical_memory_limit 512',
    '/sys/fs/cgroup/memory/memory.limit_in_bytes': String(own),
  };
  const limit = limitWatch((path) => files[path] ?? '', 0);
  expect(limit()).toBe(512);
  files['/sys/fs/cgroup/memory/memory.limit_in_bytes'] = '2048';
  expect(limit()).toBe(later);
});

it('measures its memory under gVisor, and without a free descriptor', () => {
  expect(['VmRSS:\t9 kB\nRssAnon:\t2 kB', 'VmRSS:\t9 kB'].map((text) => anonymousMemory(() => text))).toEqual([
    2048, 9216,
  ]);
  const before = residentBytes();
  using _ = vi.spyOn(process.memoryUsage, 'rss').mockImplementation(() => {
    throw new Error('EMFILE');
  });
  expect(residentBytes()).toBe(before);
});

it('lets small appends pass even in a full process', () => {
  expect(refusal(CHECKED_BYTES_MIN - 1, 256 * MiB)).toBeNull();
  expect(refusal(CHECKED_BYTES_MIN, 256 * MiB)?.code).toBe('OVERLOADED');
});

it('keeps a refused append from the store', async () => {
  const bench = new AppendBench({
    admission: { ...DEFAULT_APPEND_OPTIONS.admission, refuse: () => refusal(15 * MiB, 256 * MiB) },
  });
  const asked = bench.ask(append('s', [1]));
  await settle();
  expect([asked.answer, bench.store.loads]).toEqual(['OVERLOADED', []]);
});

it('refuses for good what a small server can never take, and nothing within the limits from 1 GiB on', () => {
  const most = appendMemoryMax(256 * MiB);
  expect(refuseTooLarge(most, 256 * MiB)).toBeNull();
  expect(refuseTooLarge(most + 1, 256 * MiB)).toMatchObject({ code: 'INVALID_ARGUMENT', details: { field: 'events' } });
  const tags = Array.from({ length: limits.tagsPerEvent }, (_, at) => `${at}`);
  const events = Array(limits.eventsPerAppend).fill(proposed(1, { tags }));
  const streamId = 's'.repeat(limits.streamIdBytes);
  const largest = appendMemory(transaction([{ streamId, events, expectedVersion: ANY }])) + limits.appendBytes;
  expect(refuseTooLarge(largest, 1024 * MiB)).toBeNull();
});
