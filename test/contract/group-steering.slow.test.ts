// What an engineer does to a consumer group after an outage, through the SDK and the CLI.
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { GraveyarClient, NewGroup } from '../../src/client/index.ts';
import { StoreError } from '../../src/domain/errors.ts';
import { ConsumerGroups } from '../../src/jobs/consumer-groups/consumer-groups.ts';
import { systemClock } from '../../src/lib/clock.ts';
import { serviceOfTest } from '../support/grpc/service-of-test.ts';
import { runInProcess } from '../support/processes/in-process.ts';
import { startSecured } from '../support/security/secured-service.ts';
import { webhookScene } from '../support/webhooks/webhook-scene.ts';

const FUTURE = new Date('2100-01-01T00:00:00Z');

/** A consumer group `g`, whose consumer fails for the types in `failing`. */
async function consumed(client: GraveyarClient, group: NewGroup = {}) {
  await client.groups.create('g', {
    ...group,
    settings: { retriesMax: 0, parkedPolicy: 'continue', ...group.settings },
  });
  const failing = new Set(['bad', 'worse']);
  const handled: string[] = [];
  const worker = client.consume('g', ({ streamId, revision, type }) => {
    if (failing.has(type)) throw new Error(`cannot handle ${type}`);
    handled.push(`${streamId}${revision}`);
  });
  onTestFinished(() => worker.stop());
  const settled = () => expect.poll(() => client.groups.get('g')).toMatchObject({ lagEvents: 0, replaying: 0 });
  const append = (stream: string, ...types: string[]) =>
    client.append(
      stream,
      types.map((type) => ({ type })),
    );
  const parked = async (filter = {}) =>
    (await Array.fromAsync(client.groups.parked('g', filter))).map(
      ({ event }) => `${event?.streamId}${event?.revision}`,
    );
  return { client, groups: client.groups, failing, handled, settled, append, parked, worker };
}

async function scene(group: NewGroup = {}) {
  const service = await serviceOfTest();
  const warnings: string[] = [];
  const client = service.client({ onWarning: (warning) => void warnings.push(warning) });
  const cli = (...words: string[]) => runInProcess(['groups', ...words, '--address', service.address, '--timeout=60s']);
  return { ...(await consumed(client, group)), cli, warnings };
}

describe('parked events', () => {
  it('are listed, counted, replayed and discarded by stream, type and reason', async () => {
    const { append, settled, parked, groups, cli, failing, handled } = await scene();
    await append('a', 'bad', 'worse', 'bad');
    await settled();
    await append('b', 'bad');
    await settled();
    expect(await parked({ stream: 'a', type: 'bad' })).toEqual(['a0', 'a2']);
    expect(await parked({ reason: 'worse' })).toEqual(['a1']);
    expect((await cli('parked', 'g', '--summary')).stdout).toMatch(/3 +.*handle bad\n +1 +.*handle worse\n$/);
    expect((await cli('parked', 'g', '--type', 'none')).stderr).toBe('no parked event matches\n');
    await expect(groups.discard('g', { reason: '' })).rejects.toMatchObject({ field: 'filter.reason' });
    expect(await groups.discard('g', { stream: 'none' })).toBe(0);
    expect((await cli('discard', 'g', '--stream', 'b', '--yes')).stdout).toBe('discarded: 1 event\n');
    failing.clear();
    expect((await cli('replay', 'g', '--reason', 'handle bad')).stdout).toBe('replayed: 2 events\n');
    await settled();
    expect([handled, await parked()]).toEqual([['a0', 'a2'], ['a1']]);
  });

  it('tell nothing by a filter or a count that their listing hides', async () => {
    const { as } = await startSecured();
    const { client, append, settled } = await consumed(as());
    await append('secret', 'bad');
    await settled();
    await client.setStreamMetadata('secret', { acl: { read: ['nobody'] } });
    await client.access.setRole('r', [{ actions: ['read', 'group-admin'], streams: '*' }]);
    await client.access.setUser('u', { password: 'password 1', roles: ['r'] });
    const { groups } = as({ username: 'u', password: 'password 1' });
    const guess = { type: 'other' };
    await expect(Array.fromAsync(groups.parked('g', guess))).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
    await expect(groups.parkedSummary('g')).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
    await expect(groups.discard('g', guess)).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
  });
});

