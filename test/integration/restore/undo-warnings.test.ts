// What `backup extract --removed-since` and `import --rebuild` say before anything is written.
import { expect, it } from 'vitest';
import { kill, meddling, PASSWORD, undoScene } from '../../support/restore/undo-scene.ts';

const warningsIn = (text: string) => text.split('\n').filter((line) => line.startsWith('warning: '));

it('warns of nothing in an ordinary undo, but says that an erasure may have left no record', async () => {
  const { client, mark, extract, rebuild } = await undoScene();
  await client.append('earlier', [{ type: 'a', tags: ['t'] }]);
  await client.append('s', [{ type: 'b', tags: ['t'] }]);
  await client.eraseEvents('earlier', [0], { reason: 'before the mistake' });
  await client.serverProjections.create('each', 'fromAll().foreachStream().when({ b() {} })');
  await mark();
  await client.deleteStream('s');
  const extracted = await extract();
  for (const { stderr } of [extracted, await rebuild(extracted.stdout, '--dry-run'), await rebuild(extracted.stdout)]) {
    expect(warningsIn(stderr)).toEqual([]);
    expect(stderr).toContain('an erasure that matched nothing leaves no record');
  }
});

it('lists each later request for an erasure once, and counts the blank events', async () => {
  const { client, mark, extract, rebuild, run, lettersOf } = await undoScene({ isSecured: true });
  for (const stream of ['shared', 'profile']) {
    await client.append(stream, [{ type: 'a' }, { type: 'b' }, { type: 'c', tags: ['ann'] }]);
  }
  await mark();
  await client.setStreamMetadata('shared', { truncateBefore: 2 });
  await client.eraseMatching({ tag: 'ann' }, { reason: 'request\u001b 15', requestedBy: 'legal' });
  const extracted = await extract();
  await client.eraseEvents('profile', [0], { reason: 'request 16' });
  const dry = await rebuild(extracted.stdout, '--dry-run');
  for (const { stderr } of [extracted, dry]) {
    expect(stderr).toContain('personal data that was meant to be erased; after the import, repeat these erasures');
    expect(stderr.match(/\d:\d\d\S*Z {2}reason "request\\u001b 15", requested by ".*legal.*"/g)).toHaveLength(1);
    expect(stderr).toContain('3 erased events return without content');
    expect(stderr).not.toMatch(/ann\b|profile/);
  }
  expect(dry.stderr).toContain('"request 16"');
  await client.access.setRole('r', [{ actions: ['read', 'append', 'delete', 'metadata', 'erase'], streams: '*' }]);
  await client.access.setUser('u', { password: PASSWORD, roles: ['r'] });
  const { stderr } = await run(['import', '-', '--rebuild'], extracted.stdout, 'u');
  expect(stderr).toContain('repeat the erasures that "graveyar backup extract" has listed');
  expect(await lettersOf('shared')).toBe('---');
});

it('names what the copies disturb, in the dry run and before the import writes', async () => {
  const { client, append, mark, extract, rebuild } = await undoScene();
  await client.append('before', [{ type: 'a', tags: ['badge'] }]);
  await client.setStreamMetadata('limited', { maxCount: 3 });
  await append('limited', 'abcd');
  for (const stream of ['deleted', 'written', 'after']) await client.append(stream, [{ type: 'a', tags: ['badge'] }]);
  await mark();
  await client.setStreamMetadata('limited', { maxCount: 1 });
  await client.setStreamMetadata('young', { maxAgeSeconds: 9000 });
  await append('young', 'a');
  for (const stream of ['deleted', 'written', 'young']) await client.deleteStream(stream);
  await append('written', 'b');
  const { stdout: file } = await extract();
  const warnings = warningsIn((await rebuild(file, '--dry-run')).stderr);
  expect(warnings.toSorted()).toEqual([
    expect.stringMatching(/based on an incomplete state.*: "young", "written"$/),
    expect.stringMatching(/maxAgeSeconds changes from 9000 to none for: "young"$/),
    expect.stringMatching(/maxCount changes from 1 to 3 for: "limited"$/),
    expect.stringMatching(/a different order.*: "after"$/),
    expect.stringMatching(/forgets the ids.*: "limited"$/),
    expect.stringMatching(/conditions and queries.*: "limited", "written"$/),
  ]);
  expect(warningsIn((await meddling(0, kill, () => rebuild(file))).stderr)).toEqual(warnings);
});

it.each([0, 15, 16])('names the newer events of a category, beside %i other categories', async (others) => {
  const { client, append, mark, extract, rebuild } = await undoScene();
  const lost = ['prices-a', 'prices-b', ...Array.from({ length: others }, (_, n) => `c${n}-1`)];
  for (const stream of ['prices-older', ...lost, 'prices-newer', 'prices', 'pricesx-1']) await append(stream, 'a');
  await mark();
  await Promise.all(lost.map((stream) => client.deleteStream(stream)));
  const { stderr } = await rebuild((await extract()).stdout, '--dry-run');
  expect(warningsIn(stderr)).toEqual([expect.stringMatching(/category.*a different order.*: "prices-newer"$/)]);
});

