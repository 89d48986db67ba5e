/**
 * `npm run cassandra`: runs one Cassandra node on 127.0.0.1:9042, to try the CQL engine. Ctrl-C
 * ends it and removes its data.
 */
import { CassandraNode } from '../../support/cql/cassandra-node.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const PORT = 9042;
const USAGE = `usage: npm run cassandra

Runs one Cassandra node on 127.0.0.1:${PORT}, in datacenter1. Ctrl-C ends it and removes its data.
It needs Java 25, Maven, micromamba and about 1.6 GiB of memory.`;

const given = process.argv.slice(2);
if (given.length > 0) {
  console.log(USAGE);
  process.exit(given.includes('--help') || given.includes('-h') ? 0 : 2);
}

console.log('starting Cassandra; the first start downloads it with Maven, and its Java 17 with micromamba');
const directory = await temporaryDirectory();
const [storage = 0, jmx = 0] = await freePorts(2);
const node = await CassandraNode.create(directory.path, { native: PORT, storage, jmx }, {});
const interrupted = new Promise((resolve) => process.once('SIGINT', resolve).once('SIGTERM', resolve));
try {
  await node.start();
  console.log(`Cassandra serves 127.0.0.1:${PORT} in datacenter1; Ctrl-C ends it and removes its data`);
  await interrupted;
} finally {
  await node.kill();
  await directory.remove();
}
