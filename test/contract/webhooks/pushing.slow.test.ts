// What a receiver gets, and what happens when it fails. Published packages verify every request.
import { randomBytes, randomUUID } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { SECRET, verified } from '../../support/webhooks/verify.ts';
import { listen, startReceiver, webhookScene } from '../../support/webhooks/webhook-scene.ts';

describe('a webhook', () => {
  it.each([1, 50])('keeps every byte, with up to %i events in a request', async (batchMax) => {
    const { client, receiver, create, settled } = await webhookScene();
    const json = ['{"id":9007199254740993,"price":1.10,"ü":"😀"}', ' [1]\n', '"text"', 'null', '0'];
    const other = ['{"open":', '1,"type":"forged"', '\ufeff{}', ' ', Buffer.of(0x22, 0xff, 0x22)].map((one) =>
      Buffer.from(one),
    );
    const id = randomUUID();
    for (const [n, text] of [...json, ...other, ''].entries()) {
      const data = Buffer.from(text);
      await client.append(`a "b"/ü ${n}`, [
        { id, type: 't', data, contentType: 'application/json', metadata: data, tags: ['a,b'] },
      ]);
    }
    await create({ batchMax }, { strategy: 'single' });
    await settled();
    const bodies = receiver.requests.map(({ body }) => body).join();
    for (const text of json) expect(bodies).toContain(`"data":${text}}`);
    for (const bytes of other) expect(bodies).toContain(`"data_base64":"${bytes.toString('base64')}"}`);
    const events = receiver.requests.flatMap((request) => request.events);
    expect(new Set(events.map((event) => event.id)).size).toBe(11);
    expect(receiver.requests).toHaveLength(batchMax === 1 ? 11 : 1);
    expect(events[0]).toMatchObject({
      subject: 'a "b"/ü 0',
      eventid: id,
      revision: '0',
      metadata: json[0],
      tags: '["a,b"]',
    });
    const times = (await Array.fromAsync(client.readAll())).map(({ createdAt }) => Math.floor(createdAt / 1000));
    expect(events.map(({ time = '' }) => Date.parse(time))).toEqual(times);
    expect(events[9]?.['metadatabase64']).toBe('Iv8i');
  });

  it('signs with both secrets during an overlap', async () => {
    const { client, receiver, create, append, settled, status } = await webhookScene();
    const secret = `whsec_${randomBytes(24).toString('base64')}`;
    await create();
    await client.groups.setWebhook('hook', { secret });
    await client.groups.ensure('hook', { webhook: { url: receiver.url, secret } });
    receiver.secret = secret;
    expect((await status()).webhook?.overlapMillis).toBeGreaterThan(23 * 3_600_000);
    await append('s', 'during');
    await settled();
    await client.groups.setWebhook('hook', { overlapMillis: 20 });
    await eventually('the end of the overlap', async () => (await status()).webhook?.overlapMillis === 0);
    await append('s', 'after');
    await settled();
    const [during, after] = receiver.requests.map(
      ({ body, headers }) =>
        () =>
          verified(body, headers, SECRET),
    );
    expect(during).not.toThrow();
    expect(after).toThrow('No matching signature');
  });

  it('is the only consumer, and leaves the progress when it is removed', async () => {
    const { client, create, append, settled, status } = await webhookScene();
    await create();
    await client.groups.ensure('hook');
    await append('s', 'pushed');
    await settled();
    await expect(Array.fromAsync(client.deliveries('hook'))).rejects.toThrow('takes no other consumers');
    await client.groups.removeWebhook('hook');
    await append('s', 'left');
    expect(await status()).toMatchObject({ lagEvents: 1, consumers: [], stall: null });
  });
});

