/**
 * The access control list of a stream on the command line: the flags that change it, and its text.
 */
import { InvalidArgumentError } from 'commander';
import type { Command } from 'commander';
import type { StreamAcl } from '../../client/index.ts';
import { ACL_LISTS } from '../../domain/removal/metadata-document.ts';

/** The value `roles` means that there is no list, so the users' roles decide. */
type Names = readonly string[] | 'roles';

/** The flags of {@link addAclFlags}, as commander passes them. */
export type AclFlags = { readonly [List in keyof StreamAcl as `acl${Capitalize<List>}`]?: Names };

const LISTS = {
  read: { key: 'aclRead', word: 'read', may: 'read its events' },
  write: { key: 'aclWrite', word: 'write', may: 'append to it' },
  delete: { key: 'aclDelete', word: 'delete', may: 'delete it' },
  metadataRead: { key: 'aclMetadataRead', word: 'metadata-read', may: 'read its metadata' },
  metadataWrite: { key: 'aclMetadataWrite', word: 'metadata-write', may: 'change its metadata' },
} as const;

/** Adds a flag for each list. */
export function addAclFlags(command: Command): Command {
  for (const { word, may } of Object.values(LISTS)) {
    command.option(
      `--acl-${word} <names|none>`,
      `users and roles that may ${may}; "none" removes the list; repeatable`,
      namesArgument,
    );
  }
  return command;
}

/** Returns whether a flag changes the ACL. */
export function changesAcl(flags: AclFlags): boolean {
  return ACL_LISTS.some((list) => flags[LISTS[list].key] !== undefined);
}

/**
 * Returns the ACL with the lists that the flags replace or remove; undefined when no list is left.
 */
export function changedAcl(acl: StreamAcl | undefined, flags: AclFlags): StreamAcl | undefined {
  if (!changesAcl(flags)) return acl;
  const lists = ACL_LISTS.flatMap((list) => {
    const names = flags[LISTS[list].key] ?? acl?.[list] ?? 'roles';
    return names === 'roles' ? [] : [[list, names] as const];
  });
  return Object.fromEntries(lists);
}

/** Returns a title and a value for each list that the ACL has. */
export function aclLines(acl: StreamAcl | undefined): (readonly [string, string])[] {
  return ACL_LISTS.flatMap((list) => {
    const names = acl?.[list]?.map((name) => (/^[\w$@.-]+$/.test(name) ? name : JSON.stringify(name)));
    if (names === undefined) return [];
    return [
      ['acl', `${LISTS[list].word}: ${names.length === 0 ? '(only administrators)' : names.join(', ')}`] as const,
    ];
  });
}

/** A repeated flag adds names. */
function namesArgument(text: string, previous: Names | undefined): Names {
  if (text === 'none') return 'roles';
  const names: unknown = text.startsWith('[') ? parseList(text) : text.split(',').map((name) => name.trim());
  if (Array.isArray(names) && names.every((name): name is string => typeof name === 'string' && name !== '')) {
    return [...(typeof previous === 'object' ? previous : []), ...names];
  }
  throw new InvalidArgumentError('It must be names separated by commas, a JSON array of names, or none.');
}

function parseList(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}
