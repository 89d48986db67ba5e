/**
 * Conditional writes that go straight to each database node, without a server. While none of them
 * succeeds, no store could append, so that part of a pause belongs to the database.
 */
import { Client, policies, types } from 'cassandra-driver';
import type { Host } from 'cassandra-driver';
import { errorMessage } from '../../../../src/lib/error-message.ts';
import { refreshSerially } from '../../../../src/storage/cql/driver/serial-refresh.ts';
import type { CassandraRing } from '../../../support/cql/cassandra-ring.ts';
import { pause } from '../../../support/within.ts';

const REST_MILLIS = 250;
const TIMEOUT_MILLIS = 5_000;

export class BareWrites {
  /** When each write succeeded, in milliseconds of `performance.now`. */
  readonly times: number[] = [];
  /** How often each error occurred. */
  readonly failures: Record<string, number> = {};

  /** Writes until the signal is aborted. */
  async run({ place }: CassandraRing, keyspace: string, signal: AbortSignal): Promise<void> {
    const { quorum, serial } = types.consistencies;
    const client = new Client({
      contactPoints: place.contactPoints,
      localDataCenter: place.datacenter,
      keyspace,
      protocolOptions: { port: place.port },
      queryOptions: { consistency: quorum, serialConsistency: serial },
      socketOptions: { readTimeout: TIMEOUT_MILLIS, connectTimeout: TIMEOUT_MILLIS },
      policies: { reconnection: new policies.reconnection.ExponentialReconnectionPolicy(100, 2000, false) },
    });
    refreshSerially(client.controlConnection);
    try {
      await client.connect();
      await Promise.all((client.hosts?.values() ?? []).map((host) => this.#writeTo(client, host, signal)));
    } finally {
      await client.shutdown();
    }
  }

  /** Each node writes a partition of its own, so that the writes do not contend. */
  async #writeTo(client: Client, host: Host, signal: AbortSignal): Promise<void> {
    const query = `UPDATE control SET epoch = 1 WHERE store = 'bare ${host.address}' IF leader = null`;
    while (!signal.aborted) {
      try {
        await client.execute(query, [], { host });
        this.times.push(performance.now());
      } catch (error) {
        const [reason = ''] = errorMessage(error).split('\n');
        this.failures[reason] = (this.failures[reason] ?? 0) + 1;
      }
      await pause(REST_MILLIS, signal);
    }
  }
}
