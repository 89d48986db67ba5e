/**
 * `graveyar certs …`: creates and shows TLS certificates.
 */
import type { Command } from 'commander';
import { InvalidArgumentError } from 'commander';
import { listArgument } from '../../runtime/config/warnings/flag-warnings.ts';
import type { Terminal } from '../terminal.ts';
import { clientArgument, createCertificates, memberArgument } from './create-certificates.ts';
import type { CreateFlags } from './create-certificates.ts';
import { showCertificates } from './show-certificates.ts';

const DIRECTORY = 'certs';
const DAYS_MAX = 3650;

const HELP = `
create makes a private certificate authority, and for each member and client a directory with ca.crt, tls.crt and tls.key. Copy each
directory to its machine, and pass it as --tls-directory. Keep ca.key: create --add needs it. Files are never overwritten: to renew a
certificate, move its directory away and run create --add.
To replace the authority, create a directory with --trust, and copy its files over the old ones, first on the members and within 3
minutes on the clients. No restart is needed. Keep the old authority in each ca.crt until 4 minutes after the last member's copy.
show exits with 1 when a certificate expires within 30 days or cannot be used.

Examples:
  graveyar certs create
  graveyar certs create --member a=10.0.0.1 --member b=10.0.0.2 --member c=10.0.0.3 --client orders
  graveyar certs create --add --member d=10.0.0.4,d.example.org
  graveyar certs create new-certs --trust certs --member a=10.0.0.1 --member b=10.0.0.2 --member c=10.0.0.3
  graveyar certs show`;

export function addCertsCommand(program: Command, terminal: Terminal): void {
  const certs = program.command('certs').description('create and show TLS certificates').addHelpText('after', HELP);
  certs
    .command('create [directory]')
    .description(`create an authority and certificates (default directory: ${DIRECTORY})`)
    .option(
      '--member <name=host,…>',
      'create a certificate for this member, with the hosts at which other members and clients reach it; repeatable (default: node-1, on this machine)',
      memberArgument,
    )
    .option('--client <name>', 'create a certificate for this client; repeatable (default: admin)', clientArgument)
    .option('--add', 'issue more certificates with the authority that is already in the directory')
    .option(
      '--trust <directory>',
      'also trust the older authority in this directory, while you replace it; repeatable',
      listArgument,
    )
    .option(
      '--days <count>',
      'number of days for which the certificates are valid; a new authority is valid for 10 years',
      daysArgument,
      365,
    )
    .action((directory: string | undefined, flags: CreateFlags) =>
      createCertificates(directory ?? DIRECTORY, flags, terminal),
    );
  certs
    .command('show [path...]')
    .description(`show certificates and warn about problems (default: ${DIRECTORY})`)
    .action((paths: readonly string[]) => showCertificates(paths.length === 0 ? [DIRECTORY] : paths, terminal));
}

function daysArgument(text: string): number {
  const days = Number(text);
  if (/^\d+$/.test(text) && days >= 1 && days <= DAYS_MAX) return days;
  throw new InvalidArgumentError(`It must be a whole number from 1 to ${DAYS_MAX}.`);
}
