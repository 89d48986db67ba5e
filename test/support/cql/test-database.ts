/**
 * The database for the tests in `test/acceptance/cql`: the one that `TEST_CQL=host:port/datacentre`
 * names, or else a new Cassandra. Tests touch only keyspaces that they create, and those are
 * dropped again.
 */
import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll } from 'vitest';
import { parseHostPort, printHostPort } from '../../../src/runtime/net/host-port.ts';
import { CqlConnection } from '../../../src/storage/cql/driver/cql-connection.ts';
import { createKeyspace } from '../../../src/storage/cql/driver/schema.ts';
import { freePorts } from '../processes/free-ports.ts';
import { MAIN } from '../processes/server-process.ts';
import { temporaryDirectory } from '../temporary-directory.ts';
import { CassandraNode } from './cassandra-node.ts';
import { startRing } from './cassandra-ring.ts';
import { graveyar } from './keyspace-servers.ts';

/** The value of `TEST_CQL`. Empty: the tests start their own database. */
export const GIVEN_DATABASE = process.env['TEST_CQL'] ?? '';

/** The first start downloads Cassandra. */
const START_MILLIS = 1_200_000;

/** A keyspace, in the forms that commands take. */
export interface Keyspace {
  readonly name: string;
  readonly flags: readonly string[];
  readonly url: string;
}

/** Create it at the top of a test file. It is ready from the file's first hook to its last. */
export class TestDatabase {
  address = { host: '127.0.0.1', port: 0 };
  datacenter = 'datacenter1';
  /** The process and the folder with all its files. Null: the tests did not start the database. */
  own: { readonly node: CassandraNode; readonly directory: string } | null = null;
  /** The nodes of a ring that the tests have started. They store no hints. */
  nodes: readonly CassandraNode[] = [];
  /** The number of replicas of each new keyspace. */
  readonly replicas: number;
  readonly #atEnd = new AsyncDisposableStack();

  constructor(replicas = 1) {
    this.replicas = replicas;
    beforeAll(() => (GIVEN_DATABASE === '' ? this.#start() : this.#find(GIVEN_DATABASE)), START_MILLIS);
    afterAll(() => this.#atEnd.disposeAsync());
  }

  /** Opens a session, which is closed after the file's last test. */
  async connect(keyspace: string, address = this.address): Promise<CqlConnection> {
    const place = { contactPoints: [printHostPort(address)], port: address.port, datacenter: this.datacenter };
    const session = await CqlConnection.connect({ ...place, keyspace, consistency: 'quorum', timeoutMillis: 10_000 });
    this.#atEnd.defer(() => session.close());
    return session;
  }

  /** Names a keyspace that does not exist yet. */
  async unusedKeyspace(): Promise<Keyspace> {
    const name = `test_${randomUUID().replaceAll('-', '')}`;
    if (GIVEN_DATABASE !== '') {
      const system = await this.connect('system');
      this.#atEnd.defer(() => system.define(`DROP KEYSPACE IF EXISTS ${name}`));
    }
    const address = printHostPort(this.address);
    const flags = ['--cql-contact-points', address, '--cql-datacenter', this.datacenter, '--cql-keyspace', name];
    return { name, flags, url: `cql://${address}/${name}?datacenter=${this.datacenter}` };
  }

  /** Creates a keyspace, and lets the program `main` create its tables. */
  async newKeyspace(main = MAIN): Promise<Keyspace> {
    const keyspace = await this.unusedKeyspace();
    // 0e67bb42 would leave tablets on, which have no conditional writes before ScyllaDB 2025.4.
    await createKeyspace(await this.connect('system'), keyspace.name, this.datacenter, this.replicas);
    await graveyar(main, 'cql', 'init', ...keyspace.flags);
    return keyspace;
  }

  #find(place: string): void {
    const [text = '', datacenter = this.datacenter] = place.split('/');
    const address = parseHostPort(text);
    if (address === null) throw new Error(`TEST_CQL must be host:port/datacentre, but is "${place}"`);
    this.address = address;
    this.datacenter = datacenter;
  }

  async #start(): Promise<void> {
    const { path: directory, remove } = await temporaryDirectory();
    this.#atEnd.defer(remove);
    if (this.replicas > 1) {
      const ring = await startRing(directory, 'direct', { size: this.replicas, storesHints: false });
      this.#atEnd.defer(() => ring.stop());
      // This waits until the nodes have found each other.
      await ring.init('first');
      this.nodes = ring.nodes;
      this.#find(ring.place.contactPoints[0] ?? '');
      return;
    }
    const [native = 0, storage = 0, jmx = 0] = await freePorts(3);
    const node = await CassandraNode.create(directory, { native, storage, jmx }, {});
    this.#atEnd.defer(() => node.kill());
    await node.start();
    this.own = { node, directory };
    this.address.port = native;
  }
}
