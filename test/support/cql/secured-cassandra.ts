/**
 * One Cassandra node that requires TLS and a password, and checks permissions. Its certificate
 * names `localhost`, and no IP address.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CqlConnection } from '../../../src/storage/cql/driver/cql-connection.ts';
import { eventually } from '../eventually.ts';
import { clusterCertificates } from '../processes/cluster-certificates.ts';
import { freePorts } from '../processes/free-ports.ts';
import { CassandraNode } from './cassandra-node.ts';

export const SUPERUSER = { username: 'cassandra', password: 'cassandra' };
const TIMEOUTS = ['read_request', 'write_request', 'range_request', 'request', 'cas_contention', 'native_transport'];
const ATTEMPTS = 3;

export interface SecuredCassandra {
  readonly node: CassandraNode;
  readonly port: number;
  readonly authorityFile: string;
  /** A session of the superuser. */
  connect(keyspace: string): Promise<CqlConnection>;
}

/** Resolves when the superuser can log in. The caller kills the node and removes the directory. */
export async function startSecuredCassandra(directory: string): Promise<SecuredCassandra> {
  const { 'ca.crt': ca, 'tls.crt': certificate, 'tls.key': key } = clusterCertificates.server;
  const [authorityFile, keystore] = [join(directory, 'ca.crt'), join(directory, 'server.pem')];
  await writeFile(authorityFile, ca);
  await writeFile(keystore, key + certificate);
  const { node, port } = await startOnFreePorts(directory, {
    authenticator: 'PasswordAuthenticator',
    authorizer: 'CassandraAuthorizer',
    client_encryption_options: {
      ...{ enabled: true, optional: false, keystore, truststore: authorityFile },
      ssl_context_factory: { class_name: 'org.apache.cassandra.security.PEMBasedSslContextFactory' },
    },
    // A busy machine must not look like a failing database.
    ...Object.fromEntries(TIMEOUTS.map((name) => [`${name}_timeout`, '60s'])),
  });
  const connect = (keyspace: string): Promise<CqlConnection> => {
    const place = { contactPoints: [`127.0.0.1:${port}`], port, datacenter: 'datacenter1', keyspace };
    const access = { credentials: SUPERUSER, tls: { ca, servername: 'localhost' } };
    return CqlConnection.connect({ ...place, ...access, consistency: 'quorum', timeoutMillis: 60_000 });
  };
  const canLogIn = async (): Promise<boolean> => {
    const session = await connect('system').catch(() => null);
    await session?.close();
    return session !== null;
  };
  await eventually('Cassandra to create its superuser', canLogIn, 180_000).catch(async (error: unknown) => {
    await node.kill();
    throw error;
  });
  return { node, port, authorityFile, connect };
}

/** Another test may take a port during the long start. */
async function startOnFreePorts(directory: string, settings: object): Promise<{ node: CassandraNode; port: number }> {
  for (let attempt = 1; ; attempt += 1) {
    const [native = 0, storage = 0, jmx = 0] = await freePorts(3);
    const node = await CassandraNode.create(
      join(directory, `cassandra-${attempt}`),
      { native, storage, jmx },
      settings,
    );
    try {
      await node.start();
      return { node, port: native };
    } catch (error) {
      if (attempt === ATTEMPTS) throw error;
    }
  }
}
