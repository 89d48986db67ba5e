// Waits that end early: their signals, and which objects the garbage collector can free.
import { getEventListeners } from 'node:events';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';

import { systemClock } from '../../../../src/lib/clock.ts';
import { withAnySignal, withDeadline } from '../../../../src/lib/flow/deadline.ts';

setFlagsFromString('--expose-gc');
const collect = runInNewContext('gc') as () => void;

/** A WeakRef that was dereferenced keeps its target alive until the end of the turn. */
async function collectGarbage(): Promise<void> {
  for (let i = 0; i < 3; i++) {
    await new Promise((resolve) => setImmediate(resolve));
    collect();
  }
}

/** Rejects when the signal is aborted, like abortable work. */
function untilAborted(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    signal.addEventListener('abort', () => {
      reject(signal.reason as Error);
    });
  });
}

describe('a combined signal', () => {
  it('is aborted with the reason of the first aborted signal, and removes all listeners', async () => {
    const [one, other] = [new AbortController(), new AbortController()];
    const waiting = withAnySignal([one.signal, other.signal], untilAborted);
    expect(getEventListeners(one.signal, 'abort')).toHaveLength(1);
    other.abort(new Error('the other'));
    one.abort(new Error('the one'));
    await expect(waiting).rejects.toThrow('the other');
    expect(getEventListeners(one.signal, 'abort')).toHaveLength(0);
    expect(getEventListeners(other.signal, 'abort')).toHaveLength(0);
  });

  it('is aborted from the start if one of its signals is', async () => {
    const sources = [new AbortController().signal, AbortSignal.abort(new Error('before'))];
    const seen = await withAnySignal(sources, (signal) => Promise.resolve([signal.aborted, signal.reason]));
    expect(seen).toEqual([true, new Error('before')]);
  });

  it('returns the result, and removes all listeners', async () => {
    const { signal } = new AbortController();
    expect(await withAnySignal([signal], () => Promise.resolve(7))).toBe(7);
    await expect(withAnySignal([signal], () => Promise.reject(new Error('own')))).rejects.toThrow('own');
    expect(getEventListeners(signal, 'abort')).toHaveLength(0);
  });

  it('reports an abort even if its source was garbage-collected before', async () => {
    const seen: AbortSignal[] = [];
    const sources: WeakRef<AbortController>[] = [];
    (() => {
      const source = new AbortController();
      sources.push(new WeakRef(source));
      void withAnySignal([source.signal], (signal) => {
        seen.push(signal);
        return new Promise(() => undefined);
      });
      source.abort('over');
    })();
    await collectGarbage();
    expect(seen[0]?.aborted).toBe(true);
    expect(sources.map((source) => source.deref())).toEqual([undefined]);
  });

  it('keeps no waiting work alive once no code can abort it', async () => {
    const held: WeakRef<object>[] = [];
    (() => {
      const large = { of: 'a whole simulation' };
      held.push(new WeakRef(large));
      void withAnySignal([new AbortController().signal, new AbortController().signal], (signal) => {
        signal.addEventListener('abort', () => large);
        return new Promise(() => undefined);
      });
    })();
    await collectGarbage();
    expect(held[0]?.deref()).toBeUndefined();
  });
});

describe('a deadline', () => {
  it('ends the wait and the work', async () => {
    let own: AbortSignal | null = null;
    const expired = new Error('too late');
    const waiting = withDeadline(
      systemClock,
      5,
      new AbortController().signal,
      () => expired,
      (signal) => {
        own = signal;
        return new Promise<never>(() => undefined);
      },
    );
    const alive = setInterval(() => undefined, 1000);
    await expect(waiting).rejects.toBe(expired);
    clearInterval(alive);
    expect(own).toMatchObject({ aborted: true, reason: expired });
  });

  it('yields to an earlier abort', async () => {
    const over = new AbortController();
    const waiting = withDeadline(systemClock, 60_000, over.signal, () => new Error('too late'), untilAborted);
    over.abort(new Error('over'));
    await expect(waiting).rejects.toThrow('over');
    expect(getEventListeners(over.signal, 'abort')).toHaveLength(0);
  });
});
