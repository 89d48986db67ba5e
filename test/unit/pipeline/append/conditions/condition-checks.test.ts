// Conditions that take long to evaluate: they delay no other append, and end in time.
import { describe, expect, it } from 'vitest';
import type { AppendCondition } from '../../../../../src/domain/append.ts';
import { DEFAULT_APPEND_OPTIONS } from '../../../../../src/pipeline/append/append-options.ts';
import type { StoredAppend } from '../../../../../src/storage/record/stored-append.ts';
import { append, part, transaction } from '../../../../support/events.ts';
import { accepted, AppendBench } from '../../../../support/pipeline/stepped-pipeline.ts';
import { settle } from '../../../../support/store/controlled-store.ts';

/** A store with one event. Its searches return one empty chunk for each call of `step`. */
class SlowSearch {
  readonly bench: AppendBench;
  /** The number of open searches. */
  open = 0;
  begun = 0;
  #steps: (() => void)[] = [];

  constructor(options: ConstructorParameters<typeof AppendBench>[0] = {}) {
    this.bench = new AppendBench(options);
    this.bench.store.readQuery = () => this.#search();
  }

  async *#search(): AsyncGenerator<readonly StoredAppend[]> {
    this.open += 1;
    this.begun += 1;
    try {
      for (;;) {
        yield [];
        await new Promise<void>((resolve) => this.#steps.push(resolve));
      }
    } finally {
      this.open -= 1;
    }
  }

  async step(): Promise<void> {
    for (const next of this.#steps.splice(0)) next();
    await settle();
  }

  async fill(): Promise<void> {
    this.bench.ask(append('first', [0]));
    await this.bench.load();
    await this.bench.commit();
    this.bench.store.apply(1);
    await settle();
  }
}

const never: AppendCondition = { query: { items: [{ types: ['never'], tags: ['all'] }] }, afterPosition: null };

describe('an append with a slow condition', () => {
  it('delays no other append, not even a later one', async () => {
    const { bench, search } = await filled();
    const conditional = bench.ask(transaction([part('s', [1])], never));
    await bench.load();
    expect(search.open).toBe(1);
    const other = bench.ask(append('s', [2]));
    await bench.load();
    await bench.commit();
    expect([conditional.answer, other.answer]).toEqual([undefined, accepted(0, 1)]);
  });

  it('ends when its caller goes away, and nothing was done', async () => {
    const { bench, search } = await filled();
    const caller = new AbortController();
    const conditional = bench.ask(transaction([part('s', [1])], never), caller.signal);
    await bench.load();
    caller.abort(new Error('gone'));
    await search.step();
    expect([conditional.answer, search.open]).toEqual(['CANCELLED', 0]);
    expect(bench.store.log).toHaveLength(1);
  });

  it('fails after the longest wait of an append', async () => {
    const conditions = { ...DEFAULT_APPEND_OPTIONS.conditions, waitMillisMax: 1000, searchesMax: 1 };
    const { bench, search } = await filled({ conditions });
    const asked = [1, 2].map((n) => bench.ask(transaction([part(`s${n}`, [n])], never)));
    await bench.load();
    expect(search.begun).toBe(1);
    bench.clock.advance(999);
    await search.step();
    expect(asked.map(({ answer }) => answer)).toEqual([undefined, undefined]);
    bench.clock.advance(1);
    await settle();
    expect(asked.map(({ answer }) => answer)).toEqual(['DEADLINE_EXCEEDED', 'DEADLINE_EXCEEDED']);
    await search.step();
    expect([search.open, search.begun]).toEqual([0, 1]);
  });

  it('is rejected exactly above the limits on waiting appends and their bytes', async () => {
    const limits = DEFAULT_APPEND_OPTIONS.conditions;
    for (const conditions of [
      { ...limits, appendsMax: 2 },
      { ...limits, bytesMax: 800 },
    ]) {
      const { bench } = await filled({ conditions });
      const asked = [1, 2, 3].map((n) => bench.ask(transaction([part(`s${n}`, [n])], never)));
      await bench.load();
      expect(asked.map(({ answer }) => answer)).toEqual([undefined, undefined, 'OVERLOADED']);
    }
  });

  it('shares a group with appends that waited meanwhile, so that searches never keep these waiting', async () => {
    const { bench } = await filled();
    const searched = Promise.withResolvers<undefined>();
    bench.store.readQuery = async function* () {
      await searched.promise;
      yield [];
    };
    for (const n of [1, 2, 3]) {
      bench.ask(n === 1 ? transaction([part('conditional', [n])], never) : append(`busy-${n}`, [n]));
      await bench.load();
    }
    bench.ask(append('other', [4]));
    searched.resolve(undefined);
    await settle();
    await bench.commit();
    await bench.load();
    const newest = bench.store.commits.at(-1)?.group.appends.map(({ streamId }) => streamId);
    expect(newest).toEqual(['conditional', 'other']);
  });

  it('needs no search when a duplicate or a wrong version decides it', async () => {
    const { bench, search } = await filled();
    const again = bench.ask(transaction([part('first', [0])], never));
    const wrong = bench.ask(transaction([part('first', [5], { kind: 'no-stream' })], never));
    await bench.load();
    await bench.commit();
    expect(again.answer).toMatchObject([{ duplicate: true }]);
    expect([wrong.answer, search.begun]).toEqual(['WRONG_EXPECTED_VERSION', 0]);
  });
});

describe('an append whose condition scans for a field', () => {
  const data = [{ key: ['email'], value: 'ann@example.org' }];
  const scanning: AppendCondition = { query: { items: [{ types: [], tags: [], data }] }, afterPosition: null };

  it('leaves slots and room to conditions on tags', async () => {
    const conditions = { ...DEFAULT_APPEND_OPTIONS.conditions, searchesMax: 1, appendsMax: 12 };
    const { bench, search } = await filled({ conditions });
    const asked = [1, 2, 3, 4, 5, 6, 7].map((n) => bench.ask(transaction([part(`s${n}`, [n])], scanning)));
    await bench.load();
    expect([search.open, ...asked.map(({ answer }) => answer).slice(5)]).toEqual([4, undefined, 'OVERLOADED']);
    const byTag = bench.ask(transaction([part('t', [8])], never));
    await bench.load();
    expect([search.open, byTag.answer]).toEqual([5, undefined]);
  });

  it('fails with the command that creates the index, and without its value', async () => {
    const { bench } = await filled();
    const failure = bench.pipeline
      .append(transaction([part('s', [1])], scanning), new AbortController().signal)
      .catch(String);
    await bench.load();
    bench.clock.advance(DEFAULT_APPEND_OPTIONS.conditions.waitMillisMax);
    expect(await failure).toMatch(/within 10 s.*nothing was done\. .* graveyar indexes create NAME --data email$/);
  });
});

async function filled(
  options: ConstructorParameters<typeof AppendBench>[0] = {},
): Promise<{ readonly bench: AppendBench; readonly search: SlowSearch }> {
  const search = new SlowSearch(options);
  await search.fill();
  return { bench: search.bench, search };
}
