// How the append pipeline groups appends, limits them, and gives them up.
import { notLeader, notServing, StoreError } from '../../../../src/domain/errors.ts';
import { describe, expect, it } from 'vitest';
import type { AppendOptions } from '../../../../src/pipeline/append/append-options.ts';
import { accepted, answerOf, AppendBench } from '../../../support/pipeline/stepped-pipeline.ts';
import { settle } from '../../../support/store/controlled-store.ts';
import { append, at, NO_STREAM } from '../../../support/events.ts';

describe('grouping', () => {
  it('makes one group of all appends that arrive in the meantime, with at most two groups in flight', async () => {
    const bench = new AppendBench();
    bench.ask(append('a', [1]));
    await bench.load();
    bench.ask(append('b', [1]));
    await bench.load();
    for (let n = 0; n < 5; n++) bench.ask(append(`c${n}`, [1]));
    await bench.load();
    expect(bench.store.commits.map(({ group }) => group.appends.length)).toEqual([1, 1]);
    await bench.commit();
    await bench.load();
    expect(bench.store.commits.map(({ group }) => group.appends.length)).toEqual([1, 5]);
  });

  it('limits a group in appends, events and bytes, and gives a larger append its own group', async () => {
    const sizes = async (options: Partial<AppendOptions['group']>, counts: number[]): Promise<number[]> => {
      const group = { appendsMax: 100, eventsMax: 100, bytesMax: 1e9, ...options };
      const bench = new AppendBench({ group, groupsInFlightMax: 100 });
      counts.forEach((count, n) =>
        bench.ask(
          append(
            `s${n}`,
            Array.from({ length: count }, (_, id) => id),
          ),
        ),
      );
      for (const {} of counts) await bench.load();
      return bench.store.commits.map((commit) => commit.group.appends.length);
    };
    expect(await sizes({ appendsMax: 2 }, [1, 1, 1, 1, 1])).toEqual([2, 2, 1]);
    expect(await sizes({ eventsMax: 10 }, [5, 5, 1, 11, 4])).toEqual([2, 1, 1, 1]);
    expect(await sizes({ bytesMax: 1000 }, [1, 1, 1, 50])).toEqual([3, 1]);
  });
});

describe('limits', () => {
  const admission = { appendsMax: 3, bytesMax: 1e9, waitMillisMax: 1000 };

  it('reject appends while the queue is full, and accept them when it has room again', async () => {
    const bench = new AppendBench({ admission });
    await settle();
    bench.ask(append('busy', [0]));
    await settle();
    const asked = [1, 2, 3, 4].map((n) => bench.ask(append(`s${n}`, [n])));
    await settle();
    expect(asked.map(({ answer }) => answer)).toEqual([undefined, undefined, undefined, 'OVERLOADED']);
    await bench.load();
    const late = bench.ask(append('late', [5]));
    await bench.load();
    await bench.commit();
    await bench.commit();
    await bench.load();
    await bench.commit();
    expect(late.answer).toEqual(accepted(0, 4));
  });

  it('count bytes, and let an empty queue accept any append', async () => {
    const bench = new AppendBench({ admission: { ...admission, bytesMax: 600 } });
    bench.ask(append('busy', [0]));
    await settle();
    const large = bench.ask(append('s', [1, 2, 3, 4, 5]));
    const small = bench.ask(append('s', [6]));
    await settle();
    expect([large.answer, small.answer]).toEqual([undefined, 'OVERLOADED']);
  });

  it('end the wait of an append that is not decided in time', async () => {
    const bench = new AppendBench({ admission });
    bench.ask(append('busy', [0]));
    await settle();
    const early = bench.ask(append('s', [1]));
    bench.clock.advance(600);
    const late = bench.ask(append('s', [2]));
    bench.clock.advance(399);
    await settle();
    expect(early.answer).toBeUndefined();
    bench.clock.advance(1);
    await settle();
    expect([early.answer, late.answer]).toEqual(['DEADLINE_EXCEEDED', undefined]);
    bench.clock.advance(600);
    await settle();
    expect(late.answer).toBe('DEADLINE_EXCEEDED');
  });

  it('delay the next group while too many bytes are not applied', async () => {
    const bench = new AppendBench({ unappliedBytesMax: 1 });
    bench.ask(append('s', [1]));
    await bench.load();
    await bench.commit();
    const next = bench.ask(append('s', [2]));
    await settle();
    expect(bench.store.loads).toHaveLength(0);
    bench.store.apply(1);
    await bench.load();
    await bench.commit();
    expect(next.answer).toEqual(accepted(1, 1));
  });
});

