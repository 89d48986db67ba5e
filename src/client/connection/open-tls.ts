/**
 * The certificates of a client's connections, from bytes or from files that may change.
 */
import { createSecureContext } from 'node:tls';
import type { Clock } from '../../lib/clock.ts';
import { certificatesOf, pemOf } from '../../runtime/net/tls/pem.ts';
import { TlsFileError, TlsFiles } from '../../runtime/net/tls/tls-files.ts';
import { keyPairOf } from '../../runtime/net/tls/tls-rotation.ts';
import type { ChannelTls } from '../../wire/channel-tls.ts';
import { checkKeys, invalid } from '../arguments.ts';
import type { ClientTls, ClientTlsFiles } from '../client-options.ts';

/** Certificates that must be closed. */
export interface OpenTls extends ChannelTls {
  close(): void;
}

const FIELDS = { authority: 'caFile', clientAuthority: 'caFile', certificate: 'certFile', key: 'keyFile' } as const;

/** Throws an InvalidArgumentError when the certificates are incomplete or a file is unusable. */
export function openTls(
  tls: ClientTls | ClientTlsFiles,
  { clock, warn }: { readonly clock: Clock; readonly warn: (message: string) => void },
): OpenTls {
  checkKeys(tls, ['ca', 'cert', 'key', 'caFile', 'certFile', 'keyFile', 'serverName'], 'tls');
  const named = tls.serverName === undefined ? {} : { serverName: tls.serverName };
  if (!('caFile' in tls || 'certFile' in tls || 'keyFile' in tls)) {
    const { cert, key } = tls as ClientTls;
    checkPair('cert', cert, 'key', key);
    return { ...named, current: contentsOf(tls), close: () => undefined };
  }
  const given = contentsOf(partsWithoutFile(tls));
  const files = openFiles(tls, clock, warn);
  return {
    ...named,
    get current() {
      const { cert, key } = files.shown ?? given;
      return { ca: given.ca ?? files.forMembers.current.ca, cert, key };
    },
    close: () => {
      files.close();
    },
  };
}

/** Settings often come from variables, so PEM that is empty counts as not set. */
function partsWithoutFile({ ca, cert, key, caFile, certFile }: ClientTls & ClientTlsFiles): ClientTls {
  const isSet = (value: ClientTls['ca']): boolean => (value?.length ?? 0) > 0;
  return {
    ...(isSet(ca) && !isSet(caFile) && { ca }),
    ...(isSet(cert) && isSet(key) && !isSet(certFile) && { cert, key }),
  };
}

function openFiles(tls: ClientTlsFiles, clock: Clock, warn: (message: string) => void): TlsFiles {
  const { caFile = null, certFile = null, keyFile = null } = tls;
  checkPair('certFile', tls.certFile, 'keyFile', tls.keyFile);
  const logger = {
    info: () => undefined,
    warn: (message: string, { reason, file }: Readonly<Record<string, unknown>>) => {
      warn(`${message}: ${String(reason ?? file)}`);
    },
  };
  const paths = { authority: caFile, clientAuthority: null, certificate: certFile, key: keyFile };
  try {
    return new TlsFiles(paths, { clock, logger });
  } catch (error) {
    if (!(error instanceof TlsFileError)) throw error;
    throw invalid(`tls.${FIELDS[error.part]}`, error.message, 'a PEM file', error);
  }
}

function contentsOf({ ca, cert, key }: ClientTls): ChannelTls['current'] {
  try {
    const bundle = ca === undefined ? null : pemOf(Buffer.from(ca));
    // OpenSSL also reads certificates with trust settings, and silently ignores what is not PEM.
    if (bundle?.includes('-----BEGIN TRUSTED CERTIFICATE') === false) certificatesOf(bundle);
    if (cert === undefined || key === undefined) return { ca: bundle, cert: null, key: null };
    const pair = keyPairOf(Buffer.from(cert), Buffer.from(key));
    createSecureContext({ cert: pair.cert, key: pair.key });
    return { ca: bundle, cert: pair.cert, key: pair.key };
  } catch (error) {
    throw invalid('tls', `cannot be used: ${(error as Error).message}`, 'certificates and their key in PEM', error);
  }
}

function checkPair(certField: string, cert: unknown, keyField: string, key: unknown): void {
  if ((cert === undefined) === (key === undefined)) return;
  const missing = cert === undefined ? certField : keyField;
  throw invalid(`tls.${missing}`, 'is missing', `tls.${certField} and tls.${keyField}, or neither`);
}
