/**
 * The servers share a keyspace in one Cassandra node. Its files are not searched for markers,
 * because the manual leaves it to the user to clear them.
 */
import { CqlConnection } from '../../../../src/storage/cql/driver/cql-connection.ts';
import { CassandraNode } from '../../../support/cql/cassandra-node.ts';
import { freePorts } from '../../../support/processes/free-ports.ts';
import { runCli } from '../../../support/run-cli.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { ROOT } from '../../../tooling/source-tree.ts';
import type { Condition } from './condition.ts';

export async function startCassandra(): Promise<Condition> {
  const directory = await temporaryDirectory();
  const [native = 0, storage = 0, jmx = 0] = await freePorts(3);
  const node = await CassandraNode.create(directory.path, { native, storage, jmx }, {});
  await node.start();
  const [address, datacenter] = [`127.0.0.1:${native}`, 'datacenter1'];
  const place = { contactPoints: [address], port: native, datacenter, keyspace: 'system' };
  const system = await CqlConnection.connect({ ...place, consistency: 'quorum', timeoutMillis: 60_000 });
  let number = 0;
  const flags = (): string[] => [
    `--cql-contact-points=${address}`,
    `--cql-datacenter=${datacenter}`,
    `--cql-keyspace=story_${number}`,
  ];
  const newKeyspace = async (): Promise<string> => {
    await system.define(`DROP KEYSPACE IF EXISTS story_${number++}`);
    const { code, stderr } = await runCli(ROOT, ['cql', 'init', '--create-keyspace=1', ...flags()], {});
    if (code !== 0) throw new Error(`graveyar cql init: ${stderr}`);
    return `cql://${address}/story_${number}?datacenter=${datacenter}`;
  };
  return {
    async site() {
      await newKeyspace();
      return { flags: () => ['--storage=cql', ...flags()], newKeyspace };
    },
    async close() {
      await system.close();
      await node.kill();
      await directory.remove();
    },
  };
}
