/**
 * Formats the report of `graveyar backup restore`: the new store, the rights that stay revoked, and
 * the next steps.
 */
import { counted } from '../../lib/text/quantities.ts';
import { printable } from '../../lib/text/printable.ts';
import type { CopyPurpose } from '../../tools/copy/ports.ts';
import type { RestoreReport } from '../../tools/restore/restore-store.ts';
import type { Restriction } from '../../tools/restore/restrictions.ts';
import type { StoreLocation } from '../copy/store-location.ts';
import { formatEventTime } from '../events/event-time.ts';
import { shellQuoted } from '../../lib/text/shell-quoted.ts';

type Member = NonNullable<CopyPurpose['member']>;

const RESTRICTIONS: Readonly<Record<Restriction['kind'], (name: string, details: string) => string>> = {
  'token-revoked': (name, user) => `token ${name} of user ${user} stays revoked`,
  'user-removed': (name) => `user ${name} stays removed`,
  'user-disabled': (name) => `user ${name} stays disabled`,
  'password-changed': (name) => `user ${name} keeps the later password`,
  'roles-taken': (name, roles) => `user ${name} does not get back the roles that were revoked later: ${roles}`,
  'role-removed': (name) => `role ${name} stays removed`,
  'grants-taken': (name, grants) =>
    `role ${name} does not get back the grants that were later revoked in whole or in part: ${grants}`,
  'default-acl-restricted': (name, lists) =>
    `the default ACL of ${name} stays ${lists === '' ? 'removed' : `restricted: ${lists}`}`,
  'acl-restricted': (name, lists) => `stream ${name} stays restricted by its ACL: ${lists}`,
};

const REMEMBERED = 'The store needs authentication, as the archived one did.';
const NOT_RECORDED =
  'The archive does not record that the store needs authentication. Archives of release 0.8.0 or earlier never record this. Start the store with --authentication if it had that setting. Otherwise, every client has full access.';

/** Returns the whole report as text, with newlines. */
export function restoreText(report: RestoreReport, into: StoreLocation, member: Member): string {
  const { position, time, leftOut, erasures, restrictions, warnings } = report;
  const later = leftOut === 0 ? '' : `; left out ${counted(leftOut, 'later event')}`;
  const lines = [
    `restored ${counted(position + (report.salvage?.events ?? 0), 'event')}, the last from ${formatEventTime(time)}${later}`,
    `the store is cluster ${report.clusterId}, lineage ${report.lineage}; checkpoints below position ${position} stay valid`,
    ...(erasures === 0 ? [] : [`applied ${counted(erasures, 'later erasure')}`]),
    ...restrictions.map(({ kind, name, details }) => RESTRICTIONS[kind](name, details.join(', '))),
    ...warnings.map((warning) => `warning: ${warning}`),
    '',
    report.needsAuthentication ? REMEMBERED : NOT_RECORDED,
    '',
    'Next (settings and certificates are not in the archive):',
    ...nextSteps(report, into, member),
    '  Start subscribers before applications append: a subscriber that has saved only a revision or position could skip events.',
    '  Nothing archives the new store until you give every server --archive-to, and --archive-key-file to encrypt.',
  ];
  return `${lines.map((line) => printable(line)).join('\n')}\n`;
}

function nextSteps(report: RestoreReport, into: StoreLocation, { name, owner }: Member): readonly string[] {
  const { administrators, needsAuthentication } = report;
  const secured = administrators !== null || needsAuthentication ? ' --authentication' : '';
  const directory = into.kind === 'directory' ? shellQuoted(into.path) : 'DIRECTORY --cql';
  const reset = `graveyar users reset-admin ${directory} --password-file FILE`;
  const who =
    administrators?.length === 0
      ? 'No administrator is left. Make one:'
      : `Sign in as ${administrators?.join(' or ') ?? ''}, with the last password that the archive has. Or set one:`;
  const signIn = administrators === null ? [] : [`  ${who}`, `    ${reset}`];
  if (into.kind === 'cql')
    return ['  Start as many servers as before:', `    graveyar serve --storage cql${secured} …`, ...signIn];
  const owned = owner === null ? '' : ` --owner ${shellQuoted(owner)}`;
  return [
    '  Start it, as a cluster of one:',
    `    graveyar serve --data-directory ${directory} --name ${shellQuoted(name)}${owned} --peer-port 4002${secured}`,
    ...signIn,
    '  For a cluster of three, add two members with empty directories. For each:',
    '    graveyar cluster invite > token.txt',
    `    graveyar serve --name NAME --join FIRST-HOST:4002 --join-token-file token.txt${secured}`,
    '    graveyar cluster promote NAME',
  ];
}
