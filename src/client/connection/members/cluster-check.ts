/**
 * Keeps calls away from another store that has taken over the address of a discovered member. Each
 * new connection to such an address is asked for its cluster id first.
 *
 * Invariant: only an answer with another id refuses a connection. A member without a leader cannot
 * answer, and must still serve local reads.
 */
import type { Client } from '@grpc/grpc-js';
import { NotConnected } from '../../../wire/connection.ts';
import type { Connection } from '../../../wire/connection.ts';
import type { Endpoints, CallPurpose } from '../endpoints.ts';

/** What one client knows about the clusters behind its connections. */
export class ClusterCheck {
  /** The leader that the latest redirect has named. The cluster itself vouches for this address. */
  namedLeader: string | null = null;
  readonly #endpoints: Endpoints;
  readonly #verdicts = new WeakMap<Client, 'same' | 'other' | 'unknown'>();
  readonly #listings = new WeakMap<Client, Promise<unknown>>();

  constructor(endpoints: Endpoints) {
    this.#endpoints = endpoints;
  }

  /** The gRPC client for a call, or null if the call must wait for {@link open}. */
  ready({ ready, address }: Connection, purpose: CallPurpose): Client | null {
    if (ready === null || !this.#endpoints.isDiscovered(address)) return ready;
    const verdict = this.#verdicts.get(ready);
    return verdict === 'same' || (verdict === 'unknown' && purpose === 'read') ? ready : null;
  }

  /** Connects, or rejects with NotConnected. `list` must pass its answer to {@link accepts}. */
  async open(connection: Connection, list: () => Promise<unknown>): Promise<Client> {
    const client = connection.ready ?? (await connection.open());
    if (!this.#endpoints.isDiscovered(connection.address) || connection.address === this.namedLeader) {
      this.#verdicts.set(client, 'same');
      return client;
    }
    // After a failed handshake, the call itself reports the reason.
    if (connection.ready === null) return client;
    await this.#listings.getOrInsertComputed(client, () => list().finally(() => this.#listings.delete(client)));
    if (connection.ready !== client) throw new NotConnected('connection reset');
    const verdict = this.#verdicts.get(client);
    if (verdict === 'other') throw new NotConnected('the address now belongs to another cluster');
    if (verdict === undefined) this.#verdicts.set(client, 'unknown');
    return client;
  }

  /**
   * Records the id that a member has reported. Returns false if the member belongs to another
   * cluster.
   */
  accepts({ address }: Connection, client: Client, clusterId: string): boolean {
    if (clusterId === '') return true;
    const isTrusted = !this.#endpoints.isDiscovered(address) || this.#verdicts.get(client) === 'same';
    if (isTrusted || this.#endpoints.clusterId === '') this.#endpoints.clusterId = clusterId;
    const isSame = clusterId === this.#endpoints.clusterId;
    this.#verdicts.set(client, isSame ? 'same' : 'other');
    return isSame;
  }
}
