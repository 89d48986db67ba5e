// The SDK when its connection is cut: no event is lost, duplicated or reordered.
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { AppendResult } from '../../../src/domain/append.ts';
import { eventually } from '../../support/eventually.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import type { GrpcService } from '../../support/grpc/grpc-service.ts';
import { Cutter } from '../../support/net/connection-cutter.ts';

const quick = { firstBackoffMillis: 5, longestBackoffMillis: 50 };

describe('a client whose connection is cut', () => {
  let service: GrpcService;
  let cutter: Cutter;
  let client: GraveyarClient;
  beforeEach(async () => {
    service = await startService();
    const between = await Cutter.before(service.port);
    cutter = between.cutter;
    client = new GraveyarClient(between.address, quick);
  });
  afterEach(async () => {
    client.close();
    cutter.stop();
    await service.stop();
  });

  const types = async (streamId: string): Promise<string[]> =>
    (await service.client().readStream(streamId).toArray()).map(({ type }) => type);

  it('appends each event once, despite retries', async () => {
    const appends = Array.from({ length: 200 }, async (_, n) => {
      if (n % 40 === 0) cutter.cut();
      const result = await client.append(`s-${n % 7}`, [{ type: `t${n}` }]);
      if (n % 30 === 0) cutter.cut();
      return result;
    });
    const results = await Promise.all(appends);
    expect(new Set(results.map(({ firstPosition }) => firstPosition)).size).toBe(200);
    const all = await service.client().readAll().toArray();
    expect(all.map(({ type }) => type).sort()).toEqual(Array.from({ length: 200 }, (_, n) => `t${n}`).sort());
    for (const [n, { firstPosition }] of results.entries()) expect(all[firstPosition]?.type).toBe(`t${n}`);
  });

  it('gets the events of its consumer again, although the server has not noticed the cut', async () => {
    await client.groups.create('g', { settings: { acknowledgeMillis: 600_000, firstRetryMillis: 1 } });
    await client.append('s', [{ type: 'held' }]);
    const deliveries = client.deliveries('g');
    await deliveries.next();
    cutter.cutAtClient();
    // The server's own pings would end the old call after 50 s.
    expect(await deliveries.next()).toMatchObject({ event: { type: 'held' } });
    expect((await client.groups.get('g')).consumers).toHaveLength(1);
    await deliveries.close();
  }, 25_000);

  it('keeps the order of a session', async () => {
    const session = client.session({ window: 16 });
    const results: Promise<AppendResult>[] = [];
    for (let n = 0; n < 1_000; n++) {
      await session.ready();
      if (n % 200 === 100) cutter.cut();
      results.push(session.append('ordered', [{ type: `t${n}` }], { expectedVersion: n === 0 ? 'no-stream' : n - 1 }));
    }
    const revisions = (await Promise.all(results)).map(({ firstRevision }) => firstRevision);
    await session.close();
    expect(cutter.cuts).toBe(5);
    expect(revisions).toEqual(Array.from({ length: 1_000 }, (_, n) => n));
    expect(await types('ordered')).toEqual(Array.from({ length: 1_000 }, (_, n) => `t${n}`));
  });

  it('resumes reads in both directions, and respects the limit', async () => {
    const events = Array.from({ length: 3_000 }, (_, n) => ({ type: `t${n}`, data: Buffer.alloc(2_000) }));
    await service.client().append('long', events);
    for (const direction of ['forwards', 'backwards'] as const) {
      const before = cutter.cuts;
      const seen: number[] = [];
      for await (const event of client.readStream('long', { direction, limit: 2_990 })) {
        seen.push(event.revision);
        if (seen.length === 10 || seen.length === 2_500) cutter.cut();
      }
      expect(cutter.cuts).toBe(before + 2);
      const expected = Array.from({ length: 2_990 }, (_, n) => (direction === 'forwards' ? n : 2_999 - n));
      expect(seen).toEqual(expected);
    }
    const positions: number[] = [];
    for await (const event of client.readAll({ from: 100 })) {
      positions.push(event.position);
      if (positions.length === 700) cutter.cut();
    }
    expect(positions).toEqual(Array.from({ length: 2_900 }, (_, n) => n + 100));
  });

  it.each([
    ['a stream', { stream: 'live' }],
    ['all', { filter: { kind: 'stream-prefix', prefix: 'live' } }],
  ] as const)('resumes a subscription to %s without gap or duplicate', async (_name, target) => {
    const writer = service.client();
    const total = 400;
    const abort = new AbortController();
    const writing = (async () => {
      for (let n = 0; n < total; n++) {
        await writer.append(n % 2 === 0 ? 'live' : 'other', [{ type: `t${n}` }]);
        if (n % 90 === 50) cutter.cut();
      }
    })();
    const seen: string[] = [];
    const reason = new Error('seen all');
    const reading = (async () => {
      for await (const event of client.subscribe(target, { signal: abort.signal })) {
        seen.push(event.type);
        if (event.type === `t${total - 2}`) abort.abort(reason);
      }
    })();
    await expect(reading).rejects.toBe(reason);
    await writing;
    expect(seen).toEqual(Array.from({ length: total / 2 }, (_, n) => `t${n * 2}`));
  });

  it('still gets system events after a subscription to the end of an empty store was cut', async () => {
    const abort = new AbortController();
    const subscription = client.subscribe({ after: 'end', includeSystem: true }, { signal: abort.signal }).messages();
    while ((await subscription.next()).value?.kind !== 'caught-up');
    cutter.cut();
    await service.client().setStreamMetadata('s', { maxCount: 1 });
    let types: string[] = [];
    while (types.length === 0) {
      const { value } = await subscription.next();
      if (value?.kind === 'events') types = value.events.map(({ type }) => type);
    }
    expect(types).toEqual(['$metadata']);
    await subscription.return();
  });

  it.each(['live', 'absent'])('misses no event after it subscribed to the end of %s', async (streamId) => {
    const writer = service.client();
    await writer.append('live', [{ type: 'before' }]);
    for (const target of [{ stream: streamId, after: 'end' }, { after: 'end' }] as const) {
      const abort = new AbortController();
      const subscription = client.subscribe(target, { signal: abort.signal }).messages();
      const kinds: string[] = [];
      for (let kind = ''; kind !== 'caught-up'; kinds.push(kind))
        kind = (await subscription.next()).value?.kind ?? 'end';
      expect(kinds).toEqual(['confirmed', 'caught-up']);
      cutter.cut();
      await writer.append(streamId, [{ type: 'after' }]);
      let types: string[] = [];
      while (types.length === 0) {
        const { value } = await subscription.next();
        if (value?.kind === 'events') types = value.events.map(({ type }) => type);
      }
      expect(types).toEqual(['after']);
      await subscription.return();
    }
    await eventually('the subscriptions to end', () => service.server.liveCalls === 0);
  });
});
