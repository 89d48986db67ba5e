// The import reads the metadata of a stream as KurrentDB does.
import { expect, it } from 'vitest';
import { readSourceMetadata } from '../../../../../src/tools/import-export/from-store/source-metadata.ts';

const CLOSED = '{"$acl":{"$r":[],"$w":[],"$d":[],"$mr":[],"$mw":[]}}';

function read(text: string, contentType = 'application/json'): [string, boolean] {
  const { document, problem } = readSourceMetadata({ data: Buffer.from(text), contentType });
  return [Buffer.from(document).toString(), problem !== null];
}

it.each([
  ['', '{}'],
  ['\uFEFF{"$tb":9223372036854775807}', '{"$tb":9223372036854775807}'],
  ['{"$maxAge":922337203685,"$maxCount":-1}', '{"$maxAge":922337203685,"$maxCount":-1}'],
  [`{'$acl':{$r:['o\\'neil "x",]',],},$tb : 7}`, `{"$acl":{"$r":["o'neil \\"x\\",]"]},"$tb": 7}`],
])('obeys %j', (text, expected) => {
  expect(read(text)).toEqual([expected, false]);
});

it.each([
  ...['"$tb":null', '"$tb":3.0', '"$tb":"3"', '"$tb":9223372036854775808', '"$maxAge":922337203686'],
  ...['"$tmp":1', '"$cacheControl":"a"', '"$acl":null', '"$acl":{"$r":[1]}', '"$acl":{"read":"a"}'],
  '"$tb":null,"$tb":1',
])('keeps only the custom members of a document with %s', (member) => {
  expect(read(`{"$maxCount":7,${member},"team":"a"}`)).toEqual(['{"team":"a"}', true]);
});

it('ignores a document that is not marked as JSON', () => {
  expect(read('{"$maxCount":7}', 'application/octet-stream')).toEqual(['{}', true]);
});

it('closes a stream only if a document that it cannot read may have an ACL', () => {
  expect(read('{"$maxCount":7} more')).toEqual(['{}', true]);
  expect(read('{"$maxCount":7,"$acl":{"$r":"a"},"b":NaN}')).toEqual([CLOSED, true]);
  expect(read('{"$acl":"$systemStreamAcl"}')).toEqual([CLOSED, true]);
});
