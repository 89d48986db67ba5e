/**
 * A connection to a CQL database (ScyllaDB, Cassandra). Only this file and `balancing.ts` import
 * the driver, so that another one can replace it.
 *
 * The driver sends a conditional write once, and repeats nothing after a failure: only our own code
 * can tell what an earlier attempt did. It sends a slow read or plain write to a second server too,
 * so that one frozen server does not stall the store. Plain writes must therefore be idempotent.
 */
import { Client, policies, types } from 'cassandra-driver';
import type { ClientOptions, QueryOptions } from 'cassandra-driver';
import type { ConnectionOptions } from 'node:tls';
import { systemClock } from '../../../lib/clock.ts';
import { ConcurrencyLimit } from '../../../lib/flow/concurrency-limit.ts';
import { withDeadline } from '../../../lib/flow/deadline.ts';
import { describeDuration } from '../../../lib/text/quantities.ts';
import { CqlFailure } from '../log/log-table.ts';
import { Balancing, FailedNodes } from './balancing.ts';
import { asFailure } from './driver-failure.ts';
import { isScylla } from './is-scylla.ts';
import { refreshSerially } from './serial-refresh.ts';

/** How many replicas must answer: a majority of all, or of the data centre of this process. */
export type CqlConsistency = 'quorum' | 'local-quorum';

export interface CqlConnectionOptions {
  /** `host:port` of some servers of the database; they name the others. All have the same port. */
  readonly contactPoints: readonly string[];
  readonly port: number;
  readonly datacenter: string;
  readonly keyspace: string;
  readonly consistency: CqlConsistency;
  readonly credentials?: { readonly username: string; readonly password: string } | undefined;
  readonly tls?: ConnectionOptions | undefined;
  /** How long a server may take to answer. */
  readonly timeoutMillis: number;
}

export interface Statement {
  readonly query: string;
  /** The driver takes blobs only as Buffers. */
  readonly params: readonly unknown[];
}

export type Row = Readonly<Record<string, unknown>>;

/** The answer to conditional statements. `row`: the values that did not match. */
export interface Applied {
  readonly applied: boolean;
  readonly row: Row | null;
}

/** The first rows of a query. `isCut`: the database has stopped early, so there may be more. */
export interface RowPage {
  readonly rows: readonly Row[];
  readonly isCut: boolean;
}

/** Values in one `IN` list. ScyllaDB rejects more by default. */
export const IN_VALUES_MAX = 100;
/** The rows of one answer to a range read. */
export const PAGE_ROWS_MAX = 5000;

/** Concurrent statements of one kind. More concurrency only adds latency. */
const STATEMENTS_AT_ONCE = 128;
/** The share of the timeout after which a second server is asked. */
const SLOW_SHARE = 0.1;
const DEFINITION_MILLIS = 60_000;
/** Connecting takes several exchanges. */
const CONNECT_TIMEOUTS = 4;

type Kind = 'read' | 'write' | 'swap';

