// An import derives ids from the line that it makes of a row. So that line must never change.
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { Columns } from '../../src/import-export/input/columns.ts';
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