describe('held events', () => {
  const HOLD = { settings: { parkedPolicy: 'hold' } } as const;

  it.each([
    [['replay', 'g', '--id', '0'], ['a0', 'a1', 'a2'], 2],
    [['discard', 'g', '--id', '0', '--yes'], [], 4],
    [['discard', 'g', '--id', '0', '--yes', '--release-held'], ['a1', 'a2'], 2],
    [['replay', 'g', '--id', '1'], [], 5],
  ])('after %j are %j', async (words, expected, left) => {
    const { append, settled, parked, cli, failing, handled } = await scene(HOLD);
    await append('a', 'bad', 'good', 'good');
    await settled();
    await append('b', 'bad', 'good');
    await settled();
    failing.clear();
    expect(await cli(...words)).toMatchObject({ code: 0 });
    await settled();
    expect([handled, (await parked()).length]).toEqual([expected, left]);
  });

  it('do not count while a failed event precedes them, which its stream selects even if it is removed', async () => {
    const { client, append, settled, groups, handled } = await scene(HOLD);
    await append('a', 'bad', 'good', 'good');
    await settled();
    await client.setStreamMetadata('a', { maxCount: 2 });
    expect(await groups.replay('g', { type: 'good' })).toBe(0);
    await groups.replay('g', { stream: 'a' });
    await settled();
    expect(handled).toEqual(['a1', 'a2']);
  });

  it('are not discarded by the retry of a discard that may have released them', async () => {
    const { groups } = await scene(HOLD);
    const lost = new StoreError('OUTCOME_UNKNOWN', 'lost', { reason: 'lost' });
    using unpark = vi.spyOn(ConsumerGroups.prototype, 'unpark').mockRejectedValueOnce(lost);
    await expect(groups.discard('g', { all: true, releaseHeld: true })).rejects.toThrow('may have taken effect');
    expect(unpark).toHaveBeenCalledOnce();
  });

  it.each(['replay', 'discard'] as const)('come free by a %s while their stream is written to', async (verb) => {
    const { append, settled, parked, groups, failing, handled } = await scene(HOLD);
    await append('a', 'bad', ...Array<string>(500).fill('good'));
    await settled();
    failing.clear();
    const counts: number[] = [];
    const write = async (): Promise<void> => {
      while (counts.length === 0) await append('a', 'good');
    };
    await Promise.all([write(), write(), groups[verb]('g', { all: true }).then((count) => counts.push(count))]);
    const { lastRevision } = await append('a', 'good');
    await settled();
    const all = Array.from({ length: lastRevision + 1 }, (_, revision) => `a${revision}`);
    expect([handled, await parked()]).toEqual([all.slice(verb === 'replay' ? 0 : counts[0]), []]);
  });

  it.each([
    ['discard', { stream: 'a' }, ['a3']],
    ['discard', { type: 'good' }, []],
    ['replay', { stream: 'a' }, ['a0', 'a1', 'a2', 'a3']],
  ] as const)('include those parked just before a %s of %j', async (verb, filter, expected) => {
    const { append, settled, parked, groups, failing, handled } = await scene(HOLD);
    await append('a', 'bad', 'good');
    await settled();
    failing.clear();
    using unpark = vi.spyOn(ConsumerGroups.prototype, 'unpark');
    unpark.mockImplementationOnce(async function (this: ConsumerGroups, ...request) {
      await append('a', 'good');
      await settled();
      return this.unpark(...request);
    });
    await groups[verb]('g', filter);
    await append('a', 'good');
    await settled();
    expect([handled, await parked()]).toEqual([expected, 'type' in filter ? ['a0', 'a3'] : []]);
  });
});

