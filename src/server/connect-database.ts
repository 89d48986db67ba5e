/**
 * Connects to the CQL database that the settings name.
 */
import { readFileSync } from 'node:fs';
import { checkServerIdentity } from 'node:tls';
import type { ConnectionOptions } from 'node:tls';
import type { Settings } from '../runtime/config/settings.ts';
import { EXIT } from '../runtime/exit/exit-code.ts';
import { CommandFailure } from '../runtime/exit/failure.ts';
import { expectLeakedHandles } from '../lib/leaked-handles.ts';
import { secretText } from '../lib/text/secret-text.ts';
import { parseHostPort } from '../runtime/net/host-port.ts';
import { certificatesOf } from '../runtime/net/tls/pem.ts';
import { trustAnchors } from '../runtime/net/tls/trust-anchors.ts';
import { explainConnectFailure } from '../storage/cql/driver/check-database.ts';
import { CqlConnection } from '../storage/cql/driver/cql-connection.ts';
import { UnfitDatabase } from '../storage/cql/driver/unfit-database.ts';
import { CqlFailure } from '../storage/cql/log/log-table.ts';

const CREATE_KEYSPACE = 'check its name, or create it with graveyar cql init --create-keyspace <replicas>';

/** Rejects with a CommandFailure that names the setting to change. */
export async function connectDatabase(
  settings: Settings,
  keyspace = settings.cqlKeyspace ?? '',
): Promise<CqlConnection> {
  const { cqlContactPoints, cqlDatacenter, cqlConsistency, cqlTimeout, cqlTlsAuthority } = settings;
  const contactPoints = cqlContactPoints ?? [];
  const { port } = parseHostPort(contactPoints[0] ?? '') ?? { port: 0 };
  const tls = cqlTlsAuthority === null ? undefined : tlsFor(cqlTlsAuthority, contactPoints);
  expectLeakedHandles();
  try {
    return await CqlConnection.connect({
      contactPoints,
      port,
      datacenter: cqlDatacenter ?? '',
      keyspace,
      consistency: cqlConsistency,
      credentials: credentialsIn(settings),
      tls,
      timeoutMillis: cqlTimeout,
    });
  } catch (error) {
    const place = `the database at ${contactPoints.join(', ')}`;
    const reason = explainConnectFailure(error);
    const advice = /keyspace .* does not exist/i.test(reason) ? `; ${CREATE_KEYSPACE}` : '';
    throw new CommandFailure(`cannot use ${place}: ${reason}${advice}`, EXIT.unavailable, { cause: error });
  }
}

/**
 * Connects, does some work, and closes the connection. Rejects with a CommandFailure also if the
 * database is not fit for a store, or does not answer.
 */
export async function useDatabase<T>(
  settings: Settings,
  keyspace: string | undefined,
  work: (session: CqlConnection) => Promise<T>,
): Promise<T> {
  const session = await connectDatabase(settings, keyspace);
  try {
    return await work(session);
  } catch (error) {
    throw asCommandFailure(error);
  } finally {
    await session.close();
  }
}

/** Explains why a database cannot be used. Returns other errors unchanged. */
export function asCommandFailure(error: unknown): unknown {
  if (error instanceof UnfitDatabase) return new CommandFailure(error.message, EXIT.failed, { cause: error });
  if (!(error instanceof CqlFailure)) return error;
  return new CommandFailure(`the database does not answer: ${error.message}`, EXIT.unavailable, { cause: error });
}

/**
 * The driver dials IP addresses, which often change and are then not in the certificate. So a
 * certificate may name the host of a contact point instead.
 */
function tlsFor(authorityFile: string, contactPoints: readonly string[]): ConnectionOptions {
  const names = contactPoints.map((point) => parseHostPort(point)?.host ?? '');
  return {
    ca: readFile('--cql-tls-authority', authorityFile, (bytes) => {
      certificatesOf(bytes);
      return trustAnchors(bytes);
    }),
    checkServerIdentity: (host, certificate) => {
      const isNamed = names.some((name) => checkServerIdentity(name, certificate) === undefined);
      return isNamed ? undefined : checkServerIdentity(host, certificate);
    },
  };
}

function credentialsIn(settings: Settings): { readonly username: string; readonly password: string } | undefined {
  const { cqlUsername, cqlPassword, cqlPasswordFile } = settings;
  if (cqlUsername === null) return undefined;
  const file = cqlPasswordFile === null ? null : readFile('--cql-password-file', cqlPasswordFile, secretText).trim();
  return { username: cqlUsername, password: cqlPassword ?? file ?? '' };
}

function readFile<T>(flag: string, path: string, parse: (bytes: Buffer) => T): T {
  try {
    return parse(readFileSync(path));
  } catch (error) {
    throw new CommandFailure(`${flag}: ${(error as Error).message}`, EXIT.usage, { cause: error });
  }
}
