/**
 * How a process without a cluster learns the key of the cluster that has it in its configuration. A
 * member of that cluster offers the key. The process accepts the key if one of the addresses that
 * it was started with proves that it knows the same one. A process that was started without
 * addresses accepts the first offer.
 *
 * Invariant: nothing from a cluster reaches the core or the disk before its key is accepted, and
 * after that only from members that prove the key.
 */
import { StoreError } from '../../../domain/errors.ts';
import type { Clock } from '../../../lib/clock.ts';
import { withDeadline } from '../../../lib/flow/deadline.ts';
import { describeDuration } from '../../../lib/text/quantities.ts';
import type { RaftDriver } from '../../driver/raft-driver.ts';
import { addressesOf } from '../../member-options.ts';
import type { Beginning } from '../../member-options.ts';
import type { AdoptionService, Transport } from '../../transport.ts';
import { ANSWER_MILLIS } from '../../transport.ts';
import type { ConfigurationCopy } from '../configuration-copy.ts';
import type { ClusterCredentials } from '../cluster-secrets.ts';
import { credentialsOf, isSameCluster } from '../cluster-secrets.ts';

/**
 * Offers that are checked at the same time. Any process can make one, and each check contacts other
 * members.
 */
const CHECKS_MAX = 4;

export interface AdoptionParts {
  readonly beginning: Beginning;
  readonly copy: Pick<ConfigurationCopy, 'ahead'>;
  readonly driver: RaftDriver;
  /** Null: there are no other members. */
  readonly transport: Transport | null;
  readonly clock: Clock;
  /** Ends all checks. */
  readonly signal: AbortSignal;
}

export class Adoption implements AdoptionService {
  readonly #parts: AdoptionParts;
  /**
   * The accepted offer, until the configuration arrives. Only in memory: after a restart the
   * cluster offers its key again.
   */
  #taken: ClusterCredentials | null = null;
  #checks = 0;

  constructor(parts: AdoptionParts) {
    this.#parts = parts;
  }

  /**
   * What this process proves to others. Null: it belongs to no cluster and has accepted no offer.
   */
  get credentials(): ClusterCredentials | null {
    const { copy, driver } = this.#parts;
    return credentialsOf(copy.ahead ?? driver.configuration) ?? this.#taken;
  }

  async adopt(offer: ClusterCredentials): Promise<void> {
    const { driver } = this.#parts;
    const own = this.credentials;
    if (own !== null && isSameCluster(own, offer)) return;
    if (driver.configuration.clusterId !== null)
      throw refused(`this member belongs to cluster ${own?.clusterId ?? ''}`);
    if (own !== null && driver.leaderId !== 0) throw refused(`cluster ${own.clusterId} is about to add this member`);
    if (this.#checks >= CHECKS_MAX)
      throw refused('this member is still checking other requests to add it to a cluster');
    this.#checks += 1;
    try {
      if (!(await this.#wasAsked(offer))) {
        throw refused(
          'the request to add this member is from another cluster than the one it was started to join: no member at the configured addresses knows that cluster key',
        );
      }
    } finally {
      this.#checks -= 1;
    }
    if (credentialsOf(driver.configuration) === null) this.#taken = offer;
  }

  /** Whether the offer is from the cluster that this process was started to join. */
  async #wasAsked(offer: ClusterCredentials): Promise<boolean> {
    const { beginning, transport, clock, signal } = this.#parts;
    const addresses = addressesOf(beginning);
    if (addresses.length === 0) return true;
    if (transport === null) return false;
    const expired = (): Error => new Error(`no answer within ${describeDuration(ANSWER_MILLIS)}`);
    const proofs = addresses.map(async (address) => {
      const { proven } = await withDeadline(clock, ANSWER_MILLIS, signal, expired, (either) =>
        transport.introduce(address, offer, either),
      );
      if (!proven) throw refused(`${address} does not know the cluster key`);
    });
    return Promise.any(proofs).then(
      () => true,
      () => false,
    );
  }
}

function refused(reason: string): StoreError<'MEMBERSHIP_REFUSED'> {
  return new StoreError('MEMBERSHIP_REFUSED', reason, { reason });
}
