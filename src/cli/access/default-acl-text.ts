/**
 * Says in words what a default ACL allows. Pure.
 */
import type { DefaultAclList } from '../../client/index.ts';
import { DOLLAR_STREAMS, EVERYBODY, isView, USER_STREAMS } from '../../domain/access/default-acl.ts';

const VERBS: Readonly<Record<string, string>> = {
  read: 'read',
  write: 'append to',
  delete: 'delete',
  metadataRead: 'read the metadata of',
  metadataWrite: 'change the metadata and the ACLs of',
};

const STREAMS: Readonly<Record<string, string>> = {
  [USER_STREAMS]: 'the streams that do not begin with $',
  [DOLLAR_STREAMS]: 'the streams that begin with $, except system streams',
};

const OF_SETTINGS = [
  'a user who may read all streams of a consumer group may consume from it, unless the ACL of its view ($all, $ce- or $et-) excludes that user',
  'every user may read the views $ce- and $et- that have no ACL, but sees only streams that the user may read',
];
const OF_VIEWS = 'a user who is named in the ACL of a view may consume from all consumer groups of that view';

/** Returns a line for each list, which says who may do what. */
export function describeDefaultAcl(lists: readonly DefaultAclList[]): string {
  const lines = lists.map(({ streams, access, names }) => `${whoIs(names)} may ${right(access, streams)}`);
  if (lists.some(({ streams }) => streams === USER_STREAMS)) lines.push(...OF_SETTINGS);
  if (lists.some(({ streams }) => isView(streams))) lines.push(OF_VIEWS);
  return ["in addition to the grants, and unless a stream's own ACL overrides it:", ...lines].join('\n  ');
}

function whoIs(names: readonly string[]): string {
  if (names.includes(EVERYBODY)) return 'every user';
  return names.filter((name) => name !== '$admins').join(', ') || 'only administrators';
}

function right(access: string, streams: string): string {
  return `${VERBS[access] ?? access} ${STREAMS[streams] ?? `the view ${streams}`}`;
}
