// `graveyar import` reads the values that databases write, or says that it may have misread them.
import { expect, it } from 'vitest';
import { importInto } from '../../../support/client/import-into.ts';
import { serviceOfTest } from '../../../support/grpc/service-of-test.ts';

const UUID = '3f2b8c1e-5a47-4d09-9c3e-71b0d6a4e852';
const DIGITS = UUID.replaceAll('-', '');

async function notesOf(input: string, ...flags: string[]): Promise<string> {
  const { code, stderr } = await importInto(await serviceOfTest(), input, '--dry-run', ...flags);
  expect(code, stderr).toBe(0);
  return stderr;
}

it.each(['data', 'metadata', 'dataText', 'dataHex'])('notes a column %s that has only integers', async (column) => {
  const table = (last: string): string => `stream,type,${column}\ns,t,165920\ns,t,\ns,t,${last}\ns,t,165922\n`;
  expect(await notesOf(table('165921'))).toContain(`all values of "${column}" are integers`);
  expect(await notesOf(table('1659e1'))).toBe('');
});

it('notes integers in the rows of JSON too', async () => {
  const row = '{"stream":"s","type":"t","payload":"16592","metadata":16593}\n';
  expect((await notesOf(row, '--column', 'data=payload')).match(/lo_get/g)).toHaveLength(2);
});

it.each([DIGITS.toUpperCase(), `{${UUID}}`, `\\x${DIGITS}`, `0x${DIGITS}`, `urn:uuid:${UUID}`])(
  'notes that the id %s becomes another UUID',
  async (id) => {
    expect(await notesOf(`stream,type,id\ns,t,${id}\n`, '--format', 'csv')).toContain('look like UUIDs');
  },
);

it.each([UUID, DIGITS.slice(1), `${DIGITS}0`])('has no note for the id %s', async (id) => {
  expect(await notesOf(`stream,type,id\ns,t,${id}\n`)).toBe('');
});

it('reads hexadecimal digits as PostgreSQL, MySQL and SQLite write them', async () => {
  const target = await serviceOfTest();
  const rows = ['\\x00ff', '00FF', '0x00FF', '""', '0FF'].map((cell) => `s,t,${cell}\n`);
  const { stderr } = await importInto(target, `stream,type,dataHex\n${rows.join('')}`);
  expect(stderr).toContain('line 6: "dataHex" must be pairs of hexadecimal digits');
  const stored = await Array.fromAsync(target.client().readAll(), ({ data }) => Buffer.from(data).toString('hex'));
  expect(stored).toEqual(['00ff', '00ff', '00ff', '']);
});

it.each([
  ['NULL', true],
  [String.raw`a\012`, true],
  [String.raw`\N`, false],
  [String.raw`NULL\\012`, false],
])('tells whether copy-text with the cell %s may come from MySQL: %s', async (cell, isNoted) => {
  const notes = await notesOf(`stream\ttype\tdataText\ns\tt\t${cell}\n`, '--format', 'copy-text');
  expect(notes.includes('line 2 may come from MySQL')).toBe(isNoted);
});

it('takes a line with "nextRevision" that leaves out "deleted"', async () => {
  const target = await serviceOfTest();
  expect(await importInto(target, '{"stream":"a","nextRevision":7}\n', '--keep-revisions')).toMatchObject({ code: 0 });
  expect(await target.client().readStream('a').toArray()).toEqual([]);
  expect(await target.client().append('a', [{ type: 't' }])).toMatchObject({ firstRevision: 7 });
});
