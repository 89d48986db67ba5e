/**
 * The files of an Apache Cassandra for tests: its jars and its Java, which are fetched once into
 * the cache directory, and the configuration of one server.
 */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { condaPrograms } from '../../tooling/kubernetes/conda-programs.ts';
import { cacheDirectory } from '../../tooling/kubernetes/go-programs.ts';

const VERSION = '5.0.9';
const FETCH_MILLIS = 600_000;

const PROJECT = `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>local</groupId><artifactId>cassandra-runner</artifactId><version>1</version><packaging>pom</packaging>
  <dependencies><dependency>
    <groupId>org.apache.cassandra</groupId><artifactId>cassandra-all</artifactId><version>${VERSION}</version>
  </dependency></dependencies>
</project>`;

/** The folder with the jars. Fetches them if they are missing. */
export async function cassandraJars(): Promise<string> {
  const target = join(cacheDirectory(), `cassandra-${VERSION}`);
  if (existsSync(target)) return target;
  await mkdir(cacheDirectory(), { recursive: true });
  const draft = await mkdtemp(`${target}-`);
  try {
    await writeFile(join(draft, 'pom.xml'), PROJECT);
    const args = ['-q', '-B', 'dependency:copy-dependencies', '-DoutputDirectory=lib'];
    await promisify(execFile)('mvn', args, { cwd: draft, timeout: FETCH_MILLIS });
    // Another process may have been faster.
    await rename(join(draft, 'lib'), target).catch((error: unknown) => {
      if (!existsSync(target)) throw error;
    });
    return target;
  } catch (error) {
    const advice = 'tests with Cassandra need Maven in the PATH';
    throw new Error(`cannot fetch Cassandra ${VERSION}: ${advice}`, { cause: error });
  } finally {
    await rm(draft, { recursive: true, force: true });
  }
}

/**
 * The path of the `java` that runs Cassandra and its tools. Fetches it if it is missing.
 *
 * The machine's Java is too new: Cassandra 5.0 installs a security manager, which Java 25 refuses.
 */
export async function cassandraJava(): Promise<string> {
  try {
    return join(await condaPrograms('openjdk'), 'java');
  } catch (error) {
    throw new Error('cannot fetch Java 17: tests with Cassandra need micromamba in the PATH', { cause: error });
  }
}

export interface CassandraPorts {
  readonly native: number;
  readonly storage: number;
  readonly jmx: number;
}

/** Writes the configuration of a server that is alone, into its directory. */
export async function writeConfiguration(directory: string, { native, storage }: CassandraPorts): Promise<void> {
  const yaml = `cluster_name: graveyar-test
num_tokens: 4
partitioner: org.apache.cassandra.dht.Murmur3Partitioner
endpoint_snitch: SimpleSnitch
seed_provider: [{ class_name: org.apache.cassandra.locator.SimpleSeedProvider, parameters: [{ seeds: "127.0.0.1:${storage}" }] }]
listen_address: 127.0.0.1
rpc_address: 127.0.0.1
storage_port: ${storage}
native_transport_port: ${native}
data_file_directories: [${directory}/data]
commitlog_directory: ${directory}/commitlog
saved_caches_directory: ${directory}/saved_caches
hints_directory: ${directory}/hints
cdc_raw_directory: ${directory}/cdc_raw
commitlog_sync: group
commitlog_sync_group_window: 1ms
paxos_variant: v2
paxos_state_purging: repaired
memtable_heap_space: 128MiB
memtable_offheap_space: 64MiB
file_cache_enabled: false
key_cache_size: 8MiB
concurrent_compactors: 1
concurrent_reads: 8
concurrent_writes: 16
auto_snapshot: false
cas_contention_timeout: 5000ms
read_request_timeout: 10000ms
write_request_timeout: 10000ms
`;
  const log = `<configuration><appender name="F" class="ch.qos.logback.core.FileAppender"><file>${directory}/system.log</file>
<encoder><pattern>%-5level [%thread] %date{ISO8601} %F:%L - %msg%n</pattern></encoder></appender>
<root level="INFO"><appender-ref ref="F"/></root></configuration>`;
  await mkdir(join(directory, 'conf'), { recursive: true });
  await writeFile(join(directory, 'conf', 'cassandra.yaml'), yaml);
  await writeFile(join(directory, 'conf', 'logback.xml'), log);
}

/** What Cassandra needs to reach in the modules of Java 17, as in its `jvm17-server.options`. */
const EXPORTS = [
  ...['java.base/jdk.internal.misc', 'java.base/java.lang.ref', 'java.base/java.lang.reflect', 'java.base/sun.nio.ch'],
  ...['java.management.rmi/com.sun.jmx.remote.internal.rmi', 'java.sql/java.sql', 'jdk.unsupported/sun.misc'],
  ...['java.rmi/sun.rmi.registry', 'java.rmi/sun.rmi.server', 'java.rmi/sun.rmi.transport.tcp'],
  'jdk.compiler/com.sun.tools.javac.file',
];
const OPENED = [
  ...[
    'lang',
    'lang.module',
    'lang.reflect',
    'io',
    'nio',
    'net',
    'util',
    'util.concurrent',
    'util.concurrent.atomic',
  ].map((name) => `java.base/java.${name}`),
  ...['loader', 'ref', 'reflect', 'math', 'module', 'util.jar'].map((name) => `java.base/jdk.internal.${name}`),
  ...['java.base/sun.nio.ch', 'java.rmi/sun.rmi.transport.tcp', 'jdk.management/com.sun.management.internal'],
];

/** The arguments with which `java` runs the server. */
export function serverArguments(jars: string, directory: string, { jmx }: CassandraPorts): string[] {
  return [
    ...['-Xms1g', '-Xmx1g', '-Xss512k', '-XX:+UseG1GC', '-XX:MaxDirectMemorySize=256M'],
    ...['-Djdk.attach.allowAttachSelf=true', '-Djava.net.preferIPv4Stack=true'],
    '-Dio.netty.tryReflectionSetAccessible=true',
    ...EXPORTS.flatMap((name) => ['--add-exports', `${name}=ALL-UNNAMED`]),
    ...OPENED.flatMap((name) => ['--add-opens', `${name}=ALL-UNNAMED`]),
    `-javaagent:${jars}/jamm-0.4.0.jar`,
    `-Dcassandra.config=file://${directory}/conf/cassandra.yaml`,
    ...[`-Dcassandra.storagedir=${directory}`, `-Dcassandra.logdir=${directory}`],
    `-Dlogback.configurationFile=file://${directory}/conf/logback.xml`,
    ...[`-Dcassandra.jmx.local.port=${jmx}`, '-Dcassandra.ring_delay_ms=1000'],
    ...['-Dcassandra.skip_wait_for_gossip_to_settle=0', '-Dcassandra-foreground=yes'],
    ...['-cp', `${directory}/conf:${jars}/*`, 'org.apache.cassandra.service.CassandraDaemon'],
  ];
}
