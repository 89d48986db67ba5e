// The guarantees of the append pipeline. Each test controls the order of events.
import { describe, expect, it } from 'vitest';
import { ERASURES_STREAM } from '../../../../src/domain/removal/erasure.ts';
import { StoreError } from '../../../../src/domain/errors.ts';
import { accepted, AppendBench, repeated } from '../../../support/pipeline/stepped-pipeline.ts';
import type { Asked } from '../../../support/pipeline/stepped-pipeline.ts';
import { settle } from '../../../support/store/controlled-store.ts';
import { append, at, NO_STREAM, part, proposed, transaction } from '../../../support/events.ts';

describe('an answer', () => {
  it('comes only after the group is durable', async () => {
    const bench = new AppendBench();
    const asked = bench.ask(append('s', [1, 2]));
    await bench.load();
    expect(bench.store.commits).toHaveLength(1);
    expect(asked.answer).toBeUndefined();
    await bench.commit();
    expect(asked.answer).toEqual(accepted(0, 0, 2));
  });

  it('comes before the group is applied', async () => {
    const bench = new AppendBench();
    const asked = bench.ask(append('s', [1]));
    await bench.load();
    await bench.commit();
    expect(bench.store.appliedEnd).toBe(0);
    expect(asked.answer).toEqual(accepted(0, 0));
  });

  it('that rejects because of an append in flight waits until that append is durable', async () => {
    const bench = new AppendBench();
    bench.ask(append('s', [1]));
    await bench.load();
    const rejected = bench.ask(append('s', [2], NO_STREAM));
    await bench.load();
    expect(rejected.answer).toBeUndefined();
    await bench.commit();
    expect(rejected.answer).toBe('WRONG_EXPECTED_VERSION');
  });

  it('to a duplicate of an append in flight waits until that append is durable, and has its positions', async () => {
    const bench = new AppendBench();
    bench.ask(append('other', [7, 8]));
    bench.ask(append('s', [1, 2]));
    bench.ask(append('s', [3]));
    await bench.load();
    const retry = bench.ask(append('s', [1, 2, 3], NO_STREAM));
    const middle = bench.ask(append('s', [2]));
    await bench.load();
    expect(retry.answer).toBeUndefined();
    await bench.commit();
    expect(retry.answer).toEqual(repeated(0, 2, 3));
    expect(middle.answer).toEqual(repeated(1, 3));
  });

  it('that rejects because of applied state only is immediate', async () => {
    const bench = new AppendBench();
    const rejected = bench.ask(append('s', [1], at(3)));
    await bench.load();
    expect(rejected.answer).toBe('WRONG_EXPECTED_VERSION');
    expect(bench.store.commits).toHaveLength(0);
  });

  it('to a duplicate has the positions of applied events, even of several appends', async () => {
    const bench = new AppendBench();
    bench.ask(append('s', [1, 2, 3]));
    bench.ask(append('other', [9]));
    bench.ask(append('s', [4, 5]));
    await bench.load();
    await bench.commit();
    bench.store.apply(3);
    const retry = bench.ask(append('s', [2, 3, 4]));
    await bench.load();
    expect(retry.answer).toEqual([
      { firstRevision: 1, lastRevision: 3, firstPosition: 1, lastPosition: 4, duplicate: true },
    ]);
  });
});

describe('an erasure', () => {
  it('is refused while too many are not carried out, and other appends are not', async () => {
    const bench = new AppendBench();
    bench.ask(append('s', [1]));
    await bench.load();
    await bench.commit();
    const details = { queue: 'erasures', limit: 1 };
    bench.store.tooManyErasures = new StoreError('OVERLOADED', 'too many erasures', details);
    const erasure = { streamId: 's', ranges: null, reason: 'asked' };
    const erase = (id: number): Asked =>
      bench.ask({ streams: [{ ...part(ERASURES_STREAM, [id]), erasure }], condition: null });
    const [refused, other] = [erase(2), bench.ask(append('s', [3]))];
    await bench.load();
    await bench.commit();
    expect([refused.answer, other.answer]).toEqual(['OVERLOADED', accepted(1, 1)]);
    bench.store.tooManyErasures = null;
    const taken = erase(2);
    await bench.load();
    await bench.commit();
    expect(taken.answer).toEqual(accepted(0, 2));
  });
});

