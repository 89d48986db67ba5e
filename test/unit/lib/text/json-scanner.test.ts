// The scanner accepts exactly what JSON.parse accepts.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { isJsonText, skipSpace, valueEnd } from '../../../../src/lib/text/json-scanner.ts';
import { runs } from '../../../support/runs.ts';

function scans(text: string): boolean {
  const end = valueEnd(text, skipSpace(text, 0));
  return end >= 0 && skipSpace(text, end) === text.length;
}

function parses(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

it('agrees with JSON.parse on JSON with a small change', async () => {
  const piece = fc.constantFrom('', ...'{}[]",:\\ \n\t\u000101-+.eEué'.split(''), 'null', '\\u12');
  const changed = fc.tuple(fc.json(), fc.nat(), fc.nat(1), piece).map(([text, place, cut, added]) => {
    const at = place % (text.length + 1);
    return text.slice(0, at) + added + text.slice(at + cut);
  });
  const pieces = fc.array(piece, { maxLength: 7 }).map((all) => all.join(''));
  await fc.assert(
    fc.property(fc.oneof(changed, pieces), (text) => scans(text) === parses(text) && isJsonText(text) === parses(text)),
    { numRuns: runs(10_000) },
  );
});

it('refuses damaged values on both sides of the limits of its fast path', () => {
  const long = [8192, 8193].map((length) => `[${'[1,"a"],'.repeat(1000).padEnd(length - 2, '1')}]`);
  for (const text of [...long, '[{"a":[[1]]}]', '[{"a":[[[1]]]}]']) {
    const forms = [text, text.slice(0, -1), `${text.slice(0, -1)},]`, `${text}\n1`];
    expect(forms.map(isJsonText)).toEqual([true, false, false, false]);
  }
});

it('takes any depth', () => {
  const deep = `${'[{"a":'.repeat(50_000)}1${'}]'.repeat(50_000)}`;
  expect([scans(deep), scans(`${deep.slice(0, -1)}}`)]).toEqual([true, false]);
});