describe('aborting', () => {
  it.each([notLeader({ leaderId: null, endpoint: null }), notServing('it stops')])(
    'tells the caller of a job to try again if the job has ended: $code',
    async (reason) => {
      const ended = new AppendBench().ask(append('s', [1]), AbortSignal.abort(reason));
      await settle();
      expect(ended.answer).toBe('NOT_SERVING');
    },
  );

  it.each(['queued', 'loading'])('while %s cancels the append: nothing of it is committed', async (when) => {
    const bench = new AppendBench();
    bench.ask(append('busy', [0]));
    await settle();
    if (when === 'loading') await bench.load();
    const caller = new AbortController();
    const gone = bench.ask(append('s', [1]), caller.signal);
    const after = bench.ask(append('s', [2], NO_STREAM));
    if (when === 'loading') await settle();
    caller.abort();
    await settle();
    expect(gone.answer).toBe('CANCELLED');
    for (let n = 0; n < 3; n++) await bench.load();
    for (let n = 0; n < 3; n++) await bench.commit();
    expect(after.answer).toEqual(accepted(0, 1));
    expect(bench.store.log.map((one) => one.streamId)).toEqual(['busy', 's']);
  });

  it('before the call cancels it, and a timeout is distinguished', async () => {
    const bench = new AppendBench();
    expect(await answerOf(bench.ask(append('s', [1]), AbortSignal.abort()))).toBe('CANCELLED');
    const timeout = new DOMException('late', 'TimeoutError');
    const expired = new StoreError('DEADLINE_EXCEEDED', 'the deadline passed', { reason: 'of the call' });
    for (const reason of [timeout, expired]) {
      expect(await answerOf(bench.ask(append('s', [1]), AbortSignal.abort(reason)))).toBe('DEADLINE_EXCEEDED');
    }
  });

  it('after the decision only ends the wait', async () => {
    const bench = new AppendBench();
    const caller = new AbortController();
    const gone = bench.ask(append('s', [1]), caller.signal);
    const other = bench.ask(append('s', [2], at(0)), caller.signal);
    await bench.load();
    caller.abort();
    await settle();
    expect([gone.answer, other.answer]).toEqual(['OUTCOME_UNKNOWN', 'OUTCOME_UNKNOWN']);
    await bench.commit();
    expect(bench.store.log).toHaveLength(2);
  });
});

describe('stopping', () => {
  it('rejects new appends, finishes the admitted ones, then resolves', async () => {
    const bench = new AppendBench();
    const first = bench.ask(append('s', [1]));
    await bench.load();
    const second = bench.ask(append('s', [2]));
    let stopped = false;
    const stopping = bench.pipeline.stop().then(() => (stopped = true));
    expect(await answerOf(bench.ask(append('s', [3])))).toBe('NOT_SERVING');
    await bench.load();
    await bench.commit();
    expect(stopped).toBe(false);
    await bench.commit();
    await stopping;
    expect([first.answer, second.answer]).toEqual([accepted(0, 0), accepted(1, 1)]);
  });
});

it.each([
  [12, 2],
  [13, 3],
  [400, 6],
])('after a commit of %d ms, up to %d groups are in flight', async (millis, groups) => {
  const bench = new AppendBench({ extraGroupsMax: 4 });
  for (let n = 0; n < 10; n++) {
    bench.ask(append(`s${n}`, [n]));
    await bench.load();
    if (n > 0) continue;
    bench.clock.advance(millis);
    await bench.commit();
  }
  expect(bench.store.commits).toHaveLength(groups);
});
