// Documents that JSON.parse would refuse without a cause, or would read in part.
import { expect, it } from 'vitest';
import { readDefaultAcl } from '../../../src/security/accounts/default-acl-document.ts';

it.each([
  ['{"$userStreamAcl":{"$r":"bob"},"$userStreamAcl":{"$w":"bob"}}', 'document: has the member "$userStreamAcl" twice'],
  ['{"$userStreamAcl": {"$r":"bob","\\u0024r":"$all"}}', '$userStreamAcl: has the member "$r" twice'],
  ['{"$userStreamAcl":{},}', 'at position 21'],
  ['acl.json', 'allowed: the JSON text itself'],
])('refuses %s', (text, problem) => {
  expect(() => readDefaultAcl('$settings', Buffer.from(text))).toThrow(problem);
});

it('reads a document with a byte order mark, and the same list in both entries', () => {
  const text = '\ufeff{"$userStreamAcl":{"$r":"bob"},"$systemStreamAcl":{"$r":"bob"}}\r\n';
  expect(readDefaultAcl('$settings', Buffer.from(text)).entries).toMatchObject({
    $userStreamAcl: { read: ['bob'] },
    $systemStreamAcl: { read: ['bob'] },
  });
});
