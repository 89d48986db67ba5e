// Long lists of names match what the same regular expression matches.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { compilePattern } from '../../../../src/domain/query/pattern.ts';
import { runs } from '../../../support/runs.ts';

const MANY = Array.from({ length: 200 }, (_, at) => `name${at}`).join('|');
const textOf = (units: string[], maxLength: number) =>
  fc.string({ unit: fc.constantFrom(...units), maxLength, minLength: 1 });

it.each(['L', '^L$', '^(L)$', '^(?:L)', '(L)$', '^(?!(L))', '^(?!L).*', '^(?!b)(L)'])(
  'in the form %s',
  async (form) => {
    const name = textOf(['a', 'b', '.', '\\.', '\\$', '\\|', '\\\\', 'á', '😀', '^', '$', 'a+', '\\d'], 3);
    const texts = fc.array(textOf(['a', 'b', '.', '$', '|', '\\', 'á', '😀', '\n', '1'], 4), { minLength: 50 });
    const agrees = fc.property(fc.array(name, { minLength: 2 }), texts, (names, inputs) => {
      const text = form.replace('L', () => names.toSpliced(1, 0, MANY).join('|'));
      const [own, reference] = [compilePattern(text, 'filter'), new RegExp(text, 'u')];
      expect(inputs.filter((input) => own.test(input) !== reference.test(input))).toEqual([]);
    });
    await fc.assert(agrees, { numRuns: runs(100) });
  },
);

it.each([`(?i)${MANY}`, `(?i:${MANY})`, `(a)|(${MANY})`, `[${MANY}]`, `\\Q${MANY}`, MANY.replaceAll('|', '+|')])(
  'anything else keeps the limits of an expression: %#',
  (text) => {
    expect(() => compilePattern(text, 'filter')).toThrow('1 to 1024 bytes');
  },
);
