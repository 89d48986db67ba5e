/**
 * `graveyar certs create`: a private authority, and certificates for members and clients.
 */
import { randomBytes, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { InvalidArgumentError } from 'commander';
import { dayOf, factsOf } from '../../runtime/certificates/certificate-facts.ts';
import type { Issued, Purpose, Subject } from '../../runtime/certificates/issue-certificate.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { warningsTo, write } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { readAuthority, readTrusted, refuseExisting, writeAuthority, writeIdentity } from './certificate-files.ts';
import { readEach } from '../unused-flags.ts';

/** Someone who gets a certificate. */
interface Identity extends Pick<Subject, 'name' | 'hosts'> {
  readonly purposes: readonly Purpose[];
}

/** The flags, as commander passes them. */
export interface CreateFlags {
  readonly member?: readonly Identity[];
  readonly client?: readonly Identity[];
  readonly days: number;
  readonly add?: boolean;
  readonly trust?: readonly string[];
}

const DAY_MILLIS = 24 * 3600 * 1000;
const AUTHORITY_DAYS = 3650;
/** Clocks of other machines may be behind. */
const CLOCK_SKEW_MILLIS = 3600 * 1000;
/** Every member is also reached on its own machine. */
const LOCAL_HOSTS = ['localhost', '127.0.0.1', '::1'];
/** A name becomes the name of a directory, and the common name of the certificate. */
const NAME = /^[a-z0-9][a-z0-9._-]{0,62}$/i;
const HOST_NAME = /^(\*\.)?[a-z0-9_]([a-z0-9_.-]{0,250}[a-z0-9_])?$/i;

/** Collects the values of `--member`: `a=10.0.0.1,db.example.org`. */
export function memberArgument(text: string, previous: readonly Identity[] = []): readonly Identity[] {
  const equals = text.indexOf('=');
  const name = equals === -1 ? text : text.slice(0, equals);
  const hosts = equals === -1 ? [] : text.slice(equals + 1).split(',');
  if (!NAME.test(name) || !hosts.every((host) => isIP(host) !== 0 || HOST_NAME.test(host))) {
    throw new InvalidArgumentError('It must be a name with its hosts, without ports, like "a=10.0.0.1,a.example.org".');
  }
  // A member is a server and a client of the others.
  return [...previous, { name, hosts: [...new Set([...hosts, ...LOCAL_HOSTS])], purposes: ['server', 'client'] }];
}

/** Collects the values of `--client`. */
export function clientArgument(name: string, previous: readonly Identity[] = []): readonly Identity[] {
  if (!NAME.test(name)) throw new InvalidArgumentError('It must be letters, digits, ".", "_" and "-", at most 63.');
  return [...previous, { name, hosts: [], purposes: ['client'] }];
}

/** Creates the files and prints what they are. Throws a CommandFailure. */
export async function createCertificates(directory: string, flags: CreateFlags, terminal: Terminal): Promise<void> {
  const { days, add: isAdding = false, trust = [] } = flags;
  const identities = identitiesOf(flags);
  const names = identities.map(({ name }) => name);
  const repeated = names.find((name, at) => names.indexOf(name) !== at);
  if (repeated !== undefined) throw new CommandFailure(`the name ${repeated} is given twice`, EXIT.usage);
  refuseExisting(directory, names, isAdding);
  const alsoTrusted = readEach('--trust', trust, terminal, readTrusted);

  // Loads the ASN.1 library, which no other command needs.
  const { createAuthority, issueCertificate } = await import('../../runtime/certificates/issue-certificate.ts');
  const now = Math.floor(terminal.clock.nowMicros() / 1000);
  const period = (length: number): Pick<Subject, 'from' | 'until'> => ({
    from: new Date(now - CLOCK_SKEW_MILLIS),
    until: new Date(now + length * DAY_MILLIS),
  });
  // Authorities that are trusted at the same time need different names.
  const authorityName = `graveyar authority ${randomBytes(4).toString('hex')}`;
  const authority = isAdding
    ? readAuthority(directory)
    : createAuthority({ name: authorityName, ...period(AUTHORITY_DAYS) });
  const { until: end } = factsOf(new X509Certificate(authority.certificate));
  if (dayOf(period(days).until) > dayOf(end)) {
    warningsTo(terminal)(`--days: the certificates are valid only until ${dayOf(end)}, when their authority expires`);
  }
  const issue = (identity: Identity): Issued => {
    const { from, until } = period(days);
    // No certificate is valid for longer than its authority.
    return issueCertificate(authority, { ...identity, from, until: until < end ? until : end });
  };
  const issued = identities.map((identity) => ({ ...identity, ...issue(identity) }));

  if (!isAdding) writeAuthority(directory, authority);
  const trusted = [authority.certificate, ...alsoTrusted].map((pem) => `${pem.trimEnd()}\n`).join('');
  for (const one of issued) writeIdentity(join(directory, one.name), trusted, one);
  if (!isAdding) {
    await write(
      terminal.stdout,
      `${join(directory, 'ca.key')}: the key of the authority, which can issue certificates: keep it secret, and off the servers\n`,
    );
  }
  for (const { name, hosts, certificate } of issued) {
    const { purpose, until } = factsOf(new X509Certificate(certificate));
    const where = hosts.length === 0 ? '' : ` at ${hosts.join(', ')}`;
    await write(terminal.stdout, `${join(directory, name)}: ${purpose} ${name}${where}, until ${dayOf(until)}\n`);
  }
}

/** Without names, a first call creates what one server on this machine and its user need. */
function identitiesOf({ member, client, add: isAdding = false }: CreateFlags): readonly Identity[] {
  if (isAdding && member === undefined && client === undefined) {
    throw new CommandFailure('--add needs --member or --client', EXIT.usage);
  }
  const members = member ?? (isAdding ? [] : memberArgument('node-1'));
  return [...members, ...(client ?? (isAdding ? [] : clientArgument('admin')))];
}
