// `graveyar import --verify` compares a file with the store.
import { describe, expect, it, vi } from 'vitest';
import { IDS_PER_PROBE } from '../../../../src/tools/import-export/probes.ts';
import { importInto } from '../../../support/client/import-into.ts';
import { eventId } from '../../../support/events.ts';
import type { GrpcService } from '../../../support/grpc/grpc-service.ts';
import { serviceOfTest } from '../../../support/grpc/service-of-test.ts';
import { runInProcess } from '../../../support/processes/in-process.ts';
import { ADMIN, startSecured } from '../../../support/security/secured-service.ts';

type Line = Record<string, unknown>;

const textOf = (lines: readonly Line[]): string => lines.map((line) => `${JSON.stringify(line)}\n`).join('');
/** Each word is a stream of one letter and the number of an event, such as `a1`. */
const events = (words: string, more: Line = {}): Line[] =>
  words
    .split(' ')
    .map((word) => ({ stream: word[0], id: eventId(Number(word.slice(1))), type: 't', data: word, ...more }));
const inMinutes = (minutes: readonly number[]): Line[] =>
  minutes.flatMap((minute, n) => events(`a${n}`, { createdAt: `2020-01-01T00:0${minute}:00Z` }));

/** Returns the exit code, and the counts that are not 0. */
function summaryOf({ code, stdout }: { code: number; stdout: string }): object {
  const { differences: _, seconds: __, events: ___, ...counts } = JSON.parse(stdout) as Line;
  return { code, ...Object.fromEntries(Object.entries(counts).filter(([, count]) => count !== 0)) };
}

const verify = async (target: GrpcService, lines: readonly Line[], ...flags: string[]): Promise<object> =>
  summaryOf(await importInto(target, textOf(lines), '--verify', '--json', ...flags));

