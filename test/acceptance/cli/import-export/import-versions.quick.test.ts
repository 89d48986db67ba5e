// `graveyar import` checks the order of each stream by the revisions of its source.
import { describe, expect, it } from 'vitest';
import { importInto } from '../../../support/client/import-into.ts';
import { eventId } from '../../../support/events.ts';
import { serviceOfTest } from '../../../support/grpc/service-of-test.ts';

const KEEP = '--keep-revisions';
const MAPPED = ['--column', 'revision=revision'];

/** Each row is a stream of one letter and a revision, such as `a0`. */
function table(rows: string): string {
  const lines = rows.split(' ').map((row, n) => `${row[0]},${row.slice(1)},t,${row}-${n}\n`);
  return `stream,revision,type,id\n${lines.join('')}`;
}

describe.each([[[]], [['--dry-run']]])('with %j', (mode) => {
  it.each<[string, number, RegExp, ...string[]]>([
    ['a1 b7 a2 a5 b8', 0, /^(imported|dry run)[^\n]*\n$/],
    ['a0 a2 a1', 1, /line 4: stream "a" goes back from revision 2 to 1.*--ignore-revisions/],
    ['a0 a2 a1', 1, /line 4: stream "a" goes back/, '--ignore-other-columns'],
    ['a0 b0 a2 b1 a1 b1', 1, /line 6: stream "a" goes back/],
    ['a0 a2 a1', 0, /^(imported|dry run)[^\n]*\n$/, '--ignore-revisions'],
    ['a1 a1 a1', 0, /^note: line 3: stream "a" repeats revision 1[^\n]*\n[^\n]*\n$/],
    ['a1 a3 a5 a1', 1, /line 5: stream "a" repeats revision 1/],
    ['b1 b1 a2 a1', 1, /line 5: stream "a" goes back from revision 2 to 1/],
    ['a2.0 a１', 1, /line 3: stream "a" goes back from revision 2 to 1/],
    ['av2 av1 a a1.5 a1.2', 0, /^(imported|dry run)[^\n]*\n$/],
    ['a1 a1', 1, /line 3: stream "a" repeats revision 1/, ...MAPPED],
    ['a1 a a3', 0, /^(imported|dry run)[^\n]*\n$/, ...MAPPED],
    ['av1', 1, /line 2: "revision" must be an integer/, ...MAPPED],
    ['a1 a0', 1, /line 3: stream "a" goes back from revision 1 to 0/, KEEP],
    ['a0 a1 a1', 1, /line 4: stream "a" repeats revision 1/, KEEP],
  ])('the rows %s exit with %i, and say %s', async (rows, code, said, ...flags) => {
    const run = await importInto(await serviceOfTest(), table(rows), ...mode, ...flags);
    expect(run.stderr + run.stdout).toMatch(said);
    expect(run.code).toBe(code);
  });

  it('checks lines of JSON too', async () => {
    const lines = [1, 0].map((revision) => `${JSON.stringify({ stream: 'a', type: 't', revision })}\n`).join('');
    const target = await serviceOfTest();
    const { stdout, stderr } = await importInto(target, lines, ...mode);
    expect(stdout + stderr).toContain('line 2: stream "a" goes back');
    expect(await importInto(target, lines, ...mode, '--ignore-revisions')).toMatchObject({ code: 0 });
  });

  it.each([[MAPPED], [[KEEP]]])('%j takes a repeated row, but not its id at another revision', async (flags) => {
    const run = async (last: string) =>
      importInto(await serviceOfTest(), `stream,revision,type,id\na,0,t,x\na,1,t,y\n${last}\n`, ...mode, ...flags);
    expect(await run('a,0,t,x')).toMatchObject({ code: 0 });
    const { stdout, stderr } = await run('a,2,t,x');
    expect(stdout + stderr).toContain('line 4: line 2 has a different event with the same "id"');
  });
});

it('stores nothing of a short file in the wrong order, and asks for a new store after a long one', async () => {
  const target = await serviceOfTest();
  await importInto(target, table('a0 a2 a1'));
  await importInto(target, table('a1 a0'), KEEP);
  expect(await target.client().readAll().toArray()).toEqual([]);
  const others = Array.from({ length: 1000 }, (_, n) => `b${n}`).join(' ');
  const { stderr } = await importInto(target, table(`a0 a2 ${others} a1`));
  expect(stderr).toMatch(/1,000 events .*out of order.*new store\n$/);
});

it.each<[string, ...string[]]>([
  ['stream,Revision,type\na,7,t\na,8,t\n'],
  ['stream,version,type\na,7,t\na,8,t\n', '--column', 'revision=version'],
  [
    '{"stream":"a","type":"t","m":{"v":7}}\n{"stream":"a","type":"t","m":{"v":"8"}}\n',
    '--column',
    'revision=m.v',
    '--data-from',
    'others',
  ],
])('keeps the revisions of the table %j', async (file, ...flags) => {
  const target = await serviceOfTest();
  for (let run = 0; run < 2; run++) expect(await importInto(target, file, KEEP, ...flags)).toMatchObject({ code: 0 });
  expect(await target.client().readStream('a').toArray()).toMatchObject([{ revision: 7 }, { revision: 8 }]);
});

it('leaves the links of a table as they are written', async () => {
  const target = await serviceOfTest();
  const { stderr } = await importInto(target, 'stream,revision,type,dataText\na,1,t,x\na,2,t,y\nb,1,$>,1@a\n');
  expect([stderr, (await target.client().readStream('b').toArray())[0]?.text()]).toEqual(['', '1@a']);
});

it('keeps revisions that go back to an event that the store has there', async () => {
  const target = await serviceOfTest();
  const line = (revision: number): string =>
    `${JSON.stringify({ stream: 'a', type: 't', id: eventId(revision), revision })}\n`;
  await importInto(target, line(0), KEEP);
  expect(await importInto(target, line(1) + line(0) + line(2), KEEP)).toMatchObject({ code: 0 });
  expect(await target.client().readStream('a').toArray()).toHaveLength(3);
});
