/**
 * Opens the TLS files of the ports, and reports when their certificates expire. Errors name the
 * flag of the file.
 */
import { X509Certificate } from 'node:crypto';
import { hasPeerPort } from '../../runtime/config/advertised.ts';
import type { Settings } from '../../runtime/config/settings.ts';
import { allowsUsage } from '../../runtime/net/tls/tls-parameters.ts';
import { TlsFileError, TlsFiles } from '../../runtime/net/tls/tls-files.ts';
import type { TlsFilesOptions, TlsPaths } from '../../runtime/net/tls/tls-files.ts';
import type { CertificateCheck, TlsPart } from '../../runtime/net/tls/tls-rotation.ts';
import { certificateProblem } from '../../cluster/peer/handshake/member-certificate.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import type { MetricsRegistry } from '../../runtime/telemetry/metrics/metrics-registry.ts';
import { memberAddresses, peerHostIn } from '../member-addresses.ts';
import { ForwardingTls } from './forwarding-tls.ts';

/** The process-wide parts that TLS files use. */
export interface TlsContext {
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The TLS files of a server. */
export interface ServerTls {
  /** The files of the port for clients, or null if TLS is off. */
  readonly clients: TlsFiles | null;
  /** The files of the member certificate, or null if the server uses none. */
  readonly members: TlsFiles | null;
  /** The certificates of forwarded calls, or null if TLS is off or the server is alone. */
  readonly forwarding: ForwardingTls | null;
  /** Reads all files now. */
  reload(): Promise<void>;
  /** Stops reading the files. */
  close(): void;
}

/**
 * Opens all TLS files. Throws a CommandFailure for an unusable file, and when other members would
 * reject the certificate.
 */
export function openServerTls(settings: Settings, registry: MetricsRegistry, context: TlsContext): ServerTls {
  const { clock, logger } = context;
  const contextOf = (port: string): TlsContext => ({ clock, logger: logger.child({ for: port }) });
  const clients = openClientTls(settings, contextOf('clients'));
  let members: TlsFiles | null = null;
  try {
    if (hasPeerPort(settings)) members = openPeerTls(settings, memberCheck(settings), contextOf('members'));
    else if (settings.storage === 'cql') members = openCqlPeerTls(settings, contextOf('members'));
  } catch (error) {
    clients?.close();
    throw error;
  }
  if (clients !== null) report(registry, 'tls_', clients);
  if (members !== null) report(registry, 'peer_tls_', members);
  const files = [clients, members].filter((one) => one !== null);
  for (const one of files) one.watch();
  const forwards = clients !== null && (hasPeerPort(settings) || settings.storage === 'cql');
  return {
    clients,
    members,
    forwarding: forwards ? new ForwardingTls(clients, members, logger) : null,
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

function serverProblem(certificate: X509Certificate, issuers: readonly X509Certificate[]): string | null {
  return allowsUsage(certificate, 'serverAuth')
    ? issuerProblem(issuers, 'serverAuth')
    : 'clients would reject it: its extended key usage lacks serverAuth';
}

/** The extended key usage of an authority limits all certificates below it. */
function issuerProblem(issuers: readonly X509Certificate[], usage: 'serverAuth' | 'clientAuth'): string | null {
  return issuers.every((issuer) => allowsUsage(issuer, usage))
    ? null
    : `the extended key usage of an authority in its chain lacks ${usage}; get it from another authority`;
}

function memberCheck(settings: Settings): CertificateCheck {
  let host: string | null = null;
  return (one, issuers) => {
    const certificate = one.toLegacyObject();
    // The first certificate decides which host the member announces. Later ones must cover it too.
    host ??= peerHostIn(memberAddresses(settings, certificate)[0]);
    const problem = certificateProblem(certificate, host);
    if (problem === null) return issuerProblem(issuers, 'serverAuth') ?? issuerProblem(issuers, 'clientAuth');
    const advice =
      certificateProblem(certificate, null) === null
        ? 'if this member has moved, set --advertise-peer or correct --initial-members'
        : 'give members their own certificates (graveyar certs create) with --peer-tls-certificate, --peer-tls-key and --peer-tls-authority';
    return `other members would reject it: ${problem}; ${advice}`;
  };
}

/**
 * A server over a CQL database has no port for members, but may need a second certificate to
 * forward calls. Unusable files do not stop the server, because it may never forward a call.
 */
function openCqlPeerTls(settings: Settings, context: TlsContext): TlsFiles | null {
  if (settings.tlsClientAuthority === null || settings.peerTlsCertificate === settings.tlsCertificate) return null;
  try {
    return openPeerTls(settings, () => null, context);
  } catch (error) {
    if (!(error instanceof CommandFailure)) throw error;
    context.logger.warn('the member certificate is not used', { reason: error.message });
    return null;
  }
}

function openPeerTls(
  { peerTlsCertificate, peerTlsKey, peerTlsAuthority }: Settings,
  problemOf: CertificateCheck,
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
  return openFiles(paths, flags, { ...context, problemOf });
}

/** `problemOf` checks the first certificate too, not only those that replace it. */
function openFiles(
  paths: TlsPaths,
  flags: Readonly<Record<TlsPart, string>>,
  options: Required<TlsFilesOptions>,
): TlsFiles {
  const files = readFiles(paths, flags, options);
  // The certificate's issuers are not checked, because released versions started with any issuer.
  const problem = options.problemOf(new X509Certificate(files.forMembers.current.cert), []);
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
