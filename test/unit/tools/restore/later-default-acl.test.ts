// A restore to an earlier moment keeps the default ACL as closed as it was made later.
import { expect, it } from 'vitest';
import { readDefaultAcl } from '../../../../src/security/accounts/default-acl-document.ts';
import { listsOf } from '../../../../src/domain/access/default-acl.ts';
import { AccessDirectory } from '../../../../src/security/directory.ts';
import { restrictionsBetween } from '../../../../src/tools/restore/restrictions.ts';

type Documents = Readonly<Record<string, unknown>>;

function directoryOf(documents: Documents): AccessDirectory {
  const directory = new AccessDirectory();
  for (const [stream, document] of Object.entries(documents)) {
    directory.fold({ kind: 'role-defaults', value: readDefaultAcl(stream, Buffer.from(JSON.stringify(document))) });
  }
  return directory;
}

const OPEN = { $settings: {} };
const readers = (...$r: string[]): Documents => ({ $settings: { $userStreamAcl: { $r } } });

it.each<[Documents, Documents, string, readonly string[] | undefined, boolean]>([
  [OPEN, OPEN, '$userStreamAcl', ['$all'], false],
  [{}, OPEN, '$userStreamAcl', undefined, false],
  [OPEN, {}, '$userStreamAcl', undefined, true],
  [OPEN, readers('ann'), '$userStreamAcl', ['ann'], true],
  [readers('ann'), OPEN, '$userStreamAcl', ['ann'], false],
  [readers('ann', 'bob'), readers('bob', 'cy'), '$userStreamAcl', ['bob'], true],
  [OPEN, { ...OPEN, '$ce-a': { $acl: { $r: 'ann' } } }, '$ce-a', ['ann'], true],
  [{ ...OPEN, '$ce-a': { $acl: { $r: 'ann' } } }, OPEN, '$ce-a', ['ann'], false],
  [{ ...OPEN, $all: { $acl: { $r: 'ann' } } }, OPEN, '$all', [], true],
  [{ $all: { $acl: { $r: 'ann' } } }, {}, '$all', [], true],
])('%j and later %j leave %s to the readers %j', (earlier, later, name, expected, isListed) => {
  const then = directoryOf(earlier);
  const found = restrictionsBetween(then, directoryOf(later));
  for (const { change } of found) then.fold(change);
  expect(listsOf(then.defaults, name).read).toEqual(expected);
  expect(found.some(({ listed }) => listed.some((one) => one.name === name))).toBe(isListed);
});

it('gives a view no readers of its own, which would open its consumer groups', () => {
  const documents = { $settings: { $systemStreamAcl: { $r: 'ann' } }, $all: {} };
  const then = directoryOf(documents);
  const later = directoryOf({ ...documents, '$ce-a': { $acl: { $r: [] } } });
  for (const { change } of restrictionsBetween(then, later)) then.fold(change);
  expect(listsOf(then.defaults, '$all').read).toEqual(['ann']);
  expect(then.defaults.get('$all')?.read).toBeNull();
});
