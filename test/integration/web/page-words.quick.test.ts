// The parts of the page that need no browser: commands, input, and the words for problems.
import { execFileSync } from 'node:child_process';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { rawChildren } from '../../../src/lib/text/raw-members.ts';
import { commandLine } from '../../../src/web/page/core/command.ts';
import { listText, parseCount, parseList, parseTime } from '../../../src/web/page/core/format.ts';
import type { ClusterStateJson, Member, Server } from '../../../src/web/page/core/shapes.ts';
import { loneValues } from '../../../src/web/page/overview/lone-values.ts';
import type { Group } from '../../../src/web/page/core/shapes.ts';
import { groupProblems, problemsOf, projectionProblems } from '../../../src/web/page/overview/problems.ts';

const ODD = [
  "it's",
  '$(exit 1)`x`!',
  '~',
  '=a',
  'a b*',
  '\\n',
  'a\nb',
  "\u001b[2J'\\\t",
  'é\u202e𝄞',
  'a,b',
  ' a',
  '[]',
];

describe('a command', () => {
  it.each(ODD)('gives %j to the program as it is, and shows no control character', (text) => {
    const line = commandLine({ verb: 'append', name: text, flags: { tag: [text, `-${text}`], none: '' }, input: text });
    expect(line.replaceAll('\n', '')).not.toMatch(/[\p{Cc}\p{Bidi_Control}]/u);
    const output = execFileSync('bash', ['-c', `graveyar() { printf '%s\\0' "$@"; cat; }\n${line}`], {
      encoding: 'utf8',
    });
    expect(output.split('\0')).toEqual(['append', text, '--tag', text, `--tag=-${text}`, text]);
  });
});

describe('input', () => {
  it.each(ODD)('keeps the name %j in a list', (name) => {
    for (const names of [[name], [name, 'b']]) expect(parseList(listText(names))).toEqual(names);
  });

  it('takes numbers only while they are exact', () => {
    expect(parseCount('9,007,199,254,740,991', 'x')).toBe(Number.MAX_SAFE_INTEGER);
    for (const text of ['9007199254740992', '1,5', '1e3', '-1']) expect(() => parseCount(text, 'x')).toThrow('x must');
  });
});

it('splits JSON into its raw children, up to a limit', () => {
  expect(rawChildren(' [1.10 , "a]\\"",{"b":[]},4]', 3)).toEqual([
    [null, '1.10'],
    [null, '"a]\\""'],
    [null, '{"b":[]}'],
  ]);
  expect(rawChildren('{"a" : 1,"a":[2] }', 3)).toEqual([
    ['"a"', '1'],
    ['"a"', '[2]'],
  ]);
  expect(rawChildren('[ ]', 3)).toEqual([]);
});

it('marks the values of a chart that no line reaches', () => {
  expect(loneValues([0, null, 1, 2, null, 3, null, null, 4])).toEqual([0, 5, 8]);
});

describe('problems', () => {
  const now = '2026-12-01T00:00:00Z';
  const titles = (changes: {
    member?: Partial<Member>;
    state?: Partial<ClusterStateJson>;
    server?: Partial<Server>;
  }): string[] => {
    const members = [{ id: 1, name: 'a', clientAddress: '', role: 'leader', quarantine: '', ...changes.member }];
    const state = {
      clusterId: 'c',
      memberId: 1,
      term: 1,
      events: 0,
      members,
      quarantine: '',
      risks: [],
      ...changes.state,
    };
    const server = { name: 'a', version: '', startedAt: now, now, notReady: null, certificates: [], ...changes.server };
    return problemsOf({ state, members, server }).map(({ title }) => title);
  };
  const archive = (oldestUnarchivedMillis: number, error = '', more = {}) => ({
    state: { archive: { target: 't', oldestUnarchivedMillis, archivedEvents: 1, lost: [], error, ...more }, events: 4 },
  });
  const snapshot = { received: 1, total: 2 };
  const certificate = (expiresAt: string) => ({
    server: { certificates: [{ for: 'clients', expiresAt, usable: true }] },
  });

  it.each([
    [{}, undefined],
    [{ member: { quarantine: 'damaged' } }, 'a is quarantined (damaged)'],
    [{ member: { caughtUp: false } }, 'a is behind'],
    [{ member: { disk: { level: 'full', freeBytes: 0, reserveBytes: 1 } } }, 'The disk of a is full'],
    [
      { member: { disk: { level: 'ample', freeBytes: 2, reserveBytes: 1, slowSyncMillis: 200 } } },
      'The disk of a is slow',
    ],
    [{ state: { risks: ['no-client-tls'] } }, 'Other machines can reach this member, and it is not secured'],
    [{ state: { clusterId: '' } }, 'This member belongs to no cluster yet'],
    [{ member: { snapshot } }, 'a receives a snapshot'],
    [{ member: { snapshot, stuck: 'behind' } }, 'a is stuck'],
    [{ state: { ...archive(60_000).state, clusterId: '', snapshot } }, 'a does not serve clients yet'],
    [archive(60_000, '', { secondsLeft: 600 }), 'The archive is catching up (25 %, about 10 minutes left)'],
    [archive(59_999), undefined],
    [archive(60_000), 'The archive is 60 seconds behind'],
    [archive(0, 'denied'), 'Archiving fails'],
    [certificate('2026-12-31T00:00:00Z'), undefined],
    [certificate('2026-12-30T00:00:00Z'), 'The certificate of a for clients expires in 29 days'],
    [certificate(now), 'The certificate of a for clients has expired'],
  ])('%j: %s', (changes, title) => {
    expect(titles(changes)).toEqual(title === undefined ? [] : [title]);
  });
});

it.each([
  [300_000, []],
  [300_001, ['The consumer group g is 5 minutes behind', 'The server projection p is 5 minutes behind']],
])('the overview reports a lag of %i ms as %j', (lagMillis, titles) => {
  const group = { name: 'g', consumers: [{}], lagEvents: 1, parked: 0, lagMillis } as unknown as Group;
  const projections = (['running', 'stopped'] as const).map((status) => ({ name: 'p', status, lagMillis }));
  expect([...groupProblems([group]), ...projectionProblems(projections)].map(({ title }) => title)).toEqual(titles);
});

it('takes a time only if it names exactly one instant', () => {
  vi.stubEnv('TZ', 'Europe/Berlin');
  onTestFinished(() => void vi.unstubAllEnvs());
  for (const [text, time] of [
    ['2026-07-01', '2026-06-30T22:00:00.000Z'],
    ['2026-10-25 01:59:59.999', '2026-10-24T23:59:59.999Z'],
    ['2026-10-25T03:00', '2026-10-25T02:00:00.000Z'],
    ['2026-10-25 02:30+01:00', '2026-10-25T01:30:00.000Z'],
    ['2028-02-29 02:30Z', '2028-02-29T02:30:00.000Z'],
  ] as const) {
    expect(parseTime(text)).toBe(time);
  }
  expect(() => parseTime('2026-10-25 02:00')).toThrow('2026-10-25T00:00:00.000Z or 2026-10-25T01:00:00.000Z');
  expect(() => parseTime('2026-03-29 02:30')).toThrow('is ambiguous');
  for (const text of ['2026-02-29', '2026-06-31 10:00Z', '2026-06-01 25:00', '01.07.2026']) {
    expect(() => parseTime(text)).toThrow('is not a time like');
  }
});
