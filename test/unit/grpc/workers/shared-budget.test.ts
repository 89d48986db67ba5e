// Workers share the main thread's account exactly, however late their messages arrive.
import { describe, expect, it } from 'vitest';
import { deliver, WorkerLink } from '../../../../src/grpc/workers/link.ts';
import type { Methods } from '../../../../src/grpc/workers/link.ts';
import type { Lending, ToWorker } from '../../../../src/grpc/workers/protocol.ts';
import { BorrowedBudget, BudgetLender } from '../../../../src/grpc/workers/shared-budget.ts';
import { ByteBudget } from '../../../../src/lib/flow/byte-budget.ts';

/** A link whose calls arrive when the test says so. */
function heldLink<T extends Methods<T>>(receiver: () => T): [WorkerLink<T>, () => void] {
  const flushes: (() => void)[] = [];
  const link = new WorkerLink<T>(
    (batch) => deliver(batch, receiver()),
    (flush) => flushes.push(flush),
  );
  return [link, () => flushes.shift()?.()];
}

function shared() {
  const refusals: number[] = [];
  const account = new ByteBudget('requests', 100, { full: ({ used }) => refusals.push(used) });
  const lender = new BudgetLender(account);
  const worker = () => {
    const seen = { contended: 0 };
    const [toCore, tell] = heldLink<Lending>(() => lending);
    const budget = new BorrowedBudget(lender.shared, toCore);
    const [toWorker, hear] = heldLink<Pick<ToWorker, 'granted' | 'contended'>>(() => ({
      granted: (waiter, bytes) => budget.granted(waiter, bytes),
      contended: () => seen.contended++,
    }));
    const lending: Lending = lender.lendTo(toWorker);
    return { budget, tell, hear, seen };
  };
  return { account, refusals, a: worker(), b: worker() };
}

describe('a shared account', () => {
  it('counts what the main thread and other workers have taken before any message has arrived', () => {
    const { account, refusals, a, b } = shared();
    account.charge(10);
    expect([a.budget.take(60), b.budget.take(31), b.budget.take(30)]).toEqual([true, false, true]);
    b.tell();
    a.tell();
    expect([account.used, refusals]).toEqual([100, [100]]);
  });

  it('admits one request of any size while it is unused', () => {
    const { a, b } = shared();
    expect([a.budget.take(500), b.budget.take(1)]).toEqual([true, false]);
  });

  it('has one queue, which every worker sees and none overtakes', () => {
    const { account, a, b } = shared();
    let isGranted = false;
    a.budget.take(60);
    b.budget.wait(60, () => (isGranted = true));
    b.tell();
    a.hear();
    b.hear();
    expect([isGranted, a.seen.contended, a.budget.waiting, a.budget.take(1)]).toEqual([false, 1, 1, false]);
    a.budget.release(60);
    a.tell();
    b.hear();
    expect([isGranted, account.used, a.budget.waiting]).toEqual([true, 60, 0]);
  });

  it('gets back what it granted to a waiter that has just given up', () => {
    const { account, a } = shared();
    const cancel = a.budget.wait(60, () => expect.unreachable());
    a.tell();
    cancel();
    a.hear();
    expect(account.used).toBe(60);
    a.tell();
    expect(account.used).toBe(0);
  });
});
