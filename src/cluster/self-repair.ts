/**
 * The part of a member in its own repair: whether it asks to join again, in quarantine (`--heal
 * rejoin`) or for lack of space, and giving up its data once the leader permits it. The leader's
 * part is membership/healing.ts.
 *
 * Invariant: data is never discarded without an invitation, nor by itself when it may contain
 * acknowledged events that the other members lack (`diverged-log`).
 */
import * as z from 'zod';
import { decodeChecked, encodeChecked } from '../lib/text/checked-json.ts';
import type { Logger } from '../runtime/telemetry/logger.ts';
import type { CopySize } from './disk/copy-size.ts';
import type { RaftDriver } from './driver/raft-driver.ts';
import type { Quarantine } from './quarantine.ts';

/** How the next member in a discarded data directory joins the cluster. */
export interface Rejoining {
  /** Peer addresses of the other members. */
  readonly addresses: readonly string[];
  readonly token: string;
}

/** Its name in the data directory. */
export const REJOIN_FILE = 'rejoin.json';

const REJOINING = z.object({ addresses: z.array(z.string()).min(1), token: z.string().min(1) });

/** Null: the next member waits to be added. */
export function encodeRejoining(rejoining: Rejoining | null): string {
  return rejoining === null ? 'null' : encodeChecked(rejoining);
}

/** Null also for a missing or damaged file: the member then waits to be added. */
export function decodeRejoining(text: string | null): Rejoining | null {
  return decodeChecked(text ?? '', REJOINING);
}

export interface SelfRepairParts {
  /** See `OpenReplicatedStoreOptions`. */
  readonly healsItself: boolean;
  readonly quarantine: Quarantine;
  readonly driver: RaftDriver;
  readonly copySize: Pick<CopySize, 'room'>;
  /** Peer addresses that this member was started with. */
  readonly addresses: readonly string[];
  /** Stops the member and discards its data. */
  readonly discard: (rejoining: Rejoining) => void;
  readonly logger: Logger;
}

export class SelfRepair {
  readonly #parts: SelfRepairParts;
  #isOver = false;

  constructor(parts: SelfRepairParts) {
    this.#parts = parts;
  }

  /** Whether this member asks the leader for an invitation, because it is quarantined. */
  get isWanted(): boolean {
    return this.#parts.healsItself && this.#isUnsound && this.#mayAsk;
  }

  /** See `MemberReport.roomForCopy`. Unsound data is left to `--heal`. */
  get roomForCopy(): number | undefined {
    return this.#mayAsk && !this.#isUnsound ? this.#parts.copySize.room : undefined;
  }

  get #isUnsound(): boolean {
    return (this.#parts.quarantine.reason?.kind ?? 'disk-full') !== 'disk-full';
  }

  get #mayAsk(): boolean {
    const { quarantine, driver } = this.#parts;
    return !this.#isOver && quarantine.reason?.kind !== 'diverged-log' && !driver.leading;
  }

  /**
   * Handles the invitation in the leader's answer, if any. An invitation that this member has not
   * `asked` for is an administrator's order.
   */
  invited(token: string | null, asked: boolean): void {
    if (token === null || this.#isOver) return;
    const { quarantine, driver, addresses, discard, logger } = this.#parts;
    const mayObey = quarantine.reason !== null && !(driver.leading && quarantine.hasSoundLog);
    if (!(asked ? this.isWanted || this.roomForCopy !== undefined : mayObey)) return;
    const others = driver.configuration.members.filter(({ id }) => id !== driver.id);
    const known = new Set([...others.map(({ peerAddress }) => peerAddress), ...addresses]);
    this.#isOver = true;
    logger.warn('this member discards its data and rejoins with a copy from the other members', {
      ...(quarantine.reason ?? { finding: 'its disk is full' }),
      memberId: driver.id,
    });
    discard({ addresses: [...known], token });
  }
}
