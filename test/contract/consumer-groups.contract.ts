/**
 * The contract of consumer groups, as a suite that runs on any store, through the SDK: what
 * consumers get, and what happens to what they leave.
 */
import { once } from 'node:events';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { GroupExistsError, GroupNotFoundError, InvalidArgumentError } from '../../src/client/index.ts';
import type {
  Delivery,
  GraveyarClient,
  NewEvent,
  ParkedEvent,
  RecordedEvent,
  Refusal,
  Worker,
} from '../../src/client/index.ts';
import { eventually } from '../support/eventually.ts';

/** A store that serves clients. */
export interface GroupsSubject {
  /** A new client, which the subject closes at the end. */
  readonly client: () => GraveyarClient;
  /** Makes another leader run the consumer groups, or lets the only one begin again. */
  readonly changeLeader: () => Promise<void>;
  readonly close: () => Promise<void>;
}

const event = (n: number): NewEvent => ({ type: 'numbered', data: n });
const numberOf = (one: RecordedEvent): unknown => one.json();

async function appendNumbers(
  client: GraveyarClient,
  streams: readonly string[],
  count: number,
  first = 0,
): Promise<void> {
  for (let n = first; n < first + count; n++) for (const stream of streams) await client.append(stream, [event(n)]);
}

/** Ends what a test has begun, before its store closes. */
const atEnd: (() => unknown)[] = [];

/** Consumes until the test ends. */
function workerOfTest(worker: Worker): void {
  atEnd.push(() => worker.stop());
}