describe.each<NewGroup>([{}, { stream: 'a' }, { settings: { delayMillis: 1 } }])('the consumer group %j', (group) => {
  it('repeats events after a seek, and keeps only the earlier parked events', async () => {
    const { append, parked, cli, failing, handled } = await scene(group);
    const { lastPosition } = await append('a', 'bad', 'good');
    await append('a', 'good', 'bad');
    await expect.poll(parked).toEqual(['a0', 'a3']);
    failing.clear();
    const seek = ['seek', 'g', '--after', String('stream' in group ? 1 : lastPosition)];
    const asked = await cli(...seek);
    expect(asked.code).toBe(2);
    expect(asked.stderr).toMatch(/repeats at most \d events, and skips no event.*1 earlier event.*1 later event/);
    expect(await cli(...seek, '--yes')).toMatchObject({ code: 0 });
    await expect.poll(() => handled).toEqual(['a1', 'a2', 'a2', 'a3']);
    expect(await parked()).toEqual(['a0']);
  });

  it('stays stopped after ensure, and skips by a seek what has come meanwhile', async () => {
    const { append, groups, cli, handled } = await scene(group);
    expect((await cli('stop', 'g')).stdout).toBe('stopped: g\n');
    await groups.ensure('g', group);
    await append('a', 'good', 'good');
    expect((await cli('show', 'g')).stdout).toMatch(/^stopped /m);
    expect((await groups.seek('g', { after: 'end' })).skippedMax).toBeGreaterThanOrEqual(2);
    await append('a', 'good');
    await cli('start', 'g');
    await expect.poll(() => handled).toEqual(['a2']);
  });

  it('warns of a time in the future, and still replays its parked events', async () => {
    const { append, parked, groups, failing, handled, warnings } = await scene(group);
    await append('a', 'bad');
    await expect.poll(parked).toEqual(['a0']);
    await groups.seek('g', { after: FUTURE });
    await groups.create('other', { after: new Date('2101-01-01T00:00:00Z') });
    expect(warnings.filter((warning) => warning.includes('lies in the future'))).toHaveLength(2);
    await append('a', 'good');
    failing.clear();
    await groups.replay('g');
    await expect.poll(() => handled).toEqual(['a0']);
    expect(await groups.deleteWithCheckpoint('other')).toMatchObject({
      startFlags: '--from-time 2101-01-01T00:00:00.000Z',
    });
  });
});

it('every flag with a time takes a relative one, and prints what it means', async () => {
  const service = await serviceOfTest();
  const { client, append, settled, parked } = await consumed(service.client());
  await append('a', 'bad');
  await settled();
  const now = Date.now() + 7_200_000;
  const clock = { ...systemClock, nowMicros: () => now * 1000 };
  const run = (...words: string[]) => runInProcess([...words, '--address', service.address], [], {}, clock);
  for (const [ago, count] of [
    ['3h ago', 1],
    ['1h ago', 0],
  ] as const) {
    expect((await run('read', '--all', '--count', '--since', ago)).stdout).toBe(`${count}\n`);
    expect((await run('read', '--all', '--count', '--from-time', ago)).stdout).toBe(`${count}\n`);
    expect((await run('export', '-', '--since', ago)).stdout.includes('"bad"')).toBe(count === 1);
  }
  await run('groups', 'discard', 'g', '--yes', '--before', '3h ago');
  expect(await parked()).toEqual(['a0']);
  await run('groups', 'discard', 'g', '--yes', '--before', '1h ago');
  expect(await parked()).toEqual([]);
  const seek = await run('groups', 'seek', 'g', '--dry-run', '--to-time', '3h ago');
  expect(seek.stdout).toMatch(/repeats at most \d/);
  expect(seek.stderr).toContain(`--to-time means ${new Date(now - 10_800_000).toISOString().slice(0, 19)}`);
  await run('groups', 'create', 'other', '--from-time', '1h ago');
  expect((await client.groups.get('other')).fromTime).toEqual(new Date(now - 3_600_000));
  expect(await run('groups', 'seek', 'g', '--to-time', '2 ago')).toMatchObject({ code: 2 });
});