export class CqlConnection {
  readonly keyspace: string;
  readonly datacenter: string;
  readonly consistency: CqlConsistency;
  readonly #client: Client;
  readonly #options: CqlConnectionOptions;
  readonly #failed: FailedNodes;
  /** A commit must not wait behind the reads of clients, or the indexes of earlier groups. */
  readonly #limits: Readonly<Record<Kind, ConcurrencyLimit>> = {
    read: new ConcurrencyLimit(STATEMENTS_AT_ONCE),
    write: new ConcurrencyLimit(STATEMENTS_AT_ONCE),
    swap: new ConcurrencyLimit(STATEMENTS_AT_ONCE),
  };
  /** Shared with the sessions of {@link withOwnQueues}. */
  #reads = { askAll: false };
  #mergesSoundly: boolean | undefined;

  private constructor(client: Client, options: CqlConnectionOptions, failed: FailedNodes) {
    this.#failed = failed;
    this.#client = client;
    this.#options = options;
    this.keyspace = options.keyspace;
    this.datacenter = options.datacenter;
    this.consistency = options.consistency;
  }

  /** Rejects with the driver's error. */
  static async connect(options: CqlConnectionOptions): Promise<CqlConnection> {
    const failed = new FailedNodes(systemClock);
    const balancing = new Balancing(failed);
    const client = new Client(clientOptions(options, balancing));
    refreshSerially(client.controlConnection);
    try {
      const millis = CONNECT_TIMEOUTS * options.timeoutMillis;
      const expired = (): Error => new Error(`there was no answer for ${describeDuration(millis)}`);
      const { signal } = balancing.failure;
      await withDeadline(systemClock, millis, signal, expired, () => client.connect());
      return new CqlConnection(client, options, failed);
    } catch (error) {
      // Not awaited: the driver may wait for a connection that it never gets.
      client.shutdown().catch(() => undefined);
      throw error;
    }
  }

  /** A session on the same connections whose statements do not queue behind those of this one. */
  withOwnQueues(): CqlConnection {
    const session = new CqlConnection(this.#client, this.#options, this.#failed);
    session.#reads = this.#reads;
    return session;
  }

  /** While this is on, reads ask all replicas, and a majority only if that fails. */
  readFromAllReplicas(isOn: boolean): void {
    this.#reads.askAll = isOn;
  }

  /**
   * The rows of a query that has few and small ones; `read-range.ts` reads all others. It turns
   * paging off, with which Cassandra would read several partitions one after another.
   */
  async read(query: string, params: readonly unknown[]): Promise<readonly Row[]> {
    return (await this.#select({ query, params }, { fetchSize: 0 })).rows ?? [];
  }

  /** Like {@link read}, but asks all replicas before it finds no row, since new ones are empty. */
  async readExpected(query: string, params: readonly unknown[]): Promise<readonly Row[]> {
    const rows = await this.read(query, params);
    return rows.length > 0 ? rows : ((await this.#select({ query, params }, { fetchSize: 0 }, true)).rows ?? []);
  }

  /**
   * The first page of a query, of at most `fetchSize` rows; 0 turns paging off. The rows of one
   * replica may be out of date.
   */
  async readPage(statement: Statement, fetchSize: number, asksOneReplica = false): Promise<RowPage> {
    const { one, localOne } = types.consistencies;
    const replicas = asksOneReplica ? { consistency: this.consistency === 'quorum' ? one : localOne } : {};
    const { rows = [], pageState } = await this.#select(statement, { fetchSize, ...replicas });
    return { rows, isCut: typeof pageState === 'string' };
  }

  /** Whether range reads are right and quick while replicas differ. See `read-range.ts`. */
  async mergesSoundly(): Promise<boolean> {
    return (this.#mergesSoundly ??= !(await isScylla(this)));
  }

  /** The first page of a query of one partition, after completing its conditional writes. */
  async readSerial(query: string, params: readonly unknown[]): Promise<readonly Row[]> {
    // A serial read cannot ask more than a majority. This read copies the rows to new replicas.
    if (this.#reads.askAll) await this.read(query, params);
    const { serial, localSerial } = types.consistencies;
    const options = { prepare: true, consistency: this.consistency === 'quorum' ? serial : localSerial };
    return (await this.#run('swap', () => this.#client.execute(query, params, options))).rows ?? [];
  }

  /**
   * The first row of a query from each server of the data centre, by address. Leaves out servers
   * that do not answer, but rejects if none does.
   */
  async readEach(query: string): Promise<ReadonlyMap<string, Row>> {
    const hosts = (this.#client.hosts?.values() ?? []).filter(({ datacenter }) => datacenter === this.datacenter);
    const found = new Map<string, Row>();
    await Promise.all(
      hosts.map(async (host) => {
        try {
          const { rows } = await this.#run('read', () => this.#client.execute(query, [], { host }));
          found.set(host.address, rows?.[0] ?? {});
        } catch (error) {
          if (!(error instanceof CqlFailure)) throw error;
        }
      }),
    );
    if (found.size === 0) throw new CqlFailure('nothing-done', 'no server has answered');
    return found;
  }

  /** Executes statements without conditions. Several must be of one partition. */
  async write(statements: readonly Statement[]): Promise<void> {
    await this.#send('write', statements, { prepare: true, isIdempotent: true, logged: false });
  }

  /** Executes statements of one partition of which one has a condition: all of them or none. */
  async swap(statements: readonly Statement[]): Promise<Applied> {
    return appliedIn(await this.#send('swap', statements, { prepare: true }));
  }

  /** Like {@link swap}, but decided by a majority of the replicas in all data centres. */
  async swapEverywhere(statement: Statement): Promise<Applied> {
    const options = { prepare: true, serialConsistency: types.consistencies.serial };
    return appliedIn(await this.#send('swap', [statement], options));
  }

  /** Executes a statement that defines a table, which all servers must agree on. */
  async define(query: string): Promise<void> {
    const options = { prepare: false, readTimeout: DEFINITION_MILLIS };
    const { info } = await this.#run('write', () => this.#client.execute(query, [], options));
    if (info.isSchemaInAgreement) return;
    throw new CqlFailure('unknown', 'its servers disagree on the schema; try again when all of them are up');
  }

  close(): Promise<void> {
    return this.#client.shutdown();
  }

  async #select(
    { query, params }: Statement,
    own: QueryOptions,
    asksAll = this.#reads.askAll,
  ): Promise<types.ResultSet> {
    const options = { prepare: true, isIdempotent: true, ...own };
    if (asksAll) {
      const ofAll = { consistency: types.consistencies.all, ...options };
      try {
        return await this.#run('read', () => this.#client.execute(query, params, ofAll));
      } catch (error) {
        // One failing node must not stop a store whose keyspace may be repaired already.
        if (!(error instanceof CqlFailure)) throw error;
      }
    }
    return this.#run('read', () => this.#client.execute(query, params, options));
  }

  #send(kind: Kind, statements: readonly Statement[], options: QueryOptions): Promise<types.ResultSet> {
    const [only] = statements;
    return this.#run(kind, () => {
      if (statements.length === 1 && only !== undefined) return this.#client.execute(only.query, only.params, options);
      return this.#client.batch(statements, options);
    });
  }

  #run(kind: Kind, statement: () => Promise<types.ResultSet>): Promise<types.ResultSet> {
    const latest = systemClock.monotonicMillis() + this.#options.timeoutMillis;
    return this.#limits[kind].run(async () => {
      // This bounds the queue: callers give up, and their statements would pile up.
      if (systemClock.monotonicMillis() > latest)
        throw new CqlFailure('nothing-done', 'timed out in the statement queue');
      try {
        const result = await statement();
        const [first] = Object.keys(result.info.triedHosts);
        if (first !== undefined && first !== result.info.queriedHost) this.#failed.add(first);
        return result;
      } catch (error) {
        const failure = asFailure(error);
        if (failure instanceof CqlFailure && error instanceof Error && 'coordinator' in error) {
          this.#failed.add(String(error.coordinator));
        }
        throw failure;
      }
    });
  }
}

function appliedIn(result: types.ResultSet): Applied {
  const applied = result.wasApplied();
  return { applied, row: applied ? null : (result.rows?.[0] ?? null) };
}

function clientOptions(options: CqlConnectionOptions, loadBalancing: Balancing): ClientOptions {
  const { contactPoints, port, datacenter, keyspace, consistency, credentials, tls, timeoutMillis } = options;
  const { quorum, localQuorum, serial, localSerial } = types.consistencies;
  const isLocal = consistency === 'local-quorum';
  return {
    contactPoints,
    localDataCenter: datacenter,
    keyspace,
    ...(credentials === undefined ? {} : { credentials }),
    // By default, the driver accepts any certificate.
    ...(tls === undefined ? {} : { sslOptions: { ...tls, rejectUnauthorized: true } }),
    // Without it, the driver dials the other servers on the default port.
    protocolOptions: { port, maxSchemaAgreementWaitSeconds: DEFINITION_MILLIS / 1000 },
    encoding: { useBigIntAsLong: true },
    queryOptions: {
      consistency: isLocal ? localQuorum : quorum,
      serialConsistency: isLocal ? localSerial : serial,
      isIdempotent: false,
    },
    socketOptions: { readTimeout: timeoutMillis, connectTimeout: timeoutMillis },
    // Otherwise the first use of a statement waits for the slowest server.
    prepareOnAllHosts: false,
    pooling: { heartBeatInterval: timeoutMillis },
    policies: {
      loadBalancing,
      speculativeExecution: new policies.speculativeExecution.ConstantSpeculativeExecutionPolicy(
        SLOW_SHARE * timeoutMillis,
        1,
      ),
      retry: new policies.retry.FallthroughRetryPolicy(),
      reconnection: new policies.reconnection.ExponentialReconnectionPolicy(100, 2000, false),
    },
  };
}
