// The short form of every case holds; `npm run abuse` runs the long ones.
import { describe, expect, it } from 'vitest';
import { SHORT_SECONDS } from './abuse-case.ts';
import { loadCases, runCase } from './run-case.ts';

const cases = await loadCases();

describe('the runner', () => {
  const abuse = { name: 'sample', attack: '', limit: '' };

  it('counts an error as not held, and releases resources in reverse order', async () => {
    const released: number[] = [];
    const verdict = await runCase(
      {
        ...abuse,
        run: (context) => {
          context.defer(() => released.push(1));
          context.defer(() => released.push(2));
          return Promise.reject(new Error('the server is gone'));
        },
      },
      false,
    );
    expect(verdict).toEqual({ held: false, measured: 'Error: the server is gone' });
    expect(released).toEqual([2, 1]);
  });

  it('gives up a case that does not end', async () => {
    const verdict = await runCase({ ...abuse, longSeconds: 0.01, run: () => new Promise(() => undefined) }, true);
    expect(verdict).toEqual({ held: false, measured: 'did not end within 0.01 s' });
  });
});

describe('a server holds against', () => {
  it.each(cases)('$name', { timeout: (SHORT_SECONDS + 20) * 1_000 }, async (abuse) => {
    const verdict = await runCase(abuse, false);
    expect(verdict.held, `${abuse.limit}; measured: ${verdict.measured}`).toBe(true);
  });
});
