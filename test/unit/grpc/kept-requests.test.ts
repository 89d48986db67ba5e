// Which calls must give back their memory while other requests wait for it.
import { expect, it, vi } from 'vitest';
import { KeptRequests } from '../../../src/grpc/calls/limits/kept-requests.ts';
import { ByteBudget } from '../../../src/lib/flow/byte-budget.ts';
import { ManualClock } from '../../support/manual-clock.ts';

it('gives a read longer than a subscription before it refuses it for a request that waits', () => {
  const [clock, budget] = [new ManualClock(), new ByteBudget('requests', 100)];
  const kept = new KeptRequests(budget, clock);
  const newCall = () => ({ isHeldBack: false, refuse: vi.fn<() => void>() });
  const [read, subscription] = [newCall(), newCall()];
  budget.charge(100);
  budget.wait(1, () => undefined);
  kept.keep(read, 1, true);
  kept.keep(subscription, 1);
  clock.advance(1999);
  expect(subscription.refuse).not.toHaveBeenCalled();
  clock.advance(1);
  expect(subscription.refuse).toHaveBeenCalledOnce();
  clock.advance(5999);
  expect(read.refuse).not.toHaveBeenCalled();
  clock.advance(1);
  expect(read.refuse).toHaveBeenCalledOnce();
});