it('a seek to a time says that a delay does not move that time', async () => {
  const { groups, warnings } = await scene();
  await groups.create('late', { settings: { delayMillis: 1_800_000 } });
  const after = new Date('2020-01-01T12:00:00Z');
  await groups.seek('g', { after });
  await groups.seek('late', { after: 'start' });
  expect(warnings).toEqual([]);
  await groups.seek('late', { after, dryRun: true });
  expect(warnings).toEqual([expect.stringMatching(/were created.*30 minutes earlier/)]);
});

it.each([
  ['$all::g', true],
  ['$ce-order::g', true],
  ['order-1::g', false],
])("a seek of %s says whether KurrentDB's numbers differ", async (name, differ) => {
  const { groups, append, cli } = await scene();
  await append('a', 'good');
  await groups.create(name, {});
  const { code, stderr } = await cli('seek', name, '--after', '0', '--dry-run');
  expect([code, stderr.includes('subtract 1')]).toEqual([0, differ]);
  expect((await cli('seek', name, '--to-end', '--yes')).stderr).toBe('');
});

it('a parked link shows its target, which a selection does not test', async () => {
  const { client, failing, settled, cli, parked } = await scene({ stream: 'links' });
  failing.add('$>');
  await client.append('a', [{ type: 'good' }]);
  await client.append('links', [{ type: '$>', data: Buffer.from('0@a') }]);
  await settled();
  expect((await cli('parked', 'g')).stdout).toContain('$> 0@a');
  for (const verb of [['parked'], ['parked', '--summary'], ['replay'], ['discard', '--yes']]) {
    expect((await cli(...verb, 'g', '--type', 'good')).stderr).toContain('not the events that they point to');
  }
  expect((await cli('parked', 'g', '--reason', 'none')).stderr).not.toContain('not the events that they point to');
  expect(await parked()).toEqual(['links0']);
});

it('a deletion prints and records the last checkpoint', async () => {
  const { client, append, settled, cli, worker } = await scene({ stream: 'a' });
  await append('a', 'good', 'good');
  await settled();
  await worker.stop();
  expect((await cli('delete', 'g', '--yes')).stdout).toMatch(/ with --after 1\n$/);
  const [last] = await client.readStream('$groups', { direction: 'backwards', limit: 1 }).toArray();
  expect(last?.json()).toEqual({ name: 'g', settledUntil: 1, startFlags: '--after 1' });
});

it('a webhook stops, seeks and starts with its secret', async () => {
  const { client, create, append, receiver, settled } = await webhookScene();
  await create();
  await append('s', 'one');
  await settled();
  await client.groups.stop('hook');
  await append('s', 'two');
  await client.groups.seek('hook', { after: 'start' });
  expect(receiver.types()).toEqual(['one']);
  await client.groups.start('hook');
  await expect.poll(receiver.types).toEqual(['one', 'one', 'two']);
});

it("a seek does not interrupt the client's consumers of other consumer groups", async () => {
  const { client, groups, append, settled, handled } = await scene();
  await groups.create('other', {});
  await append('a', 'good');
  await settled();
  for await (const delivery of client.deliveries('other')) {
    await groups.seek('g', { after: 'start' });
    await expect.poll(() => handled).toEqual(['a0', 'a0']);
    expect(delivery.signal.aborted).toBe(false);
    expect(await groups.get('other')).toMatchObject({ inFlight: 1, redeliveries: 0 });
    break;
  }
});