it('names the states that a projection loses or doubles, and the readers of its output', async () => {
  const { client, append, mark, extract, rebuild } = await undoScene();
  const projections = client.serverProjections;
  const script = (handlers = '') => `fromCategory('m').foreachStream().when({ $any() {}, ${handlers} })`;
  await projections.create('each', script());
  await projections.create('kurrent', script(), { kurrentRules: true });
  await projections.create('handles', script('$deleted() {}'));
  await projections.create('emits', `fromStream('m-2').when({ a() { emit('out', 'x', {}) } })`, { emit: true });
  await projections.create('chained', `fromStream('out').when({ x() { emit('last', 'y', {}) } })`, { emit: true });
  for (const stream of ['out', 'last', 'other']) await client.groups.create(`on-${stream}`, { stream });
  await client.setStreamMetadata('m-1', { maxCount: 2 });
  for (const stream of ['m-1', 'm-2']) await append(stream, 'abc');
  for (const name of ['emits', 'chained']) await projections.state(name, { atLeast: 'end' });
  await mark();
  for (const stream of ['m-1', 'm-2']) await client.setStreamMetadata(stream, { maxCount: 1 });
  const { stderr } = await rebuild((await extract()).stdout, '--dry-run');
  const named = warningsIn(stderr).filter((line) => line.startsWith('warning: projection'));
  expect(named.toSorted()).toEqual([
    expect.stringMatching(/"chained" writes its output again.*consumer group.*: "on-last"$/),
    expect.stringMatching(/"each" permanently loses.*: "m-1"$/),
    expect.stringMatching(/"emits" may count events twice.*a reset of the projection corrects that.*: "m-2"$/),
    expect.stringMatching(/"emits" writes its output again.*consumer group.*: "on-out"$/),
    expect.stringMatching(/"emits" writes its output again.*projection.*: "chained"$/),
    expect.stringMatching(/"handles" .*\$deleted.*: "m-1", "m-2"$/),
    expect.stringMatching(/"kurrent" may count events twice.*a reset loses.*: "m-1"$/),
    expect.stringMatching(/"kurrent" may count events twice.*a reset of the projection corrects that.*: "m-2"$/),
  ]);
});

it('lists all names as JSON, and deletes only a few streams ahead of their copies', async () => {
  const { client, append, mark, end, extract, extractSince, rebuild, lettersOf } = await undoScene();
  const streams = Array.from({ length: 70 }, (_, n) => `s-${n}`);
  for (const stream of streams) await append(stream, 'ab');
  await mark();
  await Promise.all(streams.map((stream) => client.setStreamMetadata(stream, { truncateBefore: 1 })));
  const { stdout: file } = await extract();
  const { stdout, stderr } = await rebuild(file, '--dry-run', '--json');
  expect(stderr).toContain('and 60 more, which --json lists');
  expect(JSON.parse(stdout)).toMatchObject({ warnings: [{ names: expect.arrayContaining(streams) as unknown }] });
  await meddling(0, kill, () => rebuild(file));
  expect([await lettersOf('s-63'), await lettersOf('s-64')]).toEqual(['', 'b']);
  // A later time still finds the streams that the interrupted import had not reached.
  await rebuild((await extractSince(await end())).stdout);
  expect(new Set(await Promise.all(streams.map(lettersOf)))).toEqual(new Set(['ab']));
});

it('names an ACL that returns, and deletes no stream that this ACL hides from the user', async () => {
  const { client, append, mark, extract, run, lettersOf } = await undoScene({ isSecured: true });
  await client.setStreamMetadata('s', { acl: { read: ['ann'] } });
  await append('s', 'ab');
  await mark();
  await client.setStreamMetadata('s', { truncateBefore: 1, acl: {} });
  await client.access.setRole('r', [{ actions: ['read', 'append', 'delete', 'metadata'], streams: '*' }]);
  await client.access.setUser('u', { password: PASSWORD, roles: ['r'] });
  const { stderr } = await run(['import', '-', '--rebuild'], (await extract()).stdout, 'u');
  expect(stderr).toMatch(/the old ACL.* is restored.*: "s"\n.*"s" cannot be rebuilt by this user/s);
  expect(await lettersOf('s')).toBe('b');
});

it('offers no seek to a consumer group that never got the originals', async () => {
  const { client, append, mark, undo } = await undoScene();
  await append('s', 'ab');
  await mark();
  await client.deleteStream('s');
  await client.groups.create('late', { stream: 's' });
  await client.groups.stop('late');
  expect((await undo()).stdout).toContain('"late" gets 2 events again when it is started; do not seek');
});
