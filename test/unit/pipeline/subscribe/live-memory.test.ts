// Large live batches wait for memory, because each subscriber copies them.
import { expect, it, onTestFinished } from 'vitest';
import { ByteBudget } from '../../../../src/lib/flow/byte-budget.ts';
import { WorkSlices } from '../../../../src/lib/flow/work-slices.ts';
import { createSubscriptions } from '../../../../src/pipeline/subscribe/create-subscriptions.ts';
import { SubscriptionScene, untilTurn, waiting } from '../../../support/pipeline/subscription-scene.ts';

const LIMIT = 1_000_000;

/** A live subscriber, for whom an event with this much data is queued while the memory is full. */
async function withFullMemory(bytes: number) {
  const scene = await SubscriptionScene.create();
  const memory = new ByteBudget('responses', LIMIT);
  scene.subscriptions = createSubscriptions(scene.store, { clock: scene.clock, memory });
  onTestFinished(() => scene.stop());
  const one = scene.toAll();
  await one.pullUntil('caught-up');
  memory.charge(LIMIT);
  await scene.writer.write({ streamId: 's', events: [{ type: 't', data: new Uint8Array(bytes) }] });
  return { scene, memory, one };
}

it('a small batch does not wait', async () => {
  const { one } = await withFullMemory(16_000);
  expect(await one.pull()).toMatchObject({ kind: 'events' });
});

it('a large batch waits, and holds the memory until the next turn', async () => {
  const { memory, one } = await withFullMemory(17_000);
  const { came } = await waiting(one);
  memory.release(LIMIT);
  expect(await came).toMatchObject({ kind: 'events' });
  expect(memory.used).toBeGreaterThan(3 * 17_000);
  await untilTurn(() => memory.used === 0);
});

it('after ten seconds, the subscriber falls behind and reads the store', async () => {
  const { scene, memory, one } = await withFullMemory(17_000);
  const { came } = await waiting(one);
  scene.clock.advance(9_999);
  expect(memory.waiting).toBe(1);
  scene.clock.advance(1);
  expect(await came).toMatchObject({ kind: 'fell-behind' });
  await one.pullUntil('caught-up');
  expect([one.positions, memory.waiting]).toEqual([[0], 0]);
});

it('a subscriber that leaves no longer waits', async () => {
  const { memory, one } = await withFullMemory(17_000);
  const { came } = await waiting(one);
  one.abort.abort(new Error('gone'));
  await came.catch(() => undefined);
  expect([memory.waiting, memory.used]).toEqual([0, LIMIT]);
});

it('a search holds the memory of its batch for as many turns as it takes', async () => {
  const scene = await SubscriptionScene.create();
  const memory = new ByteBudget('responses', LIMIT);
  const slices = new WorkSlices(scene.clock, 0);
  scene.subscriptions = createSubscriptions(scene.store, { clock: scene.clock, memory, slices });
  onTestFinished(() => scene.stop());
  const filter = { kind: 'search', conditions: [{ kind: 'text', text: 'needle' }] } as const;
  const target = { kind: 'all', filter, start: { kind: 'end' } } as const;
  const data = Buffer.from(`${'n'.repeat(900_000)}needle`);
  let [hasMatched, wasFreedEarly] = [false, false];
  memory.watch(() => {
    if (memory.used === 0) setImmediate(() => (wasFreedEarly ||= !hasMatched));
  });
  for await (const { kind } of scene.subscriptions.subscribe(target, new AbortController().signal)) {
    if (kind === 'caught-up') await scene.writer.write({ streamId: 's', events: [{ type: 't', data }] });
    hasMatched = kind === 'events';
    if (hasMatched) break;
  }
  expect([wasFreedEarly, memory.used]).toEqual([false, 0]);
});
