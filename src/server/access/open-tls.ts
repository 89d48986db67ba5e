/**
 * Opens the TLS files of the ports, and reports when their certificates expire. Errors name the
 * flag of the file.
 */
import { X509Certificate } from 'node:crypto';
import type { Settings } from '../../config/settings.ts';
import { KEY_USAGES } from '../../net/tls/tls-parameters.ts';
import { TlsFileError, TlsFiles } from '../../net/tls/tls-files.ts';
import type { TlsFilesOptions, TlsPaths } from '../../net/tls/tls-files.ts';
import type { TlsPart } from '../../net/tls/tls-rotation.ts';
import { certificateProblem } from '../../cluster/peer/handshake/member-certificate.ts';
import { EXIT } from '../../exit/exit-code.ts';
import { CommandFailure } from '../../exit/failure.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../telemetry/logger.ts';
import type { MetricsRegistry } from '../../telemetry/metrics/metrics-registry.ts';

/** The process-wide parts that TLS files use. */
export interface TlsContext {
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The TLS files of a server. */
export interface ServerTls {
  /** For the client port, and for calls forwarded to another member. Null: TLS is off. */
  readonly clients: TlsFiles | null;
  /** For the member port. Null: TLS is off, or there is no such port. */
  readonly members: TlsFiles | null;
  /** Reads all files now. */
  reload(): Promise<void>;
  /** Stops reading the files. */
  close(): void;
}

/**
 * Opens all TLS files. `peerHost` is the host at which other members reach this one; null when
 * there are none. Throws a CommandFailure for an unusable file, and when other members would reject
 * the certificate.
 */
export function openServerTls(
  settings: Settings,
  peerHost: string | null,
  registry: MetricsRegistry,
  context: TlsContext,
): ServerTls {
  const { clock, logger } = context;
  const contextOf = (port: string): TlsContext => ({ clock, logger: logger.child({ for: port }) });
  const clients = openClientTls(settings, contextOf('clients'));
  let members: TlsFiles | null = null;
  try {
    if (peerHost !== null) members = openPeerTls(settings, peerHost, contextOf('members'));
  } catch (error) {
    clients?.close();
    throw error;
  }
  if (clients !== null) report(registry, 'tls_', clients);
  if (members !== null) report(registry, 'peer_tls_', members);
  const files = [clients, members].filter((one) => one !== null);
  for (const one of files) one.watch();
  return {
    clients,
    members,
    reload: async () => {
      await Promise.all(files.map((one) => one.reload()));
    },
    close: () => {
      for (const one of files) one.close();
    },
  };
}

function report(registry: MetricsRegistry, prefix: string, files: TlsFiles): void {
  registry.addSource(prefix, () =>
    Promise.resolve(
      new Map([
        ['certificate_expiry_timestamp_seconds', files.expiresAt],
        ['files_unusable', files.usable ? 0 : 1],
      ]),
    ),
  );
}

function openClientTls(
  { tlsCertificate, tlsKey, tlsAuthority, tlsClientAuthority }: Settings,
  context: TlsContext,
): TlsFiles | null {
  if (tlsCertificate === null || tlsKey === null) return null;
  const flags = {
    certificate: '--tls-certificate',
    key: '--tls-key',
    authority: '--tls-authority',
    clientAuthority: '--tls-client-authority',
  } as const;
  const paths = {
    certificate: tlsCertificate,
    key: tlsKey,
    authority: tlsAuthority,
    clientAuthority: tlsClientAuthority,
  };
  return openFiles(paths, flags, { ...context, problemOf: serverProblem });
}

/** Why clients would reject a certificate. One without extended key usage is valid for any use. */
function serverProblem(certificate: X509Certificate): string | null {
  const { ext_key_usage: usages } = certificate.toLegacyObject();
  const isForServers = usages === undefined || usages.includes(KEY_USAGES.serverAuth);
  return isForServers ? null : 'clients would reject it: its extended key usage lacks serverAuth';
}

function openPeerTls(
  { peerTlsCertificate, peerTlsKey, peerTlsAuthority }: Settings,
  host: string,
  context: TlsContext,
): TlsFiles | null {
  if (peerTlsCertificate === null || peerTlsKey === null || peerTlsAuthority === null) return null;
  const flags = {
    certificate: '--peer-tls-certificate',
    key: '--peer-tls-key',
    authority: '--peer-tls-authority',
    clientAuthority: '--peer-tls-authority',
  } as const;
  const paths = {
    certificate: peerTlsCertificate,
    key: peerTlsKey,
    authority: peerTlsAuthority,
    clientAuthority: null,
  };
  const problemOf = (one: X509Certificate): string | null => {
    const found = certificateProblem(one.toLegacyObject(), host);
    return found === null ? null : `other members would reject it: ${found}`;
  };
  return openFiles(paths, flags, { ...context, problemOf });
}

/** `problemOf` checks the first certificate too, not only those that replace it. */
function openFiles(
  paths: TlsPaths,
  flags: Readonly<Record<TlsPart, string>>,
  options: Required<TlsFilesOptions>,
): TlsFiles {
  const files = readFiles(paths, flags, options);
  const problem = options.problemOf(new X509Certificate(files.forMembers.current.cert));
  if (problem === null) return files;
  files.close();
  throw new CommandFailure(`${flags.certificate}: ${problem}`, EXIT.usage);
}

function readFiles(paths: TlsPaths, flags: Readonly<Record<TlsPart, string>>, options: TlsFilesOptions): TlsFiles {
  try {
    return new TlsFiles(paths, options);
  } catch (error) {
    if (!(error instanceof TlsFileError)) throw error;
    throw new CommandFailure(`${flags[error.part]}: ${error.message}`, EXIT.usage);
  }
}
