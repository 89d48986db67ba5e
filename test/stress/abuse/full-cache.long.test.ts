// No member is killed for the memory that its cache of events has borrowed.
import { expect, it } from 'vitest';
import { MiB } from '../../../src/lib/sizes.ts';
import { nth } from '../../support/nth.ts';
import { memoryOf, snapshotAndErase, startWithFullCache, survive, TEST_CONTEXT } from './full-cache.ts';
import type { CachingServer } from './full-cache.ts';
import { isMemoryCase } from './memory-case.ts';
import type { MemoryCase } from './memory-case.ts';
import { loadCases } from './run-case.ts';

const ATTACK_MILLIS = 10_000;
const PATIENT = { timeout: 1_800_000 };
const LARGE_EVENT = { type: 'large', data: Buffer.alloc(15 * MiB, 'x'), contentType: 'application/octet-stream' };
const cases = (await loadCases()).filter(isMemoryCase);

async function attack(server: CachingServer, { name, runAttack }: MemoryCase): Promise<void> {
  const before = await memoryOf(server);
  const done = await survive([server], runAttack(TEST_CONTEXT, server.address, ATTACK_MILLIS));
  await survive([server], server.client.append('afterwards', [{ type: 'served' }]));
  const after = await memoryOf(server);
  const cache = `cache from ${before.used.toFixed(0)} to ${after.used.toFixed(0)} MiB`;
  console.log(`${name}: ${done}, ${cache}, peak ${server.peakMiB()} MiB`);
}

it.each([256, 1_024])('members with %i MiB survive a snapshot and an erasure', PATIENT, (size) =>
  snapshotAndErase(size),
);

// V8 and the allocator keep memory after floods, so a later attack finds less room than at first.
it.each([256, 1_024])('a member with %i MiB survives all attacks in a row', PATIENT, async (size) => {
  const server = await startWithFullCache(size);
  for (const abuse of cases) await attack(server, abuse);
  await survive([server], server.client.append('afterwards', [LARGE_EVENT]));
});

it.each(cases)('a member with 256 MiB survives $name', PATIENT, async (abuse) => {
  await attack(await startWithFullCache(256), abuse);
});

it.each(cases)('a member with 1024 MiB survives $name', PATIENT, async (abuse) => {
  const server = await startWithFullCache(1_024);
  await server.fillCache(280);
  await attack(server, abuse);
});

it('a large append leaves much of the cache, and memory stays flat as it shrinks and grows', PATIENT, async () => {
  const server = await startWithFullCache(1_024);
  const resident: number[] = [];
  for (let round = 0; round < 4; round++) {
    await survive([server], server.client.append('large', [LARGE_EVENT, LARGE_EVENT, LARGE_EVENT, LARGE_EVENT]));
    const { used } = await memoryOf(server);
    expect(used).toBeGreaterThan(64);
    expect(used).toBeLessThan(240);
    await server.fillCache(280);
    resident.push((await memoryOf(server)).resident);
    console.log(`the append left ${used.toFixed(0)} MiB; ${nth(resident, round).toFixed(0)} MiB resident when full`);
  }
  // A leak of the freed segments would add at least 60 MiB in each round.
  expect(nth(resident, 3) - nth(resident, 0)).toBeLessThan(128);
});
