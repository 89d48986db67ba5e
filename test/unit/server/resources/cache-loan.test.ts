// The cache of events borrows idle memory, and gives it back before anything has to wait.
import { expect, it } from 'vitest';
import { BorrowedBudget, BudgetLender } from '../../../../src/grpc/workers/shared-budget.ts';
import { GiB, MiB } from '../../../../src/lib/sizes.ts';
import { lendToCache } from '../../../../src/server/resources/cache-loan.ts';
import { openMemoryAccounts } from '../../../../src/server/resources/memory-accounts.ts';
import { planMemory } from '../../../../src/server/resources/memory-plan.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

function open(cache: Parameters<typeof planMemory>[3] = 'rest') {
  const plan = planMemory(GiB, 0, null, cache);
  const clock = new ManualClock();
  const accounts = openMemoryAccounts(plan, { logger: silentLogger, clock });
  const resident = { bytes: 0, limit: Infinity };
  lendToCache(
    plan,
    accounts,
    clock,
    () => resident.bytes,
    () => resident.limit,
  );
  const returned = () => accounts.eventCache.limit - accounts.eventCache.capacity;
  return { ...accounts, plan, clock, resident, returned };
}

it('gives requests and responses their whole shares at once, and keeps only its own', () => {
  const { requests, responses, eventCache, plan, returned } = open();
  expect(Math.floor(eventCache.capacity / MiB)).toBe(293);
  eventCache.charge(eventCache.capacity);
  expect([requests.take(72 * MiB), returned()]).toEqual([true, 72 * MiB]);
  expect([requests.take(plan.requests - 72 * MiB), responses.take(plan.responses)]).toEqual([true, true]);
  expect(eventCache.capacity).toBe(plan.eventCache);
  responses.charge(MiB);
  expect(eventCache.capacity).toBe(plan.eventCache);
});

it('keeps the share of responses while the largest request is counted twice', () => {
  const { requests, plan, returned } = open();
  requests.charge(4 * plan.requestBytesMax);
  expect(returned()).toBe(plan.requests);
});

it('yields to projections and to worker threads', () => {
  const { requests, projections, returned } = open();
  const lender = new BudgetLender(requests);
  const lending = lender.lendTo({ call: () => undefined });
  new BorrowedBudget(lender.shared, { call: () => lending.taken() }).take(MiB);
  expect(returned()).toBe(MiB);
  projections.charge(100 * MiB);
  expect(returned() / MiB).toBeCloseTo(101);
});

it('borrows again what was idle for a whole period', () => {
  const { requests, clock, returned } = open();
  requests.take(3 * MiB);
  requests.release(2 * MiB);
  clock.advance(19_999);
  expect(returned()).toBe(3 * MiB);
  clock.advance(1);
  expect(returned()).toBe(MiB);
});

it('yields to memory that no account counts', () => {
  const { eventCache, resident, clock, plan, returned } = open();
  eventCache.charge(eventCache.capacity);
  const seen = [768 * MiB, 769 * MiB, 2 * GiB].map((bytes) => {
    resident.bytes = bytes;
    clock.advance(100);
    return returned();
  });
  expect(seen).toEqual([0, MiB, plan.cacheLoan]);
});

it.each([MiB, 256 * MiB, 'modest'] as const)('neither grows nor shrinks a cache of the size %s', (size) => {
  const { requests, eventCache, resident, clock, plan } = open(size);
  requests.take(plan.requests);
  resident.bytes = GiB;
  clock.advance(20_000);
  expect([eventCache.capacity, eventCache.limit]).toEqual([plan.eventCache, plan.eventCache]);
});

it('follows a limit that is lowered and raised while the server runs', () => {
  const { eventCache, clock, resident, returned } = open();
  resident.bytes = 300 * MiB;
  resident.limit = 512 * MiB;
  clock.advance(1_000);
  expect(eventCache.capacity).toBe(84 * MiB);
  resident.limit = 2 * GiB;
  clock.advance(20_000);
  expect(returned()).toBe(0);
});
