/**
 * A real Cassandra with TLS and passwords, as a process at an address that pods can reach.
 */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { createAuthority, issueCertificate } from '../../../src/runtime/certificates/issue-certificate.ts';
import {
  cassandraJars,
  cassandraJava,
  serverArguments,
  writeConfiguration,
} from '../../support/cql/cassandra-files.ts';
import { eventually } from '../../support/eventually.ts';
import { freePorts } from '../../support/processes/free-ports.ts';

const START_MILLIS = 600_000;
const DAY = 86_400_000;
/** The name and the password of the user that Cassandra creates. */
export const SUPERUSER = 'cassandra';

export interface CqlDatabase {
  readonly address: string;
  readonly authorityFile: string;
  /** It runs until it is killed, or the machine ends. */
  readonly process: ChildProcess;
}

/** Resolves when the database accepts its user. */
export async function startDatabase(directory: string, host: string): Promise<CqlDatabase> {
  const [native = 0, storage = 0, jmx = 0] = await freePorts(3);
  const ports = { native, storage, jmx };
  await writeConfiguration(directory, ports);
  const period = { from: new Date(Date.now() - DAY), until: new Date(Date.now() + DAY) };
  const authority = createAuthority({ name: 'database authority', ...period });
  const own = issueCertificate(authority, { name: 'database', hosts: [host], purposes: ['server'], ...period });
  const [keystore, authorityFile] = [join(directory, 'server.pem'), join(directory, 'ca.crt')];
  await writeFile(keystore, `${own.key}\n${own.certificate}`);
  await writeFile(authorityFile, authority.certificate);
  const settings = {
    rpc_address: host,
    authenticator: 'PasswordAuthenticator',
    client_encryption_options: {
      ...{ enabled: true, optional: false, keystore, truststore: authorityFile },
      ssl_context_factory: { class_name: 'org.apache.cassandra.security.PEMBasedSslContextFactory' },
    },
  };
  const file = join(directory, 'conf', 'cassandra.yaml');
  await writeFile(file, stringify({ ...(parse(await readFile(file, 'utf8')) as object), ...settings }));
  const quick = ['-XX:TieredStopAtLevel=1', '-Dcassandra.superuser_setup_delay_ms=0'];
  // Java looks up the name of the machine, which no DNS server knows.
  await writeFile(join(directory, 'hosts'), `127.0.0.1 localhost ${hostname()}\n`);
  const args = [...quick, '-Djdk.net.hosts.file=hosts', ...serverArguments(await cassandraJars(), directory, ports)];
  const child = spawn(await cassandraJava(), args, { cwd: directory, stdio: 'ignore' });
  const isReady = async (): Promise<boolean> => {
    const log = await readFile(join(directory, 'system.log'), 'utf8').catch(() => '');
    if (child.exitCode !== null) throw new Error(`Cassandra ended: ${log.slice(-2000)}`);
    return log.includes('Startup complete') && log.includes('Created default superuser');
  };
  await eventually('Cassandra to serve clients', isReady, START_MILLIS);
  return { address: `${host}:${native}`, authorityFile, process: child };
}
