/**
 * Client connections to members: one per pod, opened on first use and closed when the pod is gone.
 */
import type { ClusterClient } from '../../../src/client/cluster-client.ts';
import { GraveyarClient } from '../../../src/client/graveyar-client.ts';
import type { MemberTls } from './member-tls.ts';

/** Where to reach a member. */
export interface MemberTarget {
  /** Identifies the connection: a new pod can reuse an address. */
  readonly podUid: string;
  /** The pod's address for clients, as `host:port`. */
  readonly address: string;
  /** The name to verify in its certificate. */
  readonly serverName: string;
  readonly tls: MemberTls | null;
}

interface Pooled {
  readonly fingerprint: string;
  readonly client: GraveyarClient;
}

/**
 * How long to retry a connection. The time is short, because an unreachable member is a normal
 * case. It does not limit a slow handshake.
 */
const CONNECT_MILLIS = 300;

/** All connections of the operator. */
export class MemberPool {
  readonly #deadlineMillis: number;
  /** The open connections, by cluster key and then by pod uid. */
  readonly #clusters = new Map<string, Map<string, Pooled>>();

  /** `deadlineMillis` applies to calls that set no deadline. */
  constructor(deadlineMillis: number) {
    this.#deadlineMillis = deadlineMillis;
  }

  /** The number of open connections. */
  get size(): number {
    return this.#clusters.values().reduce((sum, pods) => sum + pods.size, 0);
  }

  /** A client that talks to this pod only. Do not keep it: the pool closes it. */
  clientOf(cluster: string, { podUid, address, serverName, tls }: MemberTarget): ClusterClient {
    const pods = this.#clusters.getOrInsertComputed(cluster, () => new Map());
    const fingerprint = JSON.stringify([address, serverName, tls?.version ?? null]);
    const pooled = pods.get(podUid);
    if (pooled?.fingerprint === fingerprint) return pooled.client.cluster;
    pooled?.client.close();
    const client = new GraveyarClient(address, {
      deadlineMillis: this.#deadlineMillis,
      connectMillis: CONNECT_MILLIS,
      // Otherwise another member could answer in its place.
      discover: false,
      // The proxy of the environment is for the API server. Members are in the same network.
      useProxy: false,
      ...(tls === null ? {} : { tls: { ...tls.tls, serverName } }),
      ...(tls?.token == null ? {} : { credentials: { token: tls.token } }),
    });
    pods.set(podUid, { fingerprint, client });
    return client.cluster;
  }

  /** Closes the cluster's connections to all other pods. */
  retain(cluster: string, podUids: ReadonlySet<string>): void {
    const pods = this.#clusters.get(cluster);
    for (const [uid, { client }] of pods ?? []) {
      if (podUids.has(uid)) continue;
      client.close();
      pods?.delete(uid);
    }
    if (pods?.size === 0) this.#clusters.delete(cluster);
  }

  /** Closes all connections. */
  close(): void {
    for (const cluster of [...this.#clusters.keys()]) this.retain(cluster, new Set());
  }
}