describe.each([
  ['is read as a whole', 0],
  ['is read by stream', 50],
])('a store that %s', (_, others) => {
  async function storeWith(lines: readonly Line[], ...flags: string[]): Promise<GrpcService> {
    const target = await serviceOfTest();
    expect(await importInto(target, textOf(lines), ...flags)).toMatchObject({ code: 0 });
    if (others > 0)
      await target.client().append(
        'other',
        Array.from({ length: others }, () => ({ type: 't' })),
      );
    return target;
  }

  it.each<[string, string, object]>([
    ['a1 b2 a3', 'a1 b2 a3', { code: 0, equal: 3 }],
    ['a1 b2 a3', 'a1 a3', { code: 0, equal: 2 }],
    ['a1 a3', 'a1 a2 a3 a4 b5', { code: 1, equal: 2, missing: 3 }],
    ['a1 a2 a3 a4', 'a2 a3', { code: 1, equal: 2, additional: 2 }],
    ['a1', 'b1', { code: 1, missing: 1 }],
    ['a1 a3 b4 a2', 'a1 a2 b4 a3', { code: 1, equal: 2, outOfOrder: 2, reorderedStreams: 1 }],
    ['b2 a1 a3', 'a1 b2 a3', { code: 1, equal: 2, outOfOrder: 1 }],
    ['a1 a2', 'a1 a2 a1', { code: 0, equal: 2, repeated: 1 }],
    ['a1', 'a1 a01', { code: 1, equal: 1, missing: 1 }],
  ])('has %s, and the file %s', async (stored, file, expected) => {
    const target = await storeWith(events(stored));
    const append = vi.spyOn(target.pipeline, 'append');
    expect(await verify(target, events(file))).toEqual(expected);
    expect(append).not.toHaveBeenCalled();
  });

  it('names the field that differs, also for long values', async () => {
    const long = 'x'.repeat(100);
    const base = { stream: 'a', type: 't', data: long, metadata: long, tags: ['x', 'y'] };
    const changes = [
      { tags: ['y', 'x'] },
      { type: 'u' },
      { data: `${long}y` },
      { contentType: 'a/b' },
      { metadata: 1 },
      { tags: ['x'] },
    ];
    const target = await storeWith(changes.map((__, n) => ({ ...base, id: eventId(n) })));
    const file = textOf(changes.map((change, n) => ({ ...base, ...change, id: eventId(n) })));
    const { code, stdout, stderr } = await importInto(target, file, '--verify');
    const listed = ['type', 'data', 'contentType', 'metadata', 'tags'].map(
      (field, n) => `line ${n + 2}: stream "a", revision ${n + 1}: "${field}" differs\n`,
    );
    expect(stdout.replace(/[\d.]+ s,/, 'T,')).toBe(
      `${listed.join('')}checked 6 events in T, without their times\n  1 event equal\n  5 lines changed\n`,
    );
    expect([code, stderr]).toEqual([1, expect.stringContaining('not verified: found 5 problems')]);
  });

  it('counts erased events, also those of an erased stream, and finds an erasure that is lacking', async () => {
    const file = events('a1 a2 b3 b4');
    const target = await storeWith(file);
    await target.client().eraseEvents('a', [0], { reason: 'r' });
    await target.client().eraseStream('b', { reason: 'r' });
    expect(await verify(target, file)).toEqual({ code: 0, equal: 1, erased: 3 });
    expect(await verify(target, events('a1 a2 b3 b4 b5'))).toEqual({ code: 1, equal: 1, erased: 3, missing: 1 });
    expect(await verify(target, events('a1 a2', { data: undefined, erased: true }))).toEqual({
      code: 1,
      erased: 1,
      changed: 1,
    });
  });

  it('counts only as many events as expired as the stream has lost', async () => {
    const target = await storeWith(events('a1 a2 a3 a4'));
    await target.client().setStreamMetadata('a', { maxCount: 2 });
    expect(await verify(target, events('a1 a2 a3 a4'))).toEqual({ code: 0, equal: 2, expired: 2 });
    expect(await verify(target, events('a1 a2 a9 a3 a4'))).toEqual({ code: 1, equal: 2, expired: 2, missing: 1 });
    expect(await verify(target, events('a3 a9 a4'))).toEqual({ code: 1, equal: 2, missing: 1 });
  });

  it('counts the events of a stream that has expired as a whole', async () => {
    const target = await storeWith(inMinutes([1, 2]), '--keep-times');
    await target.client().setStreamMetadata('a', { maxAgeSeconds: 60 });
    expect(await verify(target, inMinutes([1, 2]), '--keep-times')).toEqual({ code: 0, expired: 2 });
    expect(await verify(target, inMinutes([1, 2, 3]), '--keep-times')).toEqual({ code: 1, expired: 2, missing: 1 });
  });

  it('takes no truncated or unknown event for expired, whatever the limits', async () => {
    const target = await storeWith(events('a1 a2 b3 b4 c5 c6'));
    await target.client().setStreamMetadata('a', { maxAgeSeconds: 9000, truncateBefore: 1 });
    await target.client().setStreamMetadata('b', { maxCount: 2, truncateBefore: 1 });
    await target.client().setStreamMetadata('c', { maxCount: 1 });
    expect(await verify(target, events('a1 a2 b3 b4 c9 c6'))).toEqual({ code: 1, equal: 3, missing: 3 });
  });

  it('counts what an earlier, lower limit has removed', async () => {
    const target = await storeWith(events('a1 a2 a3 a4'));
    for (const maxCount of [2, 3]) await target.client().setStreamMetadata('a', { maxCount });
    expect(await verify(target, events('a1 a2 a3 a4'))).toEqual({ code: 0, equal: 2, expired: 2 });
  });

  it('accepts a time that was raised beyond all times that the file still has', async () => {
    const file = inMinutes([1, 3, 2]).map((line, n) => (n === 1 ? { ...line, stream: 'gone' } : line));
    const target = await storeWith(file, '--keep-times');
    await target.client().deleteStream('gone');
    expect(await verify(target, file.toSpliced(1, 1), '--keep-times')).toEqual({ code: 0, equal: 2, retimed: 1 });
  });

  it('excuses the time of a first line only if the event before has that time', async () => {
    const target = await storeWith(inMinutes([1, 3, 2, 5]), '--keep-times');
    const flags = ['--keep-times', '--json', '--verify'];
    const changedIn = async (lines: Line[]) => summaryOf(await importInto(target, textOf(lines), ...flags));
    expect(await changedIn(inMinutes([1, 3, 2, 5]).slice(2))).not.toHaveProperty('changed');
    expect(await changedIn(inMinutes([1, 2, 2, 5]).slice(1))).toMatchObject({ changed: 1 });
  });

  it('misses the events that were deleted or truncated', async () => {
    const file = events('a1 b2 c3 c4');
    const target = await storeWith(file);
    await target.client().deleteStream('a');
    await target.client().deleteStream('b', { tombstone: true });
    await target.client().setStreamMetadata('c', { truncateBefore: 1 });
    expect(await verify(target, file)).toEqual({ code: 1, equal: 1, missing: 3 });
  });

  it('tells times that the import had to raise from wrong times', async () => {
    const file = inMinutes([1, 4, 2, 3, 5, 6]);
    const target = await storeWith(file, '--keep-times');
    expect(await verify(target, file, '--keep-times')).toEqual({ code: 0, equal: 6, retimed: 2 });
    for (const minute of [4, 6])
      expect(await verify(target, inMinutes([1, 4, 2, 3, minute, 6]), '--keep-times')).toEqual({
        code: 1,
        equal: 5,
        retimed: 2,
        changed: 1,
      });
    expect(await verify(await storeWith(file), file, '--keep-times')).toEqual({ code: 1, changed: 6 });
  });

  it('accepts a time that was raised by an event which the source has deleted since', async () => {
    const file = inMinutes([1, 3, 2, 4]).map((line, n) => (n === 1 ? { ...line, stream: 'gone' } : line));
    const target = await storeWith(file, '--keep-times');
    await target.client().deleteStream('gone');
    expect(await verify(target, file.toSpliced(1, 1), '--keep-times')).toEqual({ code: 0, equal: 3, retimed: 1 });
  });

  it('compares the original times, and accepts a time in the future', async () => {
    const file = events('a1', { createdAt: new Date(Date.now() + 1_800_000).toISOString() });
    const flags = ['--keep-times', '--original-times'];
    expect(await verify(await storeWith(file, ...flags), file, ...flags)).toEqual({ code: 0, equal: 1, retimed: 1 });
    expect(await verify(await storeWith(file, '--keep-times'), file, ...flags)).toEqual({ code: 1, changed: 1 });
  });

  it('compares revisions only if they were kept', async () => {
    const file = [
      ...events('a1', { revision: 5 }),
      ...[false, true].map((deleted) => ({ stream: `e${deleted}`, nextRevision: 7, deleted })),
    ];
    const [kept, renumbered] = [await storeWith(file, '--keep-revisions'), await storeWith(file)];
    expect(await verify(kept, file, '--keep-revisions')).toEqual({ code: 0, equal: 1 });
    expect(await verify(renumbered, file)).toEqual({ code: 0, equal: 1 });
    expect(await verify(renumbered, file, '--keep-revisions')).toEqual({ code: 1, changed: 3 });
    expect(await verify(kept, [...events('a9', { revision: 4 }), ...file], '--keep-revisions')).toEqual({
      code: 1,
      equal: 1,
      missing: 1,
    });
  });

  it('compares metadata and tombstones', async () => {
    const streamMetadata = { maxCount: 9, forgetRemovedIds: false, acl: { read: ['ann'] }, custom: { owner: 'ann' } };
    const about = [
      { stream: 'a', streamMetadata: {} },
      { stream: 'a', streamMetadata },
      { stream: 'b', streamMetadata: {}, tombstone: true },
      { stream: 'c', streamMetadata: { acl: {} } },
    ];
    const file = [...events('a1'), ...about];
    expect(await verify(await storeWith(file), file)).toEqual({ code: 0, equal: 1 });
    expect(await verify(await storeWith(events('a1')), file.slice(0, -1))).toEqual({ code: 1, equal: 1, changed: 2 });
  });

  it('does not take a link that the import has renumbered for equal or for changed', async () => {
    const link = { stream: 'l', id: eventId(2), type: '$>', dataText: '5@a' };
    const file = [...events('a1', { revision: 5 }), { ...link, linkTarget: { id: eventId(1) } }];
    const target = await storeWith(file);
    expect(await verify(target, file)).toEqual({ code: 0, equal: 1, relinked: 1 });
    expect(await verify(target, [link])).toEqual({ code: 1, changed: 1 });
    expect(await verify(target, [{ ...file[1], dataText: '0@b' }])).toEqual({ code: 1, changed: 1 });
  });
});

