/**
 * The TLS files of client commands: PEM files that flags or variables name. They are validated
 * before the first call, so that a mistake is reported with its flag and file instead of as a
 * failed connection.
 */
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import type { ClientTls, ClientTlsFiles } from '../client/index.ts';
import { TLS_FILES } from '../runtime/config/tls-directory.ts';
import { EXIT } from '../runtime/exit/exit-code.ts';
import { CommandFailure } from '../runtime/exit/failure.ts';
import { certificatesOf, chainOf, privateKeyOf } from '../runtime/net/tls/pem.ts';
import type { Terminal } from './terminal.ts';

/** The flags of {@link addTlsFlags}, as commander passes them. */
export interface TlsFlags {
  readonly tlsDirectory?: string;
  readonly tlsCa?: string;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
}

/** These differ from GRAVEYAR_TLS_KEY and the like, which are server settings. */
const VARIABLES = {
  tlsDirectory: 'GRAVEYAR_CLIENT_TLS_DIRECTORY',
  tlsCa: 'GRAVEYAR_CLIENT_TLS_CA',
  tlsCert: 'GRAVEYAR_CLIENT_TLS_CERT',
  tlsKey: 'GRAVEYAR_CLIENT_TLS_KEY',
} as const;

const FLAGS = {
  tlsDirectory: '--tls-directory',
  tlsCa: '--tls-ca',
  tlsCert: '--tls-cert',
  tlsKey: '--tls-key',
} as const;

const FILES = { tlsCa: TLS_FILES.authority, tlsCert: TLS_FILES.certificate, tlsKey: TLS_FILES.key } as const;

/** A file, with the flag or variable that names it. */
interface Named {
  readonly where: string;
  readonly path: string;
}

export function addTlsFlags(command: Command): Command {
  return command
    .option(
      '--tls-directory <path>',
      `directory with ca.crt, tls.crt and tls.key (graveyar certs create); enables TLS (${VARIABLES.tlsDirectory})`,
    )
    .option('--tls-ca <path>', `PEM file with the CA of the server's certificate; enables TLS (${VARIABLES.tlsCa})`)
    .option(
      '--tls-cert <path>',
      `PEM file with the client certificate, for servers that require one; enables TLS (${VARIABLES.tlsCert})`,
    )
    .option('--tls-key <path>', `PEM file with the private key of the client certificate (${VARIABLES.tlsKey})`);
}

/**
 * Checks the TLS files, which the client reads again while it is open. Flags override variables,
 * and an empty variable counts as not set. Returns null when no file is given: TLS is off. Without
 * a CA file, the system's CAs are trusted. Throws {@link CommandFailure} for an unusable file, and
 * for a certificate without its key or the reverse.
 */
export function readClientTls(
  flags: TlsFlags,
  environment: Terminal['environment'],
): ClientTls | ClientTlsFiles | null {
  const flagged = (key: keyof TlsFlags): Named | null => {
    const path = flags[key];
    return path === undefined ? null : { where: FLAGS[key], path };
  };
  const variable = (key: keyof TlsFlags): Named | null => {
    const path = environment[VARIABLES[key]] ?? '';
    return path === '' ? null : { where: VARIABLES[key], path };
  };
  const file = (key: keyof typeof FILES): Named | null => fileIn(flagged, key) ?? fileIn(variable, key);
  const ca = file('tlsCa');
  const cert = file('tlsCert');
  const key = file('tlsKey');
  if (ca === null && cert === null && key === null) return null;
  const contents = { ...(ca === null ? {} : { ca: read(ca, certificatesOf).bytes }), ...identity(cert, key) };
  // A pipe, such as `<(command)` in a shell, can be read only once.
  if ([ca, cert, key].some((one) => one !== null && !statSync(one.path).isFile())) return contents;
  return {
    ...(ca === null ? {} : { caFile: ca.path }),
    ...(cert === null || key === null ? {} : { certFile: cert.path, keyFile: key.path }),
  };
}

/** The file that is named itself, or else the one in the named directory. */
function fileIn(named: (key: keyof TlsFlags) => Named | null, file: keyof typeof FILES): Named | null {
  const directory = named('tlsDirectory');
  return named(file) ?? (directory && { where: directory.where, path: join(directory.path, FILES[file]) });
}

function identity(cert: Named | null, key: Named | null): Pick<ClientTls, 'cert' | 'key'> {
  if (cert === null && key === null) return {};
  if (key === null) throw alone(cert, `${FLAGS.tlsKey}, its private key`);
  if (cert === null) throw alone(key, `${FLAGS.tlsCert}, its certificate`);
  const shown = read(cert, certificatesOf);
  const own = read(key, privateKeyOf);
  const [first] = parsed(cert, () => chainOf(shown.bytes, own.value));
  if (first?.checkPrivateKey(own.value) !== true)
    throw wrong(key, `${key.path} is not the private key of the certificate in ${cert.path}`);
  return { cert: shown.bytes, key: own.bytes };
}

function read<T>(named: Named, parse: (bytes: Buffer) => T): { readonly bytes: Buffer; readonly value: T } {
  let bytes: Buffer;
  try {
    bytes = readFileSync(named.path);
  } catch (error) {
    throw wrong(named, (error as Error).message);
  }
  return { bytes, value: parsed(named, () => parse(bytes)) };
}

function parsed<T>(named: Named, parse: () => T): T {
  try {
    return parse();
  } catch (cause) {
    throw wrong(named, `${named.path}: ${(cause as Error).message}`, { cause });
  }
}

function alone(named: Named | null, other: string): CommandFailure {
  return new CommandFailure(`${named?.where ?? ''}: needs ${other}`, EXIT.usage);
}

function wrong({ where }: Named, what: string, options?: ErrorOptions): CommandFailure {
  return new CommandFailure(`${where}: ${what}`, EXIT.usage, options);
}
