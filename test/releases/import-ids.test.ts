// An import derives ids from the line that it makes of a row. So that line must never change.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { Columns } from '../../src/import-export/input/columns.ts';
import { importInto } from '../support/client/import-into.ts';
import { serviceOfTest } from '../support/grpc/service-of-test.ts';
import { checkOutRelease } from '../support/releases/checkout.ts';

type Released = new (mappings: readonly string[], ignoresOthers: boolean) => Columns;

const OPTIONAL = ['id', 'Data', 'dataText', 'metadata', 'createdat', 'tags', 'erased', 'position', 'a', 'a.b'];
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
  fc.assert(property, { numRuns: 500 });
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