it('judges several streams at once that have each lost more events than one probe asks for', async () => {
  const target = await serviceOfTest();
  const length = IDS_PER_PROBE + 10;
  const streams = ['a', 'b', 'c'].map((stream, at) =>
    Array.from({ length }, (_, n) => ({ stream, id: eventId(at * length + n), type: 't' })),
  );
  const stored = streams.flatMap((lines) => lines.slice(0, -1));
  expect(await importInto(target, textOf(stored))).toMatchObject({ code: 0 });
  for (const stream of 'abc') await target.client().setStreamMetadata(stream, { maxCount: 1 });
  expect(await verify(target, streams.flat())).toEqual({ code: 1, equal: 3, missing: 3, expired: 3 * (length - 2) });
});

it.each<[string, Line, string[]?]>([
  ['a field of an event', { stream: 'a', type: 't', 'x\nforged': 1 }],
  ['a field of metadata', { stream: 'a', streamMetadata: { 'x\nforged': 1 } }],
  ['the name of an array', { 'x\nforged': [{}] }],
  ['the name of another array', { 'x\nforged': [{}] }, ['--array', 'events']],
  ['a time', { stream: 'a', type: 't', createdAt: 'x\nforged' }],
])('lets no file begin a line of the output with %s', async (_, line, more = []) => {
  const target = await serviceOfTest();
  for (const flags of [[], ['--dry-run'], ['--verify']]) {
    const { code, stdout, stderr } = await importInto(target, textOf([line]), '--keep-times', ...more, ...flags);
    expect([code, stdout + stderr]).toEqual([1, expect.stringContaining('x\\nforged')]);
    expect(stdout + stderr).not.toMatch(/^\s*forged/m);
  }
});

