/**
 * The contract of subscriptions, as a suite that runs on any store, embedded or over gRPC. It is
 * written against the interface of the pipeline, to which clients are adapted. Nothing else may
 * write while it runs. Open the subject with {@link subscriptionContractSettings}.
 */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { ProposedEvent } from '../../src/domain/event.ts';
import type { Filter } from '../../src/domain/query/filter.ts';
import type { EventPipeline, SubscriptionStart, SubscriptionTarget } from '../../src/pipeline/event-pipeline.ts';
import type { SubscriptionSettings } from '../../src/pipeline/subscribe/subscription-settings.ts';
import { collectEvents } from '../support/pipeline/decoded-batch.ts';
import { ANY, proposed } from '../support/events.ts';
import { nth } from '../support/nth.ts';
import { Subscriber } from '../support/pipeline/subscriber.ts';
import type { LoggedEvent } from '../support/pipeline/subscriber.ts';

/** The part of the pipeline that the suite uses. */
export type SubscriptionClient = Pick<EventPipeline, 'append' | 'subscribe' | 'readAll'>;

/** The subject of the suite. It may already contain events: the suite uses its own streams. */
export interface SubscriptionSubject {
  readonly client: SubscriptionClient;
  readonly close: () => Promise<void>;
}

/** Short checkpoint intervals, so that the suite does not have to wait. */
export const subscriptionContractSettings: Partial<SubscriptionSettings> = { checkpointMillis: 160 };

const SIGNAL = new AbortController().signal;
const end: SubscriptionStart = { kind: 'end' };
const FILTERS: readonly Filter[] = [
  { kind: 'stream-prefix', prefix: 'subscription-contract/a' },
  { kind: 'stream-regex', pattern: '/[bc]$' },
  { kind: 'type-prefix', prefix: 'p' },
  { kind: 'type-regex', pattern: 'ed$' },
  {
    kind: 'query',
    query: {
      items: [
        { types: ['paid'], tags: [] },
        { types: [], tags: ['x', 'y'] },
      ],
    },
  },
];

