/**
 * The network of a chaos run, as a port: hosts with addresses, and faults of the links between
 * them.
 */
import type { Link } from '../../../support/nemesis/partitions.ts';

/** A host that a member can run on. Numbered from 1; the clients are host 0. */
export interface Host {
  readonly number: number;
  /** The address at which its servers are reached. */
  readonly address: string;
  /** The address on which they listen, if it differs. */
  readonly listen?: string;
  /** The prefix that runs a command on this host. */
  readonly prefix: readonly string[];
}

/** How long data takes on a host's cable, in each direction. The delays of two hosts add up. */
export interface Delay {
  readonly millis: number;
  /** Up to this much is added at random. Data keeps its order. Default: 0. */
  readonly jitterMillis?: number;
  /** Whether the clients reach the host without delay. Default: false. */
  readonly sparesClients?: boolean;
}

/** All links work at first, and again after {@link healAll}. */
export interface Network {
  readonly hosts: readonly Host[];
  /** False: links cannot be disturbed, and network faults are skipped. */
  readonly hasLinks: boolean;
  /** Everything sent over the link is lost silently. */
  cut(link: Link): Promise<void>;
  mend(link: Link): Promise<void>;
  /** Limits the bandwidth from and to a host, so that packets queue up and are dropped. */
  slow(host: number, kilobitsPerSecond: number): Promise<void>;
  unslow(host: number): Promise<void>;
  /** Delays the data from and to a host until {@link healAll}. The host must have no delay yet. */
  delay(host: number, delay: Delay): Promise<void>;
  healAll(): Promise<void>;
}
