// The unanswered requests of a call: which are sent, and how long their memory is kept.
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import { RequestWindow } from '../../../../src/client/connection/request-window.ts';
import { defined } from '../../../../src/lib/assert.ts';

setFlagsFromString('--expose-gc');
const collect = runInNewContext('gc') as () => void;

interface Request {
  readonly correlationId: number;
  readonly bytes: number;
}

/** A window with a request of each of these sizes. */
function windowWith(requests: number, bytesMax: number, sizes: readonly number[]): RequestWindow<Request> {
  const window = new RequestWindow<Request>({ requests, bytes: bytesMax }, ({ bytes }) => bytes);
  for (const bytes of sizes) window.add({ correlationId: window.nextId, bytes });
  return window;
}

const taken = (window: RequestWindow<Request>): number[] => [...window.take()].map((each) => each.correlationId);

describe('a window of requests', () => {
  it('is full at its number of requests, or at its bytes', () => {
    expect(taken(windowWith(2, 100, [1, 1, 1]))).toEqual([1, 2]);
    expect(taken(windowWith(9, 100, [50, 49, 1, 1]))).toEqual([1, 2, 3]);
    expect(taken(windowWith(9, 100, [50, 50, 1, 1]))).toEqual([1, 2]);
  });

  it('never sends a request that was withdrawn, and keeps the slot of one in flight', () => {
    const window = windowWith(1, 100, [1, 1, 1]);
    expect(taken(window)).toEqual([1]);
    for (const request of window.all().slice(0, 2)) window.withdraw(request);
    expect(taken(window)).toEqual([]);
    expect(window.sent(3)).toBeUndefined();
    window.remove(defined(window.sent(1), 'the request in flight'));
    expect(taken(window)).toEqual([3]);
    expect(window.size).toBe(1);
  });

  it('sends the unanswered requests again in order after a rewind', () => {
    const window = windowWith(3, 100, [1, 1, 1, 1]);
    expect(taken(window)).toEqual([1, 2, 3]);
    window.remove(defined(window.sent(2), 'the request in flight'));
    window.rewind();
    expect(taken(window)).toEqual([1, 3, 4]);
  });

  it('frees the memory of a request when it is answered', async () => {
    const window = windowWith(10, 100, [1, 1]);
    const held = [...window.take()].map((request) => new WeakRef(request));
    window.remove(defined(window.oldest, 'the oldest request'));
    for (let i = 0; i < 3; i++) {
      await new Promise((resolve) => setImmediate(resolve));
      collect();
    }
    expect(held.map((request) => request.deref() === undefined)).toEqual([true, false]);
    expect(window.size).toBe(1);
  });
});