/** Defines the suite. `name` is the name of the subject. */
export function subscriptionContract(name: string, open: () => Promise<SubscriptionSubject>): void {
  describe(`subscriptions on ${name}`, () => {
    let subject: SubscriptionSubject;
    let numbers = 6_000_000;
    /**
     * The events that the current test has written, in the order of positions, starting at `from`.
     */
    let log: LoggedEvent[] = [];
    let from: SubscriptionStart = { kind: 'beginning' };
    let endPosition = 0;

    async function write(streamId: string, events: readonly Partial<ProposedEvent>[]): Promise<void> {
      const full = events.map((event) => proposed(numbers++, event));
      const append = { streams: [{ streamId, events: full, expectedVersion: ANY }], condition: null };
      const result = nth(await subject.client.append(append, SIGNAL), 0);
      full.forEach(({ type, tags }, n) => {
        log.push({ streamId, type, tags, revision: result.firstRevision + n, position: result.firstPosition + n });
      });
      endPosition = result.lastPosition + 1;
    }

    /**
     * Resolves when all acknowledged events are visible, so that a subscription from the end starts
     * after them.
     */
    async function settled(): Promise<void> {
      const consistency = { kind: 'linearizable' } as const;
      await collectEvents(
        subject.client.readAll({ direction: 'backwards', from: null, limit: 1, filter: null, consistency }, SIGNAL),
      );
    }

    async function writeSome(appends: number): Promise<void> {
      for (let n = 0; n < appends; n++) {
        const events = Array.from({ length: (n % 3) + 1 }, (_, i) => ({
          type: nth(['placed', 'paid', 'shipped', 'rare'], (n + i) % 4),
          tags: ['x', 'y', 'z'].filter((_tag, bit) => ((n + i) >> bit) % 2 === 0),
        }));
        await write(`subscription-contract/${nth(['a', 'ab', 'b', 'c'], n % 4)}`, events);
      }
    }

    const subscribe = (target: SubscriptionTarget): Subscriber =>
      new Subscriber(subject.client, target, log, () => endPosition);
    const toAll = (filter: Filter | null, start = from): Subscriber => subscribe({ kind: 'all', filter, start });

    function closeAll(ones: readonly Subscriber[]): void {
      for (const one of ones) one.abort.abort(new Error('done'));
    }

    beforeAll(async () => {
      subject = await open();
    });
    afterAll(async () => {
      await subject.close();
    });
    beforeEach(async () => {
      log = [];
      await write('subscription-contract/between', [{}]);
      from = { kind: 'after', value: endPosition - 1 };
      log = [];
    });

    it('deliver existing events and then new ones for every kind of target, without gap or duplicate', async () => {
      await writeSome(12);
      await settled();
      const ones = [null, ...FILTERS].map((filter) => toAll(filter));
      await Promise.all(ones.map((one) => one.pullUntil('caught-up')));
      for (const one of ones) expect(one.positions).toEqual(one.wanted);
      await writeSome(12);
      await Promise.all(ones.map((one) => one.pullAll()));
      for (const one of ones) {
        expect(one.wanted.length).toBeGreaterThan(0);
        expect(one.kinds.filter((kind) => kind === 'caught-up')).toHaveLength(1);
      }
      closeAll(ones);
    });

    it('catch up during continuous appends', async () => {
      await writeSome(30);
      const writing = new AbortController();
      const ones = [null, ...FILTERS].map((filter) => toAll(filter));
      const live = Promise.all(ones.map((one) => one.pullUntil('caught-up'))).then(() => {
        writing.abort();
      });
      while (!writing.signal.aborted) await writeSome(4);
      await live;
      await Promise.all(ones.map((one) => one.pullAll()));
      for (const one of ones) expect(one.positions).toEqual(one.wanted);
      closeAll(ones);
    });

    it('to a stream start at its first event, after a revision, or at the end', async () => {
      const streamId = `subscription-contract/own-${numbers}`;
      await write(streamId, [{}, {}, {}]);
      await settled();
      const starts: SubscriptionStart[] = [{ kind: 'beginning' }, { kind: 'after', value: 1 }, end];
      const ones = starts.map((start) => subscribe({ kind: 'stream', streamId, start }));
      await Promise.all(ones.map((one) => one.pullUntil('caught-up')));
      await write('subscription-contract/a', [{}]);
      await write(streamId, [{}, {}]);
      await Promise.all(ones.map((one) => one.pullAll()));
      expect(ones.map((one) => one.positions.length)).toEqual([5, 3, 2]);
      closeAll(ones);
    });

    it('fail beyond the end of the store or stream, with an error that names the end', async () => {
      const streamId = `subscription-contract/short-${numbers}`;
      await write(streamId, [{}, {}]);
      await settled();
      const after = (value: number): SubscriptionStart => ({ kind: 'after', value });
      const standing = [toAll(null, after(endPosition - 1)), subscribe({ kind: 'stream', streamId, start: after(1) })];
      for (const one of standing) expect(await one.pull()).toMatchObject({ kind: 'confirmed' });
      closeAll(standing);
      const beyond = { requested: endPosition, end: endPosition };
      const refused = [
        [toAll(null, after(endPosition)), { streamId: null, ...beyond }],
        [subscribe({ kind: 'stream', streamId, start: after(2) }), { streamId, requested: 2, end: 2 }],
        [
          subscribe({ kind: 'stream', streamId: `${streamId}-none`, start: after(0) }),
          { streamId: `${streamId}-none`, requested: 0, end: 0 },
        ],
      ] as const;
      for (const [one, details] of refused) {
        expect(await one.pull()).toBeNull();
        expect(one.failure).toMatchObject({ code: 'BEYOND_END', details });
      }
    });

    it('to a missing stream wait for its first event', async () => {
      const streamId = `subscription-contract/later-${numbers}`;
      const one = subscribe({ kind: 'stream', streamId, start: { kind: 'beginning' } });
      await one.pullUntil('caught-up');
      await write(streamId, [{}, {}]);
      await one.pullAll();
      expect(one.positions).toHaveLength(2);
      closeAll([one]);
    });

    it('from the end deliver every event after their confirmation, even to a late reader', async () => {
      await writeSome(3);
      await settled();
      const ones = [toAll(null, end), toAll(nth(FILTERS, 0), end)];
      for (const one of ones) expect(await one.pull()).toMatchObject({ kind: 'confirmed' });
      const before = log.length;
      await writeSome(8);
      await Promise.all(ones.map((one) => one.pullAll()));
      expect(ones[0]?.positions).toHaveLength(log.length - before);
      closeAll(ones);
    });

    it('report their position in checkpoints while no event matches', async () => {
      await settled();
      const none: Filter = { kind: 'type-prefix', prefix: 'subscription-contract-none' };
      const one = toAll(none);
      await one.pullUntil('caught-up');
      await write('subscription-contract/a', [{}, {}]);
      // There may be two checkpoints, because the position moves.
      for (;;) {
        const message = await one.pullUntil('checkpoint');
        if (message.kind === 'checkpoint' && message.position === endPosition - 1) break;
      }
      expect(one.positions).toEqual([]);
      closeAll([one]);
    });

    it('can resume after the last delivered position, without gap or duplicate', async () => {
      await writeSome(20);
      const filter = nth(FILTERS, 3);
      const first = toAll(filter);
      await first.pullUntil('events');
      const last = nth(first.positions, first.positions.length - 1);
      closeAll([first]);
      await writeSome(5);
      const second = toAll(filter, { kind: 'after', value: last });
      await second.pullAll();
      expect([...first.positions, ...second.positions]).toEqual(toAll(filter).wanted);
      closeAll([second]);
    });

    it('lose no event when the consumer is slow', async () => {
      const one = toAll(null);
      await one.pullUntil('caught-up');
      for (let n = 0; n < 40; n++) await write('subscription-contract/a', [{ data: new Uint8Array(50_000) }]);
      await one.pullAll();
      expect(one.positions).toHaveLength(40);
      closeAll([one]);
    });

    it('reject a pattern that is not RE2, with the name of the field', async () => {
      const target = { kind: 'all', filter: { kind: 'stream-regex', pattern: '(' }, start: end } as const;
      const messages = subject.client.subscribe(target, SIGNAL)[Symbol.asyncIterator]();
      await expect(messages.next()).rejects.toMatchObject({
        code: 'INVALID_ARGUMENT',
        details: { field: 'filter.stream_regex' },
      });
    });

    it('end when the caller aborts', async () => {
      const one = toAll(null);
      await one.pullUntil('caught-up');
      const pull = one.pull();
      one.abort.abort(new Error('enough'));
      expect(await pull).toBeNull();
      expect(one.failure).not.toBeNull();
    });
  });
}
