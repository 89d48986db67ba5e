/**
 * The directory that `graveyar certs` writes: the authority (`ca.crt`, `ca.key`), and for each
 * member and client a directory with all that it needs, named as in a Kubernetes Secret: `ca.crt`,
 * `tls.crt` and `tls.key`.
 *
 * Invariant: existing files are never changed.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Issued } from '../../runtime/certificates/issue-certificate.ts';
import { TLS_FILES } from '../../runtime/config/tls-directory.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { certificatesOf, pemOf, privateKeyOf } from '../../runtime/net/tls/pem.ts';

const AUTHORITY_KEY = 'ca.key';
const SECRET = 0o600;
const PUBLIC = 0o644;

/** Reads the authority of the directory. Throws a CommandFailure. */
export function readAuthority(directory: string): Issued {
  const what = `--add needs the certificate authority in ${directory}`;
  return { certificate: read(directory, TLS_FILES.authority, what), key: read(directory, AUTHORITY_KEY, what) };
}

/** Reads which authorities the directory trusts. Throws a CommandFailure. */
export function readTrusted(directory: string): string {
  return read(directory, TLS_FILES.authority, `--trust needs a certificate authority in ${directory}`);
}

function read(directory: string, name: string, what: string): string {
  let where = '';
  try {
    const bytes = readFileSync(join(directory, name));
    where = `${name}: `;
    (name === AUTHORITY_KEY ? privateKeyOf : certificatesOf)(bytes);
    return pemOf(bytes).toString();
  } catch (error) {
    throw new CommandFailure(`${what}: ${where}${(error as Error).message}`, EXIT.usage);
  }
}

/** Throws a CommandFailure when the directory has an authority or one of these names already. */
export function refuseExisting(directory: string, names: readonly string[], isAdding: boolean): void {
  const authority = [TLS_FILES.authority, AUTHORITY_KEY].find((name) => existsSync(join(directory, name)));
  if (!isAdding && authority !== undefined) {
    const remedy =
      'use --add to issue more certificates of this certificate authority, or another directory to create a new authority';
    throw new CommandFailure(`${join(directory, authority)} exists already: ${remedy}`, EXIT.conflict);
  }
  const taken = names.find((name) => existsSync(join(directory, name)));
  if (taken === undefined) return;
  throw new CommandFailure(`${join(directory, taken)} exists already: move it away to replace it`, EXIT.conflict);
}

/** Writes the authority. */
export function writeAuthority(directory: string, { certificate, key }: Issued): void {
  makeDirectory(directory);
  write(join(directory, AUTHORITY_KEY), key, SECRET);
  write(join(directory, TLS_FILES.authority), certificate, PUBLIC);
}

/** Writes what a member or a client needs into a directory of its own. `trusted`: authorities. */
export function writeIdentity(directory: string, trusted: string, { certificate, key }: Issued): void {
  makeDirectory(directory);
  write(join(directory, TLS_FILES.key), key, SECRET);
  write(join(directory, TLS_FILES.certificate), certificate, PUBLIC);
  write(join(directory, TLS_FILES.authority), trusted, PUBLIC);
}

function makeDirectory(path: string): void {
  unlessRefused(() => mkdirSync(path, { recursive: true }));
}

function write(path: string, text: string, mode: number): void {
  unlessRefused(() => {
    writeFileSync(path, text, { mode, flag: 'wx' });
  });
}

/** The errors of the system name the file. */
function unlessRefused(work: () => void): void {
  try {
    work();
  } catch (error) {
    throw new CommandFailure(`cannot write certificates: ${(error as Error).message}`, EXIT.disk, { cause: error });
  }
}