describe('an outage', () => {
  it.each([429, 502, 503, 504, 500, 401, 404])('with status %i parks nothing', async (code) => {
    const { receiver, create, append, settled, stalled, status } = await webhookScene();
    await create();
    await append('s', 'before');
    await settled();
    receiver.answer = () => code;
    await append('s', 'first', 'second');
    await stalled(`HTTP ${code}`);
    await eventually('a retry', () => receiver.types().filter((type) => type === 'first').length > 1);
    receiver.answer = () => 200;
    await settled();
    expect(await status()).toMatchObject({ parked: 0, stall: null });
    expect(receiver.types().indexOf('second')).toBe(receiver.requests.length - 1);
    expect(new Set(receiver.requests.map(({ headers }) => headers['webhook-id'])).size).toBe(3);
  });

  it.each([1, 11])('parks nothing of %i streams although the receiver accepts what it knows', async (length) => {
    const { client, receiver, create, append, settled, status } = await webhookScene();
    receiver.answer = ({ body }) => (body.includes('known') ? 200 : 500);
    await create();
    await append('s', 'known');
    await settled();
    await client.transaction(Array.from({ length }, (_, n) => ({ streamId: `s${n}`, events: [{ type: 'new' }] })));
    await receiver.got(2 * length + 3);
    expect(await status()).toMatchObject({ parked: 0, stall: { reason: 'receiver' } });
  });

  it('ends although the receiver is too slow for a whole batch', async () => {
    const { receiver, create, append, settled, parked } = await webhookScene();
    receiver.answer = ({ events }) => (events.length > 1 ? 504 : 200);
    await append('s', 'a', 'b', 'c', 'd');
    await create({ batchMax: 4 }, { strategy: 'single' });
    await settled();
    expect(await parked()).toEqual([]);
  });

  it('ends by itself, and what was erased meanwhile is not pushed', async () => {
    const { client, receiver, create, append, settled, stalled } = await webhookScene();
    receiver.server.close();
    await create();
    await append('s', 'erased', 'kept', 'erased');
    await stalled('connection refused');
    await client.eraseEvents('s', [0, 2], { reason: 'a test' });
    await listen(receiver.server, receiver.port);
    await settled();
    expect(receiver.types()).toEqual(['kept']);
  });

  it('lasts as long as Retry-After says, for all streams', async () => {
    const { receiver, create, append, settled } = await webhookScene();
    receiver.answer = (_, response) =>
      receiver.requests.length > 1 ? 200 : response.writeHead(429, { 'retry-after': '0.3' }).end();
    await Promise.all([append('a', 't'), append('b', 't')]);
    await create({ requestsMax: 1 });
    await settled();
    const [first = 0, second = 0] = receiver.requests.map(({ at }) => at);
    expect(second - first).toBeGreaterThanOrEqual(300);
  });

  it.each(['ordered', 'round-robin'] as const)('of one event lets others pass, with %s', async (strategy) => {
    const { client, receiver, create, append, stalled, settled, parked } = await webhookScene();
    receiver.answer = ({ body }) => (body.includes('hangs') ? null : 200);
    await create({ requestsMax: 1 }, { acknowledgeMillis: 100, strategy });
    await append('a', 'hangs');
    await stalled('no answer within 100 ms');
    await append('b', 'passes');
    await eventually('the other event', () => receiver.types().includes('passes'));
    expect(await parked()).toEqual([]);
    await client.groups.setWebhook('hook', { refusals: [408] });
    await settled();
    expect(await parked()).toContainEqual(['hangs', 'no answer within 100 ms']);
  });

  it('of one receiver does not delay another, which answers without end', async () => {
    const { client, receiver, create, append, settled } = await webhookScene();
    const silent = await startReceiver();
    silent.answer = () => null;
    await client.groups.create('silent', { webhook: { url: silent.url, secret: SECRET } });
    receiver.answer = (_, response) => {
      const more = (): boolean => response.write(Buffer.alloc(100_000));
      response.on('drain', more);
      more();
    };
    await create();
    await append('s', 'a', 'b');
    await Promise.all([settled(), silent.got(1)]);
    expect([receiver.types(), silent.types()]).toEqual([['a', 'b'], ['a']]);
    silent.server.close().closeAllConnections();
  });
});

describe('a refused event', () => {
  it.each([422, 500])('with status %i is the only one of its batch that is parked', async (code) => {
    const { client, receiver, create, append, settled, parked } = await webhookScene();
    receiver.answer = ({ body }, response) => (body.includes('"bad"') ? response.writeHead(code).end('no\nway') : 200);
    await Promise.all(Array.from({ length: 40 }, (_, n) => append(`s${n}`, n === 7 ? 'bad' : 'good', 'later')));
    await create({ batchMax: 30, requestsMax: 2 }, { retriesMax: 2, parkedPolicy: 'continue' });
    await eventually('a parked event', async () => {
      await append('traffic', 'other');
      return (await parked()).length > 0;
    });
    await settled();
    expect(await parked()).toEqual([['bad', `HTTP ${code}: no\\nway`]]);
    const accepted = receiver.requests.flatMap(({ body, events }) => (body.includes('"bad"') ? [] : events));
    expect(new Set(accepted.filter(({ type }) => type !== 'other').map(({ id }) => id)).size).toBe(79);
    receiver.answer = () => 200;
    receiver.requests.length = 0;
    await client.groups.replay('hook');
    await settled();
    expect(receiver.types()).toEqual(['bad']);
  });

  it('waits in a lone stream, until the receiver accepts a new event', async () => {
    const { receiver, create, append, settled, stalled, parked } = await webhookScene();
    receiver.answer = ({ body }, response) =>
      body.includes('"bad"') ? response.writeHead(500).end(`x${'😀'.repeat(256)}`) : 200;
    await create({}, { parkedPolicy: 'continue' });
    await append('s', 'good', 'bad', 'last');
    await stalled('add 500');
    await eventually('the event after it', async () => {
      await append('traffic', 'other');
      return receiver.types().includes('last');
    });
    await settled();
    expect(await parked()).toEqual([['bad', `HTTP 500: x${'😀'.repeat(127)}`]]);
  });
});
