/**
 * Chooses which address a member announces, if `--initial-members` lists another address than the
 * one on which it listens. Either the member has moved, or a name or a port mapping leads to it.
 * The settings cannot tell these cases apart, so the member tries both addresses in turn.
 *
 * Invariants: the listed address is tried first, and is given up only if no member reaches it. A
 * member that knows a leader keeps its address.
 */
import type { Logger } from '../../runtime/telemetry/logger.ts';
import type { MemberContacts } from '../rollback-detection/member-contacts.ts';
import type { RaftDriver } from '../driver/raft-driver.ts';
import type { MemberAddresses } from '../member-options.ts';
import type { Discovery } from './joining/discovery.ts';

export interface AddressFallbackParts {
  readonly driver: Pick<RaftDriver, 'id' | 'leaderId' | 'configuration'>;
  readonly discovery: Pick<Discovery, 'self'>;
  readonly contacts: MemberContacts;
  readonly logger: Logger;
}

const MOVED =
  'no member reaches this one at its address in --initial-members, so it now tries the address on which it listens; if it has moved, correct the list or set --advertise-peer';

/** From now on, lets the member switch between its listed addresses and `fallback`. */
export function useAddressFallback(fallback: MemberAddresses, parts: AddressFallbackParts): void {
  const { driver, discovery, contacts, logger } = parts;
  const listed = discovery.self;
  contacts.onOutcome(() => {
    if (driver.leaderId !== 0) return;
    const others = driver.configuration.members.filter(({ id }) => id !== driver.id);
    const kinds = others.map(({ id }) => contacts.of(id)?.kind);
    if (kinds.includes(undefined)) return;
    if (discovery.self === listed) {
      if (!kinds.includes('one-way') || kinds.includes('two-way')) return;
      discovery.self = { ...listed, ...fallback };
      logger.warn(MOVED, { listed: listed.peerAddress, listening: fallback.peerAddress });
    } else {
      // The others refuse every request if this member's certificate does not cover the fallback.
      if (!kinds.includes('one-way') && !kinds.every((kind) => kind === 'failed')) return;
      discovery.self = listed;
      logger.info('trying the address in --initial-members again', { listed: listed.peerAddress });
    }
    contacts.moved();
  });
}