describe('many appends to one stream', () => {
  it('are in flight together, and each is decided against the ones before it, applied or not', async () => {
    const bench = new AppendBench();
    const first = bench.ask(append('s', [1], NO_STREAM));
    const second = bench.ask(append('s', [2], at(0)));
    await bench.load();
    const third = bench.ask(append('s', [3], at(1)));
    const wrong = bench.ask(append('s', [4], at(1)));
    await bench.load();
    expect(bench.store.commits.map(({ group }) => group.appends.length)).toEqual([2, 1]);
    await bench.commit();
    expect(third.answer).toBeUndefined();
    await bench.commit();
    expect([first, second, third, wrong].map(({ answer }) => answer)).toEqual([
      accepted(0, 0),
      accepted(1, 1),
      accepted(2, 2),
      'WRONG_EXPECTED_VERSION',
    ]);
  });

  it('see events that are durable but not applied', async () => {
    const bench = new AppendBench();
    bench.ask(append('s', [1]));
    await bench.load();
    await bench.commit();
    const next = bench.ask(append('s', [2], at(0)));
    await bench.load();
    await bench.commit();
    expect(next.answer).toEqual(accepted(1, 1));
  });

  it('see a group that is applied while their facts are loaded', async () => {
    const bench = new AppendBench();
    bench.ask(append('s', [1]));
    await bench.load();
    await bench.commit();
    const next = bench.ask(append('s', [2], at(0)));
    const retry = bench.ask(append('s', [1]));
    await settle();
    bench.store.apply(1);
    await bench.load();
    await bench.commit();
    expect(next.answer).toEqual(accepted(1, 1));
    expect(retry.answer).toEqual(repeated(0, 0));
  });
});

describe('a condition', () => {
  it('fails on a matching event in flight, by tag, by type, and after its position only', async () => {
    const bench = new AppendBench();
    const tagged = { ...part('s', []), events: [proposed(1, { type: 'seat-taken', tags: ['seat:1', 'hall:2'] })] };
    bench.ask(transaction([tagged]));
    const ask = (id: number, types: string[], tags: string[], afterPosition: number | null): Asked =>
      bench.ask(transaction([part(`t${id}`, [id])], { query: { items: [{ types, tags }] }, afterPosition }));
    const asked = [
      ask(11, [], ['seat:1', 'hall:2'], null),
      ask(12, ['seat-taken'], [], null),
      ask(13, ['seat-taken'], ['seat:1'], 0),
      ask(14, ['other'], ['seat:1'], null),
      ask(15, [], ['seat:2'], null),
    ];
    await bench.load();
    await bench.commit();
    // Events that were in flight at the first condition are searched for in the store once they are
    // applied.
    expect(asked.map(({ answer }) => answer !== undefined)).toEqual([false, false, true, false, false]);
    bench.store.apply(1);
    await bench.load();
    await bench.commit();
    expect(asked.map(({ answer }) => (typeof answer === 'string' ? answer : 'accepted'))).toEqual([
      'APPEND_CONDITION_FAILED',
      'APPEND_CONDITION_FAILED',
      'accepted',
      'accepted',
      'accepted',
    ]);
    // From now on, the newest events are in memory.
    const newer = { ...part('u', []), events: [proposed(2, { type: 'seat-taken', tags: ['seat:3'] })] };
    bench.ask(transaction([newer]));
    const last = ask(16, [], ['seat:3'], 0);
    await bench.load();
    await bench.commit();
    expect(last.answer).toBe('APPEND_CONDITION_FAILED');
  });
});

describe('the observer', () => {
  it('gets every answer with its outcome and duration, and groups, commits and the queue', async () => {
    const answers: unknown[] = [];
    const groups: number[][] = [];
    const commits: unknown[] = [];
    const queues: number[][] = [];
    const bench: AppendBench = new AppendBench({
      group: { appendsMax: 3, eventsMax: 100, bytesMax: 1e9 },
      observer: {
        appendAnswered: (...told) => answers.push(told),
        groupDecided: (appends, events) => groups.push([appends, events]),
        groupCommitted: (...told) => commits.push(told),
        queueMeasured: (appends, _, inFlight) => queues.push([appends, inFlight]),
        clockHeld: () => undefined,
      },
    });
    bench.ask(append('s', [1, 2]));
    bench.ask(append('s', [1, 2]));
    bench.ask(append('s', [3], at(7)));
    bench.ask(append('s', [4]), AbortSignal.abort());
    bench.ask(append('s', [5]));
    await bench.load();
    bench.clock.advance(5);
    await bench.load();
    await bench.commit();
    await bench.commit();
    expect(answers).toEqual([
      ['CANCELLED', 1, 0],
      ['accepted', 2, 5],
      ['WRONG_EXPECTED_VERSION', 1, 5],
      ['duplicate', 2, 5],
      ['accepted', 1, 5],
    ]);
    expect(groups).toEqual([
      [1, 2],
      [1, 1],
    ]);
    expect(commits).toEqual([
      ['committed', 5],
      ['committed', 0],
    ]);
    expect(queues).toEqual([
      [1, 0],
      [0, 1],
    ]);
  });
});

describe('the creation time', () => {
  it('never goes back, even if the clock does', async () => {
    const bench = new AppendBench();
    for (const [id, micros] of [5000, 3000, 6000].entries()) {
      bench.clock.micros = micros;
      bench.ask(append('s', [id]));
      await bench.load();
      await bench.commit();
    }
    expect(bench.store.log.map((one) => one.createdAt)).toEqual([5000, 5000, 6000]);
  });
});