/** Defines the suite. */
export function consumerGroupsContract(title: string, open: () => Promise<GroupsSubject>): void {
  describe(`a consumer group on ${title}`, () => {
    let subject: GroupsSubject;
    let client: GraveyarClient;
    beforeEach(async () => {
      subject = await open();
      client = subject.client();
    });
    afterEach(async () => {
      for (const end of atEnd.splice(0)) await end();
      await subject.close();
    });

    it('is created once, described, changed and deleted', async () => {
      await client.groups.create('mailer', { filter: { kind: 'type-prefix', prefix: 'order-' } });
      await client.groups.create('audit', { stream: 'orders-1', settings: { strategy: 'single' } });
      await expect(client.groups.create('mailer')).rejects.toThrow(GroupExistsError);
      expect(await client.groups.get('mailer')).toMatchObject({
        name: 'mailer',
        source: { filter: { kind: 'type-prefix', prefix: 'order-' }, includeSystem: false },
        settings: { strategy: 'ordered', parkedPolicy: 'hold', inFlightMax: 100, retriesMax: 10 },
        consumers: [],
        settledUntil: null,
      });
      await client.groups.update('mailer', { retriesMax: 3 });
      expect((await client.groups.get('mailer')).settings).toMatchObject({ retriesMax: 3, inFlightMax: 100 });
      const names: string[] = [];
      for await (const { name } of client.groups.list()) names.push(name);
      expect(names).toEqual(['audit', 'mailer']);
      await client.groups.delete('mailer');
      await client.groups.delete('mailer');
      await expect(client.groups.get('mailer')).rejects.toThrow(GroupNotFoundError);
      await expect(client.consume('mailer', () => undefined).finished).rejects.toThrow(GroupNotFoundError);
      await client.groups.create('mailer');
      expect((await client.groups.get('mailer')).settledUntil).toBeNull();
    });

    it('keeps its delay across a change of the leader, and counts what was removed meanwhile', async () => {
      await client.groups.create('g', { settings: { delayMillis: 3_600_000 } });
      const ages: number[] = [];
      const fail = ({ createdAt }: RecordedEvent): never => {
        ages.push(Date.now() - createdAt / 1000);
        throw new Error('not yet');
      };
      workerOfTest(client.consume('g', fail, { onError: () => ({ action: 'park' }) }));
      await appendNumbers(client, ['gone'], 1);
      await client.deleteStream('gone');
      await client.groups.update('g', { delayMillis: 300 });
      await appendNumbers(client, ['a'], 1);
      await subject.changeLeader();
      await expect.poll(() => client.groups.get('g')).toMatchObject({ parked: 1, lagEvents: 0, removedEvents: 1 });
      expect(Math.min(...ages.splice(0))).toBeGreaterThanOrEqual(300);
      // A parked event was due, so its replay does not wait.
      await client.groups.update('g', { delayMillis: 3_600_000 });
      await client.groups.replay('g');
      await eventually('the replayed event', () => ages.length > 0);
    });

    it('delivers each event at its due time, through a change of the leader', async () => {
      await client.groups.create('g', { settings: { dueAt: { metadata: 'at' } } });
      const timed = (millis: number): NewEvent => ({
        type: 'timed',
        metadata: { at: new Date(Date.now() + millis).toISOString() },
      });
      const early: number[] = [];
      const revisions = new Set<number>();
      const note = (one: RecordedEvent): void => {
        const { at } = JSON.parse(Buffer.from(one.metadata).toString()) as { at: string };
        if (Date.now() < Date.parse(at)) early.push(one.revision);
        revisions.add(one.revision);
      };
      await client.append('gone', [timed(3_000_000)]);
      await client.deleteStream('gone');
      await client.append('a', [timed(3_600_000), timed(900), timed(600), timed(-5000), { type: 'untimed' }]);
      const worker = client.consume('g', note);
      workerOfTest(worker);
      await subject.changeLeader();
      const settled = { waitingEvents: 1, lagEvents: 0, parked: 1, removedEvents: 1 };
      await expect.poll(() => client.groups.get('g'), { timeout: 30_000 }).toMatchObject(settled);
      expect([early, [...revisions].toSorted((a, b) => a - b)]).toEqual([[], [1, 2, 3]]);
      expect(await client.groups.seek('g', { after: 'start' })).toMatchObject({ repeatedMax: 4, parkedAgain: 1 });
      await expect.poll(() => client.groups.get('g'), { timeout: 30_000 }).toMatchObject(settled);
      await worker.stop();
      await client.groups.delete('g');
    });

    it('names an invalid setting', async () => {
      const refused = client.groups.create('g', { settings: { inFlightMax: 1001 } });
      await expect(refused).rejects.toBeInstanceOf(InvalidArgumentError);
      await expect(refused).rejects.toMatchObject({ field: 'settings.in_flight_max', limit: '1 to 1,000' });
      const huge = client.groups.create('g', { settings: { retriesMax: 2 ** 32 } });
      await expect(huge).rejects.toMatchObject({ field: 'settings.retriesMax' });
      const both = client.groups.create('g', { stream: 'a', filter: { kind: 'type-prefix', prefix: 'b' } });
      await expect(both).rejects.toMatchObject({ field: 'filter' });
    });

    it('retries after any delay that a policy computes', async () => {
      await client.groups.create('g', { stream: 'a', settings: { firstRetryMillis: 1 } });
      await appendNumbers(client, ['a'], 1);
      const delays = [1.5, -1, NaN, 3_600_000];
      const worker = client.consume('g', () => Promise.reject(new Error('never')), {
        onError: () => ({ action: 'retry', delayMillis: delays.shift() ?? 0 }),
      });
      await eventually(
        'the longest delay',
        async () => delays.length === 0 && (await client.groups.get('g')).delayed === 1,
      );
      await worker.stop();
      expect(worker.metrics.failed).toBe(4);
    });

    it('follows a policy that is asynchronous, whatever the handler throws', async () => {
      await client.groups.create('g');
      await appendNumbers(client, ['a'], 1);
      const withoutText = Object.create(null) as Error;
      const onError = (): Promise<Refusal> => Promise.resolve({ action: 'park' });
      workerOfTest(client.consume('g', () => Promise.reject(withoutText), { onError }));
      await eventually('the event is parked', async () => (await client.groups.get('g')).parked === 1);
      expect((await client.groups.get('g')).redeliveries).toBe(0);
    });

    it('stops a worker whose policy is invalid, and keeps the event', async () => {
      await client.groups.create('g', { settings: { firstRetryMillis: 1 } });
      await appendNumbers(client, ['a'], 1);
      const onError = (): Refusal => ({ action: 'prak' }) as unknown as Refusal;
      const worker = client.consume('g', () => Promise.reject(new Error('never')), { onError });
      await expect(worker.finished).rejects.toMatchObject({ field: 'refusal.action' });
      const deliveries = client.deliveries('g');
      atEnd.push(() => deliveries.close());
      const delivery = await deliveries.next();
      expect(delivery?.event.revision).toBe(0);
    });

    it('delivers the events of each stream in order, and continues where it stopped', async () => {
      await appendNumbers(client, ['in-order-a', 'in-order-b'], 5);
      await client.groups.create('all', { filter: { kind: 'stream-prefix', prefix: 'in-order-' } });
      const seen: Record<string, unknown[]> = { a: [], b: [] };
      const consume = (): Worker =>
        client.consume('all', (one) => {
          seen[one.streamId.slice(-1)]?.push(numberOf(one));
        });
      const worker = consume();
      await eventually('the first events', () => seen['a']?.length === 5 && seen['b']?.length === 5);
      await worker.stop();
      await appendNumbers(client, ['in-order-a'], 2);
      workerOfTest(consume());
      await eventually('the new events', () => seen['a']?.length === 7);
      expect(seen).toEqual({ a: [0, 1, 2, 3, 4, 0, 1], b: [0, 1, 2, 3, 4] });
    });

    it('gives the events of a consumer that is gone to another one, at once', async () => {
      await client.groups.create('g');
      await client.append('a', [event(1)]);
      const dying = subject.client();
      const held = await dying.deliveries('g').next();
      expect(held?.attempt).toBe(1);
      const other = client.deliveries('g');
      atEnd.push(() => other.close());
      const next = other.next();
      dying.close();
      const again = await next;
      expect([again?.event.json(), again?.attempt]).toEqual([1, 2]);
      again?.acknowledge();
      held?.acknowledge();
      await eventually('the checkpoint', async () => (await client.groups.get('g')).settledUntil !== null);
    });

    it('lets a worker leave that is stopped while it joins', async () => {
      await client.groups.create('g');
      await client.consume('g', () => undefined).stop();
      expect((await client.groups.get('g')).consumers).toEqual([]);
    });

    it('delivers again what a handler refuses, then parks it', async () => {
      await client.groups.create('g', {
        stream: 'a',
        settings: { retriesMax: 2, firstRetryMillis: 1, parkedPolicy: 'continue' },
      });
      await appendNumbers(client, ['a'], 2);
      const attempts: number[] = [];
      const worker = client.consume('g', (one, { attempt }) => {
        if (numberOf(one) !== 0) return;
        attempts.push(attempt);
        throw new Error('never');
      });
      workerOfTest(worker);
      await eventually('the event is parked', async () => (await client.groups.get('g')).settledUntil === 1);
      expect(attempts).toEqual([1, 2, 3]);
      expect(await client.groups.get('g')).toMatchObject({ parked: 1, redeliveries: 2, lagEvents: 0, lagMillis: 0 });
      expect(worker.metrics).toEqual({ handled: 1, failed: 3, repeated: 2, running: 0 });
    });

    it('delivers an event again whose handler does not return in time', async () => {
      await client.groups.create('g', { stream: 'a', settings: { firstRetryMillis: 1 } });
      await appendNumbers(client, ['a'], 1);
      const attempts: number[] = [];
      const handle = (_one: RecordedEvent, { attempt }: Delivery): unknown => {
        attempts.push(attempt);
        return attempt === 1 ? new Promise(() => undefined) : null;
      };
      workerOfTest(client.consume('g', handle, { concurrency: 1, handlerMillisMax: 20 }));
      await eventually('the event is settled', async () => (await client.groups.get('g')).settledUntil === 0);
      expect(attempts).toEqual([1, 2]);
    });

    it('tells a handler that its event may be delivered again, and tells the worker why', async () => {
      await client.groups.create('g');
      await appendNumbers(client, ['a'], 1);
      const [signals, reasons]: [AbortSignal[], string[]] = [[], []];
      const handle = (_one: RecordedEvent, { signal }: Delivery): unknown =>
        signals.push(signal) === 1 ? once(signal, 'abort') : null;
      workerOfTest(client.consume('g', handle, { onInterruption: ({ message }) => reasons.push(message) }));
      await eventually('the first delivery', () => signals.length === 1);
      await client.groups.update('g', { retriesMax: 1 });
      await eventually('the second delivery', () => signals.length === 2);
      expect(signals.map(({ aborted }) => aborted)).toEqual([true, false]);
      expect(reasons[0]).toContain('have changed');
    });

    it('begins where it is told to', async () => {
      await appendNumbers(client, ['a', 'b'], 1);
      // Appends within one millisecond have the same time.
      const appendedAt = Date.now();
      await eventually('the next millisecond', () => Date.now() > appendedAt);
      await appendNumbers(client, ['a', 'b'], 2, 1);
      const created = await client.readStream('a', { from: 1, limit: 1 }).toArray();
      const time = { createdAt: created[0]?.createdAt ?? 0 };
      await client.groups.create('end', { after: 'end' });
      await client.groups.create('end of stream', { stream: 'a', after: 'end' });
      await client.groups.create('revision', { stream: 'a', after: 0 });
      await client.groups.create('position', { after: 3 });
      await client.groups.create('time', { after: time });
      await client.groups.create('time in stream', { stream: 'b', after: time });
      await expect(client.groups.create('beyond', { stream: 'a', after: 99 })).rejects.toThrow('beyond the end');
      await client.append('a', [event(9)]);
      const first = async (group: string): Promise<unknown> => {
        const deliveries = client.deliveries(group);
        const delivery = await deliveries.next();
        await deliveries.close();
        return delivery?.event.position;
      };
      const found = [];
      for (const group of ['end', 'end of stream', 'revision', 'position', 'time', 'time in stream']) {
        found.push(await first(group));
      }
      // Positions 0 to 5 are a0 b0 a1 b1 a2 b2; the events of the groups follow.
      expect(found.map((position) => (Number(position) > 5 ? 'new' : position))).toEqual(['new', 'new', 2, 4, 2, 3]);
    });

    it('goes on with another leader after the last checkpoint', async () => {
      await client.groups.create('moving', { stream: 'moving', settings: { checkpointEvents: 1 } });
      await appendNumbers(client, ['moving'], 4);
      const seen: unknown[] = [];
      workerOfTest(client.consume('moving', (one) => void seen.push(numberOf(one))));
      await eventually(
        'a checkpoint',
        async () => seen.length === 4 && (await client.groups.get('moving')).lagEvents === 0,
      );
      await subject.changeLeader();
      await appendNumbers(client, ['moving'], 6, 4);
      await eventually('the last event', () => seen.at(-1) === 9);
      // Events that were not in the last checkpoint are delivered again.
      expect([...new Set(seen)]).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
    });

    it('keeps parked events, and replays or discards them', async () => {
      await client.groups.create('g', { stream: 'a', settings: { parkedPolicy: 'hold' } });
      await appendNumbers(client, ['a'], 4);
      let isBroken = true;
      const seen: unknown[] = [];
      const onError = (): Refusal => ({ action: 'park' });
      const handle = (one: RecordedEvent): void => {
        if (isBroken) throw new Error('broken');
        seen.push(numberOf(one));
      };
      workerOfTest(client.consume('g', handle, { onError }));
      await eventually('all are parked', async () => (await client.groups.get('g')).parked === 4);
      const parked: ParkedEvent[] = [];
      for await (const one of client.groups.parked('g')) parked.push(one);
      const held = 'an earlier event with the same key is parked';
      expect(parked.map(({ event, attempts, reason }) => [event?.json(), attempts, reason])).toEqual([
        [0, 1, 'broken'],
        [1, 0, held],
        [2, 0, held],
        [3, 0, held],
      ]);
      isBroken = false;
      expect(await client.groups.discard('g', { ids: [] })).toBe(0);
      expect(await client.groups.replay('g', { ids: [] })).toBe(0);
      expect(await client.groups.discard('g', { ids: [parked[1]?.id ?? -1] })).toBe(1);
      // The first one still holds its stream.
      await client.append('a', [event(4)]);
      await eventually('the new event is parked', async () => (await client.groups.get('g')).parked === 4);
      await subject.changeLeader();
      expect(await client.groups.replay('g', { before: new Date(0) })).toBe(0);
      expect(await client.groups.replay('g')).toBe(4);
      await eventually('all are handled', () => seen.length === 4);
      expect(seen).toEqual([0, 2, 3, 4]);
      await eventually('nothing is left', async () => (await client.groups.get('g')).lagEvents === 0);
      expect((await client.groups.get('g')).parked).toBe(0);
    });

    it('does not deliver what was deleted, and shows what was erased', async () => {
      await appendNumbers(client, ['doomed', 'personal'], 2);
      await client.groups.create('careful', { filter: { kind: 'stream-regex', pattern: '^(doomed|personal)$' } });
      await client.deleteStream('doomed');
      await client.eraseEvents('personal', [0], { reason: 'r' });
      const seen: unknown[] = [];
      workerOfTest(client.consume('careful', (one) => void seen.push([one.streamId, one.erased, one.json()])));
      await eventually('both events', () => seen.length === 2);
      expect(seen).toEqual([
        ['personal', true, undefined],
        ['personal', false, 1],
      ]);
    });
  });
}
