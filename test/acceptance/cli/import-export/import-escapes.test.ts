// Input whose writer has broken lines, or escaped characters.
import { expect, it } from 'vitest';
import { importInto } from '../../../support/client/import-into.ts';
import { serviceOfTest } from '../../../support/grpc/service-of-test.ts';

it.each(['\n', '\r\n'])('reads Base64 with the line break %j, but with no other foreign character', async (end) => {
  const service = await serviceOfTest();
  const line = (text: string): string =>
    JSON.stringify({ stream: 's', type: 't', dataBase64: text, metadataBase64: text });
  expect((await importInto(service, line(`YWJj${end}ZA==${end}`))).code).toBe(0);
  expect(await Array.fromAsync(service.client().readStream('s'), (event) => event.text())).toEqual(['abcd']);
  expect((await importInto(service, line(`YWJj${end}!ZA==`))).stderr).toContain('is not base64');
});

it.each(['|', ';', ','])('warns of the text format of COPY with the delimiter %s', async (delimiter) => {
  const service = await serviceOfTest();
  const warns = async (cell: string, ...flags: string[]): Promise<boolean> => {
    const { code, stderr } = await importInto(
      service,
      `stream|type|dataText\ns|t|${cell}\n`.replaceAll('|', delimiter),
      ...flags,
    );
    expect(code, stderr).toBe(0);
    return /line 2.*--format copy-text/.test(stderr);
  };
  for (const cell of ['a\\nb', 'a\\\\b', '\\N']) expect(await warns(cell), cell).toBe(true);
  for (const cell of ['plain', 'C:\\new\\Data', '"a\\nb"', '\\x00']) expect(await warns(cell), cell).toBe(false);
  expect(await warns('a\\nb', '--format', 'csv')).toBe(false);
});

it.each([
  ['{"a":1}', true],
  [{ a: 1 }, false],
  ['plain', false],
])('says whether the column %j holds JSON as text', async (data, says) => {
  const row = JSON.stringify({ stream: 's', type: 't', data });
  expect((await importInto(await serviceOfTest(), row, '--ignore-other-columns')).stderr.includes('::json')).toBe(says);
});
