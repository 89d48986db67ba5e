/**
 * Learns which other members exist and where, before the configuration contains them: members
 * introduce themselves, and greet each other when they connect. A member may also have moved since
 * the configuration was written, so the most recently announced address wins.
 *
 * Invariant: the number of addresses that are not in the configuration is bounded.
 */
import { membershipRefused } from '../../../domain/errors.ts';
import type { Clock } from '../../../lib/clock.ts';
import { withDeadline } from '../../../lib/flow/deadline.ts';
import { dropOldest } from '../../../lib/collections/drop-oldest.ts';
import { errorMessage } from '../../../lib/error-message.ts';
import { describeDuration } from '../../../lib/text/quantities.ts';
import type { MemberInfo } from '../../../storage/ports/cluster-admin.ts';
import type { RaftDriver } from '../../driver/raft-driver.ts';
import type { Beginning } from '../../member-options.ts';
import type { DiscoveryService, Introduced, Peer, Transport, TransportSelf } from '../../transport.ts';
import { ANSWER_MILLIS } from '../../transport.ts';
import type { Adoption } from './adoption.ts';
import type { MemberStart } from '../../rollback-detection/attestation.ts';
import { memberIds } from '../configuration.ts';
import type { Introduction } from '../member.ts';

/**
 * An introduction is quick: at an address that does not answer for this long, there is no member.
 */
/**
 * Limit on addresses that are not in the configuration. The oldest announcement is forgotten first.
 */
const HEARD_MAX = 64;
const NO_TRANSPORT = 'this server was started without a peer address, and cannot have other members';

export interface DiscoveryParts {
  readonly self: MemberInfo;
  readonly start: MemberStart;
  readonly featureLevel: number;
  readonly beginning: Beginning;
  /** Null: there are no other members. */
  readonly transport: Transport | null;
  readonly driver: RaftDriver;
  readonly adoption: Adoption;
  readonly clock: Clock;
}

export class Discovery implements DiscoveryService {
  /** The name and the addresses that this member announces. `address-fallback.ts` may set them. */
  self: MemberInfo;
  readonly #parts: DiscoveryParts;
  /**
   * Peer addresses that members announced themselves and that differ from the configuration, by id.
   */
  readonly #heard = new Map<number, string>();
  /**
   * Members that were removed since the start. They may still greet, and would otherwise be called
   * for as long as this process runs.
   */
  readonly #removed = new Set<number>();
  #members: readonly MemberInfo[] = [];

  constructor(parts: DiscoveryParts) {
    this.#parts = parts;
    this.self = parts.self;
  }

  /** This member's own introduction. */
  get own(): Introduction {
    const { start, beginning, driver, featureLevel } = this.#parts;
    const { clusterId, confState } = driver.configuration;
    const names = beginning.kind === 'initial-members' ? beginning.members.map(({ name }) => name).sort() : [];
    const { startId } = start;
    const knownIds = [...memberIds(confState)];
    return { member: this.self, startId, clusterId, initialMembers: names, knownIds, featureLevel };
  }

  /** What this member's greetings contain and prove. */
  get transportSelf(): TransportSelf {
    return { introduction: this.own, credentials: this.#parts.adoption.credentials };
  }

  /** The peer address of a member, or undefined when it is not known. */
  addressOf(id: number): string | undefined {
    return this.#addresses().get(id);
  }

  /**
   * Asks the process at a peer address who it is. Rejects with MEMBERSHIP_REFUSED, or the signal's
   * reason.
   */
  async ask(address: string, signal: AbortSignal): Promise<Introduced> {
    const { transport, adoption, clock } = this.#parts;
    if (transport === null) throw membershipRefused(NO_TRANSPORT);
    try {
      const expired = (): Error => new Error(`no answer within ${describeDuration(ANSWER_MILLIS)}`);
      return await withDeadline(clock, ANSWER_MILLIS, signal, expired, (either) =>
        transport.introduce(address, adoption.credentials, either),
      );
    } catch (error) {
      signal.throwIfAborted();
      const reason = `no member answers at ${address}: ${errorMessage(error)}`;
      throw membershipRefused(reason, { cause: error });
    }
  }

  /** Takes the members of the configuration in force. */
  configured(members: readonly MemberInfo[]): void {
    const addresses = new Map(members.map(({ id, peerAddress }) => [id, peerAddress]));
    // The configuration may be older than an announced address, because it is applied late. So it
    // never overrides one: it can only confirm it, or remove the member.
    for (const { id } of this.#members) {
      if (addresses.has(id)) continue;
      this.#heard.delete(id);
      this.#removed.add(id);
    }
    for (const [id, address] of addresses) {
      if (this.#heard.get(id) === address) this.#heard.delete(id);
      // A process that had not received anything yet may be added again.
      this.#removed.delete(id);
    }
    this.#members = members;
    this.#setPeers();
  }

  /** A member announced its address. */
  greeted({ id, address }: Peer): void {
    if (id === this.#parts.self.id || this.#removed.has(id)) return;
    if (address === '' || this.#heard.get(id) === address) return;
    // Delete it first, so that it becomes the newest entry of the map.
    this.#heard.delete(id);
    this.#heard.set(id, address);
    dropOldest(this.#heard, HEARD_MAX);
    this.#setPeers();
  }

  /** A member introduced itself, and proved that it knows the cluster's key. */
  met({ id, peerAddress }: MemberInfo): void {
    this.greeted({ id, address: peerAddress });
  }

  #setPeers(): void {
    this.#parts.transport?.setPeers([...this.#addresses()].map(([id, address]) => ({ id, address })));
  }

  #addresses(): Map<number, string> {
    const addresses = new Map<number, string>();
    for (const { id, peerAddress } of this.#members) if (peerAddress !== '') addresses.set(id, peerAddress);
    for (const [id, address] of this.#heard) addresses.set(id, address);
    addresses.delete(this.#parts.self.id);
    return addresses;
  }
}
