// An import derives ids from the line that it makes of a row. So that line must never change.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Columns } from '../../../src/tools/import-export/input/columns.ts';
import { importInto } from '../../support/client/import-into.ts';
import { eventId } from '../../support/events.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { runGraveyar } from '../../support/processes/server-process.ts';
import { checkOutRelease, LAST_RELEASE } from '../../support/releases/checkout.ts';
import { ADMIN, startSecured } from '../../support/security/secured-service.ts';

type Released = new (mappings: readonly string[], ignoresOthers: boolean) => Columns;

const OPTIONAL = [
  'id',
  'Data',
  'dataText',
  'metadata',
  'createdat',
  'tags',
  'erased',
  'position',
  'revision',
  'a',
  'a.b',
];
const MAPPINGS = ['stream=a.b', 'data=a', 'metadataText=data', 'id=position'];

it('makes the same line of a row as 0.4.0', async () => {
  const path = `${checkOutRelease('d5dd0d9f').root}/src/cli/transfer/input/columns.ts`;
  const released = (await import(path)) as { Columns: Released };
  const cell = fc.constantFrom<unknown>(null, '', '7', 7, '["x"]', ['x'], '{"b": 1}');
  const cells = Object.fromEntries(['type', ...OPTIONAL, 'stream'].map((name) => [name, cell]));
  const rows = fc.record(cells, { requiredKeys: ['stream', 'type'] }).map((row) => JSON.stringify(row));
  const property = fc.property(rows, fc.subarray(MAPPINGS), fc.boolean(), (row, column, isText) => {
    let line = '';
    try {
      line = new released.Columns(column, true).toLine(row, isText);
    } catch {
      fc.pre(false);
    }
    expect(new Columns({ column, ignoreOtherColumns: true }).toLine(row, isText)).toBe(line);
  });
  await fc.assert(property, { numRuns: 500 });
});

it('resumes an import that 0.5.0 began', async () => {
  const target = await serviceOfTest();
  const begun =
    'Case, note,at,more\n7 , x ,2021-03-09 9:15Z,"{""type"":""t""}"\nTotal,,2021-03-09 9:16Z,"{""type"":1}"\n';
  const flags =
    '--column stream=case --column type=more.type --column createdAt=at --data-from others --keep-times'.split(' ');
  const { main } = checkOutRelease('5e7bbda1');
  const released = promisify(execFile)(process.execPath, [main, 'import', '-', '--address', target.address, ...flags]);
  const input = `${begun}8,y,2021/03/09 10:15Z,"{""type"":1}"\n`;
  released.child.stdin?.end(input);
  await expect(released).rejects.toThrow('2 events are in the store');
  expect(JSON.parse((await importInto(target, input, ...flags, '--json')).stdout)).toMatchObject({
    events: 3,
    duplicates: 2,
  });
});

const DAYS = [1, 2, 3, 4].map((n) => ({ n, at: `2020-01-0${n}T00:00:00Z` }));
const jsonLines = (of: (day: (typeof DAYS)[number]) => object): string[] => DAYS.map((day) => JSON.stringify(of(day)));
const rows = (header: string, of: (day: (typeof DAYS)[number]) => string): string[] => [header, ...DAYS.map(of)];
const VERSIONS = rows('stream,type,revision,data,createdAt', ({ n, at }) => `a,t,${n},{},${at}`);

/** The lines of a file, the flags of both imports, and those that only today's import gets. */
const FILES: Record<string, readonly [lines: string[], flags: string, later?: string]> = {
  'a table with revisions and without ids': [VERSIONS, '--keep-times'],
  'such a table whose revisions are mapped later': [VERSIONS, '--data-from others', '--column revision=revision'],
  "a table with a schema's version": [
    rows('stream,type,Revision,id', ({ n }) => `a,t,${[2, 3, 2, 1][n - 1]},${String(n).repeat(32)}`),
    '--ignore-other-columns',
    '--ignore-revisions',
  ],
  'lines with ids, links and times': [
    jsonLines(({ n, at }) => {
      const content = n === 2 ? { type: '$>', dataText: '1@a' } : { type: 't', data: { n }, tags: ['b', 'a'] };
      return { stream: 'a', id: eventId(n), revision: n, createdAt: at, ...content };
    }),
    '--keep-times --original-times',
  ],
};

describe.each([
  ['f37e2640', ['append']],
  ['f37e2640', ['append', 'read']],
  [LAST_RELEASE, ['append']],
] as const)('after release %s, with the actions %j', (release, actions) => {
  it.each(Object.entries(FILES))('repeats and continues the import of %s', async (_, [lines, flags, later]) => {
    const target = await startSecured({}, {}, { awaitsImport: true });
    await target.as().access.setRole('loader', [{ actions, streams: 'a' }]);
    await target.as().access.setUser('ann', { password: ADMIN.password, roles: ['loader'] });
    const args = ['import', '-', '--json', '--address', target.address, '--username', 'ann', ...flags.split(' ')];
    const env = { GRAVEYAR_PASSWORD: ADMIN.password };
    const [begun, whole] = [`${lines.slice(0, -1).join('\n')}\n`, `${lines.join('\n')}\n`];
    const released = async (input: string): Promise<unknown> =>
      JSON.parse((await runGraveyar(args, { main: checkOutRelease(release).main, input, env })).stdout);
    const today = async (input: string): Promise<unknown> =>
      JSON.parse((await runInProcess([...args, ...(later?.split(' ') ?? [])], [Buffer.from(input)], env)).stdout);

    expect(await released(begun)).toMatchObject({ events: 3, duplicates: 0 });
    expect(await today(begun)).toMatchObject({ events: 3, duplicates: 3 });
    expect(await today(whole)).toMatchObject({ events: 4, duplicates: 3 });
    expect(await target.as().readAll().toArray()).toHaveLength(4);
  });
});
