// Server projections borrow their memory from requests and responses.
import { expect, it, vi } from 'vitest';
import { BorrowedBudget, BudgetLender } from '../../../../src/grpc/workers/shared-budget.ts';
import { systemClock } from '../../../../src/lib/clock.ts';
import { MiB } from '../../../../src/lib/sizes.ts';
import { openMemoryAccounts } from '../../../../src/server/resources/memory-accounts.ts';
import { planMemory } from '../../../../src/server/resources/memory-plan.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const plan = { ...planMemory(1024 * MiB), requests: 300, responses: 100 };
const open = () => openMemoryAccounts(plan, { logger: silentLogger, clock: systemClock });

it('takes the memory in proportion, and gives it back to those that wait', () => {
  const { requests, responses, projections } = open();
  projections.charge(projections.limit);
  expect([requests.capacity, responses.capacity]).toEqual([30, 10]);
  expect([requests.take(29), requests.take(1), requests.take(1)]).toEqual([true, true, false]);
  const granted = vi.fn();
  requests.wait(270, granted);
  projections.release(projections.limit);
  expect(granted).toHaveBeenCalledOnce();
});

it('still admits the largest request', () => {
  const { requests, projections } = open();
  projections.charge(projections.limit);
  expect(requests.take(300)).toBe(true);
});

it('takes it from worker threads too', () => {
  const { requests, projections } = open();
  const worker = new BorrowedBudget(new BudgetLender(requests).shared, { call: () => undefined });
  projections.charge(projections.limit);
  expect([worker.take(29), worker.take(1), worker.take(1)]).toEqual([true, true, false]);
});

it('blames the memory for responses only if readers have waited for two seconds', () => {
  const [warn, clock] = [vi.fn(), new ManualClock()];
  const { responses } = openMemoryAccounts(plan, { logger: { ...silentLogger, warn }, clock });
  expect([responses.take(100), responses.take(1)]).toEqual([true, false]);
  responses.wait(1, vi.fn());
  const warnings = [1_999, 1].map((millis) => {
    clock.advance(millis);
    responses.take(1);
    return warn.mock.calls.length;
  });
  expect(warnings).toEqual([0, 1]);
});
