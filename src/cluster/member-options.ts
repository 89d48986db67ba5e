/**
 * The options with which a member of a Raft cluster is opened.
 */
import type { StoreError } from '../domain/errors.ts';
import type { Clock } from '../lib/clock.ts';
import type { MemberInfo } from '../storage/ports/cluster-admin.ts';
import type { EngineLimits } from '../storage/rocks/rocks-key-value.ts';
import type { ClusterObserver } from '../runtime/telemetry/cluster-observer.ts';
import type { Logger } from '../runtime/telemetry/logger.ts';
import type { DriverSettings } from './driver/settings.ts';
import type { Transport } from './transport.ts';

/** How a member with an empty data directory gets into a cluster. Ignored when it has data. */
export type Beginning =
  /** It creates a cluster with itself as the only member. */
  | { readonly kind: 'alone' }
  /**
   * It is one of the first members of a new cluster, identified by name. They wait for each other.
   */
  | {
      readonly kind: 'initial-members';
      readonly members: readonly { readonly name: string; readonly address: string }[];
    }
  /**
   * With an invitation token, it asks the members at these peer addresses to add it as a learner,
   * until one does. Without a token, it waits to be added to the cluster of these members, or to
   * any cluster if there are no addresses.
   */
  | { readonly kind: 'join'; readonly addresses: readonly string[]; readonly token?: string }
  /** It waits to be added to a cluster, or to be told to bootstrap one. */
  | { readonly kind: 'wait' };

/** The peer addresses of other members that this member was started with. */
export function addressesOf(beginning: Beginning): readonly string[] {
  if (beginning.kind === 'initial-members') return beginning.members.map(({ address }) => address);
  return beginning.kind === 'join' ? beginning.addresses : [];
}

/** Where other members and clients reach a member. */
export type MemberAddresses = Pick<MemberInfo, 'peerAddress' | 'clientAddress'>;

export interface OpenReplicatedStoreOptions {
  /** Default: `{kind: 'alone'}`. */
  readonly beginning?: Beginning;
  /**
   * Asked before the first members, or a request, create a cluster. It rejects with NOT_SERVING if
   * it cannot decide yet, and with another error if the cluster must not be created.
   */
  readonly checkNewStore?: () => Promise<void>;
  /** Default: `node-1`. See MemberInfo. */
  readonly name?: string;
  /** Default: null. See `Identity.owner`. */
  readonly owner?: string | null;
  /**
   * Where other members and clients reach this one. Default: empty, which is enough for a cluster
   * of one.
   */
  readonly peerAddress?: string;
  readonly clientAddress?: string;
  /** The member tries these addresses if no other member reaches it at `peerAddress`. */
  readonly fallback?: MemberAddresses | undefined;
  /**
   * The member takes ownership of it. Default: null, for a cluster that never has a second member.
   */
  readonly transport?: Transport | null;
  readonly clock?: Clock;
  readonly logger?: Logger;
  readonly observer?: ClusterObserver;
  /** Returns numbers from 0 up to, but not including, 1. */
  readonly random?: () => number;
  /** Resolves one turn of the event loop later. */
  readonly nextTurn?: () => Promise<void>;
  readonly settings?: Partial<DriverSettings>;
  /**
   * What this member claims to be able to apply. Default: the level of this version. For tests with
   * members of an older version.
   */
  readonly featureLevel?: number;
  /** Size of the log's segment files in bytes. */
  readonly segmentBytes?: number;
  /** Memory for the filters of the event id index, in bytes. Default: as in the event state. */
  readonly idFilterBytes?: number;
  /** Memory for bundles, in bytes. Default: 0, with which the member keeps none. */
  readonly bundleMemoryBytes?: number;
  /**
   * Whether the member gives up its data by itself when it is quarantined, and joins again.
   * Default: false.
   */
  readonly healsItself?: boolean;
  /**
   * The damage, or the lack of space, that has just ended this member in the same process. Its data
   * is then not opened, and it begins in quarantine. Default: null.
   */
  readonly fatalError?: StoreError | null;
  /** Free disk space below which no events are appended. Default: see `defaultReserve`. */
  readonly diskReserve?: number | null;
  /** Ends the wait for free space of a start on a full disk. Default: it waits without limit. */
  readonly interrupted?: AbortSignal | undefined;
  /** Called when that wait begins, and with null when it is over. */
  readonly waitsFor?: (what: string | null) => void;
  /** Resource limits of the storage engine. Default: those of the engine. */
  readonly engine?: EngineLimits;
}
