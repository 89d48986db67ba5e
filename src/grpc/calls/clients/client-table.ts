/**
 * Knows who is connected to this member, and logs who causes many conflicts or refusals.
 *
 * Invariant: a call that succeeds costs one look-up. Only listings and refusals count calls.
 */
import { worstFirst } from '../../../domain/connected-client.ts';
import type { ClientList, ConnectedClient } from '../../../domain/connected-client.ts';
import { isStoreError } from '../../../domain/errors.ts';
import type { StoreError } from '../../../domain/errors.ts';
import { SharedLimitError } from '../../../domain/shared-limit.ts';
import type { CallOwner, OpenCall } from '../../../domain/shared-limit.ts';
import type { Clock } from '../../../lib/clock.ts';
import { dropOldest } from '../../../lib/collections/drop-oldest.ts';
import { counted } from '../../../lib/text/quantities.ts';
import type { Logger } from '../../../runtime/telemetry/logger.ts';
import { QUIET_MILLIS } from '../../../runtime/telemetry/repeated-warnings.ts';
import type { CallConnection } from '../call-stream.ts';
import { clipped, mostFrequent, RecentFailures } from './recent-failures.ts';
import type { Failures } from './recent-failures.ts';

type Counts = { connections: number; readonly calls: Map<string, number> };

const LISTED_MAX = 500;

export class ClientTable {
  /** The owner of each open connection is the last user who has called on it. */
  readonly #connections = new Map<CallConnection, { readonly user: string; readonly key: string }>();
  readonly #failures: RecentFailures;
  /** Who held the most of each shared limit at the last count. An empty key means no client. */
  readonly #holders = new Map<string, { readonly key: string; readonly until: number }>();
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #open: () => readonly OpenCall[];

  constructor(clock: Clock, logger: Logger, open: () => readonly OpenCall[]) {
    this.#open = open;
    this.#clock = clock;
    this.#logger = logger;
    this.#failures = new RecentFailures(clock, (key, failures, total) => {
      const fields = { ...ownerOf(key), ...summaryOf(failures), total };
      logger.warn('the last minute had many conflicts or refusals, and this client caused the most', fields);
    });
  }

  /** Records a call on a connection that is still open. */
  called(connection: CallConnection, owner: CallOwner): void {
    const known = this.#connections.get(connection);
    const { user } = owner;
    if (known === undefined) connection.once('close', () => this.#connections.delete(connection));
    else if (user === known.user || user === '') return;
    this.#connections.set(connection, { user, key: keyOf(owner) });
  }

  /** Counts a conflict or a refusal. That of a forwarded call counts only at the leader. */
  failed(owner: CallOwner, error: unknown): void {
    if (!isStoreError(error)) return;
    if (error.is('OVERLOADED') && error.details.isOwn !== true) this.turnedAway(error);
    else this.#failures.add(() => keyOf(owner), error);
  }

  /** Counts a shared limit's refusal for its holder, or for nobody if the holder is unknown. */
  turnedAway(error: StoreError<'OVERLOADED'>): void {
    const holder = this.#holderOf(error);
    if (holder !== '') this.#failures.add(() => holder, error);
  }

  /** Lists the worst clients. `open` are the live calls. */
  list(member: string, open: Iterable<CallOwner & { readonly method: string }>): ClientList {
    const rows = new Map<string, Counts>();
    const rowOf = (key: string): Counts => rows.getOrInsertComputed(key, () => ({ connections: 0, calls: new Map() }));
    for (const { key } of this.#connections.values()) rowOf(key).connections += 1;
    for (const call of open) {
      const { calls } = rowOf(keyOf(call));
      const method = call.method.slice(call.method.lastIndexOf('.') + 1);
      calls.set(method, (calls.get(method) ?? 0) + 1);
    }
    const failures = this.#failures.sums();
    for (const key of failures.keys()) rowOf(key);
    const clients = Array.from(rows, ([key, { connections, calls }]) => ({
      member,
      ...ownerOf(key),
      connections,
      calls: Array.from(calls, ([method, count]) => ({ method, count })).sort((a, b) => b.count - a.count),
      ...summaryOf(failures.get(key)),
    })).sort(worstFirst);
    const { length } = clients.splice(LISTED_MAX);
    return {
      clients,
      warnings:
        length === 0 ? [] : [`member ${member} has ${counted(length, 'further client')}, which this list leaves out`],
    };
  }

  stop(): void {
    this.#failures.stop();
  }

  /** Finds and logs the client that holds the most of the limit, and so causes its refusals. */
  #holderOf(error: StoreError<'OVERLOADED'>): string {
    const queue = error.details.queue + (error.details.group ?? '');
    const now = this.#clock.monotonicMillis();
    const known = this.#holders.get(queue);
    if (known !== undefined && now < known.until) return known.key;
    const sums = new Map<string, number>();
    for (const [owner, held] of error instanceof SharedLimitError ? error.shares(this.#open()) : []) {
      const key = owner === undefined ? '' : keyOf(owner);
      sums.set(key, (sums.get(key) ?? 0) + held);
    }
    const key = mostFrequent(sums);
    this.#holders.set(queue, { key, until: now + QUIET_MILLIS });
    dropOldest(this.#holders, LISTED_MAX);
    const message = `refused a call because a limit that all clients share was reached; ${key === '' ? 'no known' : 'this'} client uses the largest part of it`;
    this.#logger.warn(message, { ...(key !== '' && ownerOf(key)), held: sums.get(key), reason: error.message });
    return key;
  }
}

function keyOf({ user, address, library }: CallOwner): string {
  return JSON.stringify([user, address.replaceAll(/::ffff:(?=\d+\.)/g, ''), library].map(clipped));
}

function ownerOf(key: string): CallOwner {
  const [user, address, library] = JSON.parse(key) as [string, string, string];
  return { user, address, library };
}

function summaryOf(failures?: Failures): Pick<ConnectedClient, 'conflicts' | 'refusals' | 'stream' | 'cause'> {
  if (failures === undefined) return { conflicts: 0, refusals: 0, stream: '', cause: '' };
  const { conflicts, refusals, streams, causes } = failures;
  return { conflicts, refusals, stream: mostFrequent(streams), cause: mostFrequent(causes) };
}