it('lists the streams that the file lacks, but no deleted ones, on request', async () => {
  const target = await serviceOfTest();
  await importInto(target, textOf(events('a1 b2 c3')));
  await target.client().deleteStream('c');
  const { code, stdout } = await importInto(target, textOf(events('a1')), '--verify', '--all-streams');
  expect([code, stdout]).toEqual([1, expect.stringMatching(/^stream "b": the file lacks the stream\nchecked/)]);
});

it('never passes what the user may not see', async () => {
  const { as, address } = await startSecured();
  const file = events('a1 b2');
  const run = (username: string, lines: readonly Line[], ...flags: string[]): ReturnType<typeof runInProcess> =>
    runInProcess(
      ['import', '-', '--address', address, '--username', username, '--json', ...flags],
      [Buffer.from(textOf(lines))],
      { GRAVEYAR_PASSWORD: ADMIN.password },
    );
  await run('admin', file);
  await as().setStreamMetadata('a', { acl: { metadataRead: [] } });
  await as().setStreamMetadata('b', { acl: { read: [] } });
  await as().access.setRole('copier', [{ actions: ['backup'], streams: '*' }]);
  await as().access.setRole('appender', [{ actions: ['append'], streams: '*' }]);
  for (const role of ['reader', 'copier', 'appender'])
    await as().access.setUser(`${role}1`, { password: ADMIN.password, roles: [role] });
  expect(summaryOf(await run('reader1', file, '--verify'))).toEqual({ code: 12, equal: 1, unreadable: 1 });
  expect(summaryOf(await run('appender1', file, '--verify'))).toEqual({ code: 12, unreadable: 2 });
  expect(
    summaryOf(await run('reader1', [{ stream: 'a', streamMetadata: {} }, ...events('a1')], '--verify')),
  ).toMatchObject({ code: 12, unreadable: 1 });
  expect(summaryOf(await run('reader1', events('a1 a3'), '--verify'))).toEqual({ code: 1, equal: 1, missing: 1 });
  expect(await run('reader1', events('a1'), '--verify', '--all-streams')).toMatchObject({ code: 12, stdout: '' });
  expect(summaryOf(await run('copier1', events('a1'), '--verify', '--all-streams'))).toEqual({
    code: 1,
    equal: 1,
    otherStreams: 1,
  });
  // With this many lines, the store is read as a whole.
  const repeated = Array.from({ length: 20 }, () => file).flat();
  expect(summaryOf(await run('copier1', repeated, '--verify'))).toEqual({ code: 0, equal: 2, repeated: 38 });
});

it.each<[string, number, RegExp, ...string[]]>([
  ['', 1, /the file has no events/],
  ['stream,type\n', 1, /the file has no events/],
  ['{"stream":"a","nextRevision":3}\n', 1, /the file has no events/],
  ['{"stream":"a","type":"t"}\n{"stream":\n', 1, /line 2: not valid JSON/],
  ['stream,type\na,t\n', 1, /see --name/],
  ['stream,type,revision\na,t,1\na,t,0\n', 1, /line 3: stream "a" goes back/],
  ['stream,type,revision\na,t,1\na,t,0\n', 1, /found 2 problems/, '--ignore-revisions'],
  ['stream,type\na,t\n', 2, /cannot be used with/, '--dry-run'],
])('fails for the file %j with code %i, and says %s', async (file, code, said, ...flags) => {
  const run = await importInto(await serviceOfTest(), file, '--verify', ...flags);
  expect([run.code, run.stderr]).toEqual([code, expect.stringMatching(said)]);
  expect(run.stdout).not.toContain('no difference');
});

it('imports nothing if --all-streams lacks --verify', async () => {
  expect(await importInto(await serviceOfTest(), textOf(events('a1')), '--all-streams')).toMatchObject({ code: 2 });
});

it.each([1000, 1001])('lists at most 1,000 of %i missing events', async (length) => {
  const file = textOf(events(Array.from({ length }, (_, n) => `a${n}`).join(' ')));
  const { stdout, stderr } = await importInto(await serviceOfTest(), file, '--verify');
  expect(stdout.match(/lacks the event/g)).toHaveLength(1000);
  expect(stderr.includes('of each kind are listed')).toBe(length > 1000);
});
