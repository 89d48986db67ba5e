/**
 * `graveyar certs show`: what certificates are for, when they expire, and what is wrong with them.
 */
import type { X509Certificate } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import type { Stats } from 'node:fs';
import { dirname, join } from 'node:path';
import { dayOf, factsOf, validityProblem } from '../../runtime/certificates/certificate-facts.ts';
import { TLS_FILES } from '../../runtime/config/tls-directory.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { certificatesOf, chainOf, privateKeyOf } from '../../runtime/net/tls/pem.ts';
import { renderTable } from '../table.ts';
import { write } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';

interface Found {
  readonly path: string;
  readonly certificate: X509Certificate;
}

const COLUMNS = ['file', 'name', 'purpose', 'hosts', 'issued by', 'expires'].map((title) => ({ title }));

/**
 * Prints the certificates in these files and directories. Then fails with all warnings, so that a
 * periodic job notices them.
 */
export async function showCertificates(paths: readonly string[], { stdout, clock }: Terminal): Promise<void> {
  const files = paths.flatMap((path) => certificateFiles(path));
  if (files.length === 0) throw new CommandFailure(`no certificates in ${paths.join(', ')}`, EXIT.usage);
  const found = files.flatMap((path) => read(path)).filter(isFirst);
  const rows = found.map(({ path, certificate }) => {
    const { name, purpose, hosts, issuer, until } = factsOf(certificate);
    return [path, name, purpose, hosts.join(', '), issuer ?? 'itself', dayOf(until)];
  });
  await write(stdout, `${renderTable(COLUMNS, rows)}\n`);
  const now = new Date(clock.nowMicros() / 1000);
  const warnings = [
    ...found.flatMap(({ path, certificate }) => {
      const problem = validityProblem(factsOf(certificate), now);
      return problem === null ? [] : [`${path} ${problem}`];
    }),
    ...files.filter((path) => path.endsWith(TLS_FILES.certificate)).flatMap((path) => setProblems(path)),
  ];
  if (warnings.length > 0) throw new CommandFailure(warnings.join('\n'));
}

/** The file itself, or the certificates of the directory and then of the directories in it. */
function certificateFiles(path: string, isTop = true): string[] {
  if (!statOf(path).isDirectory()) return [path];
  const entries = readdirSync(path)
    .sort()
    .map((name) => join(path, name));
  const [files, directories] = [false, true].map((is) => entries.filter((one) => statOf(one).isDirectory() === is));
  return [
    ...(files ?? []).filter((name) => /\.(crt|pem|cer)$/.test(name) && !isOnlyKey(name)),
    ...(isTop ? (directories ?? []) : []).flatMap((name) => certificateFiles(name, false)),
  ];
}

/** Every member and client has a copy of the authority: it is shown once. */
function isFirst({ certificate }: Found, at: number, all: readonly Found[]): boolean {
  return all.findIndex((other) => other.certificate.fingerprint256 === certificate.fingerprint256) === at;
}

/** Keys often lie beside their certificates, with the same extension. */
function isOnlyKey(path: string): boolean {
  try {
    const text = readFileSync(path, 'latin1');
    return text.includes('PRIVATE KEY-----') && !text.includes('CERTIFICATE-----');
  } catch (error) {
    throw new CommandFailure(`${path}: ${(error as Error).message}`, EXIT.usage);
  }
}

function statOf(path: string): Stats {
  try {
    return statSync(path);
  } catch (error) {
    throw new CommandFailure((error as Error).message, EXIT.usage);
  }
}

function read(path: string): Found[] {
  try {
    return certificatesOf(readFileSync(path)).map((certificate) => ({ path, certificate }));
  } catch (error) {
    throw new CommandFailure(`${path}: ${(error as Error).message}`, EXIT.usage);
  }
}

/** What is wrong between a certificate and the key and the authority beside it. */
function setProblems(path: string): string[] {
  const chain = certificatesOf(readFileSync(path));
  const [key, authority] = [TLS_FILES.key, TLS_FILES.authority].map((name) => join(dirname(path), name));
  const problems: string[] = [];
  if (key === undefined || authority === undefined) return problems;
  if (existsSync(key)) {
    problems.push(...keyProblems(path, key));
    if ((statOf(key).mode & 0o077) !== 0) problems.push(`${key} can be read by other users: chmod 600 ${key}`);
  }
  if (existsSync(authority)) {
    const isSigned = read(authority).some(({ certificate: issuer }) =>
      chain.some((one) => one.checkIssued(issuer) && one.verify(issuer.publicKey)),
    );
    if (!isSigned) problems.push(`${path} was not issued by an authority in ${authority}`);
  }
  return problems;
}

function keyProblems(path: string, keyPath: string): string[] {
  let file = keyPath;
  try {
    const key = privateKeyOf(readFileSync(keyPath));
    file = path;
    const [first] = chainOf(readFileSync(path), key);
    return first?.checkPrivateKey(key) === true ? [] : [`${keyPath} is not the key of ${path}`];
  } catch (error) {
    return [`${file}: ${(error as Error).message}`];
  }
}
