/**
 * A running store as the source of a backup. It reads from a follower if one answers, so that the
 * leader keeps its time for appends, and continues on the next member when one fails.
 *
 * Invariant: all records come from the store that answered first. Every later request names it.
 */
import { READ_RECORDS } from '../../client/cluster-client.ts';
import { GraveyarError } from '../../client/index.ts';
import type { ClusterMember, GraveyarClient } from '../../client/index.ts';
import type { Ancestor, StoreIdentity } from '../../domain/store-identity.ts';
import { defined } from '../../lib/assert.ts';
import { delay } from '../../lib/clock.ts';
import { Backoff } from '../../lib/flow/backoff.ts';
import { parseHostPort } from '../../runtime/net/host-port.ts';
import { isThisMachine } from '../../runtime/net/proxy.ts';
import { endOf } from '../../storage/ports/record-source.ts';
import type { LiveRecordSource } from '../../storage/ports/record-source.ts';
import { checksum } from '../../storage/record/checksum.ts';
import { decodeItemGroup } from '../../storage/record/group.ts';
import type { PageItem } from '../../storage/record/removed-records.ts';
import type { ReadRecordsRequest, ReadRecordsResponse } from '../../wire/gen/graveyar/v1/cluster.ts';
import { addressesOf, openClient } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import type { Terminal } from '../terminal.ts';

/** The default of `--timeout`: how long a backup waits while no member delivers records. */
const DEFAULT_TIMEOUT_MILLIS = 30_000;
/** How long to wait for the leader's time. */
const TIME_MILLIS = 5_000;
const BACKOFF = { first: 50, longest: 1_000 };

/** The records of a running store, up to its end when they were asked for. */
export interface RemoteSource extends LiveRecordSource {
  readonly identity: StoreIdentity & { readonly ancestors: readonly Ancestor[] };
  /**
   * The source has all events up to this time of the leader, in microseconds. The time is 0 if it
   * is unknown.
   */
  readonly currentAt: number;
}

export class RemoteStore {
  readonly #flags: ServerFlags;
  readonly #terminal: Terminal;
  /** The client for the addresses that the user gave. */
  readonly #given: GraveyarClient;
  /** The clients, in the order in which they are asked. A client that fails moves to the end. */
  #clients: GraveyarClient[];
  #identity: StoreIdentity | undefined;
  /** The newest time that a leader has reported. */
  #currentAt = 0;

  /** Connects on first use. Call {@link close}. */
  constructor(flags: ServerFlags, terminal: Terminal) {
    this.#flags = flags;
    this.#terminal = terminal;
    this.#given = openClient(flags, terminal);
    this.#clients = [this.#given];
  }

  /** Returns everything that is acknowledged now. Rejects like a read of the SDK. */
  async source(): Promise<RemoteSource> {
    if (this.#identity === undefined) await this.#discover();
    let head: ReadRecordsResponse | undefined;
    for await (const response of this.#responses(() => ({ store: this.#identity }))) head = response;
    const { store, ancestors, endPosition: end, currentAt = 0 } = defined(head, 'a first response');
    const identity = (this.#identity ??= defined(store, 'the identity of the store'));
    let consistentFrom = 0;
    const responses = this.#responses.bind(this);
    return {
      identity: { ...identity, ancestors },
      end,
      currentAt: Math.max(currentAt, this.#currentAt),
      get consistentFrom() {
        return consistentFrom;
      },
      async *records(from): AsyncGenerator<readonly PageItem[]> {
        let next = from;
        if (next >= end) return;
        for await (const response of responses(() => ({ store: identity, fromPosition: next, endPosition: end }))) {
          if (response.records.length === 0) continue;
          const { appends } = decodeItemGroup(response.records);
          next = endOf(defined(appends.at(-1), 'an item'));
          consistentFrom = Math.max(consistentFrom, response.consistentFrom);
          yield appends;
        }
      },
    };
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }

  /**
   * Adds the members: followers first, the leader last. Their addresses may lead to another store
   * from here, so they are used only if the identity is known from a given address.
   */
  async #discover(): Promise<void> {
    const options = { signal: this.#terminal.interrupted };
    const members = await this.#given.cluster.members(options);
    if (members.length < 2) return;
    try {
      for await (const { store, currentAt = 0 } of this.#given.cluster[READ_RECORDS]({ store: undefined }, options)) {
        this.#identity = store;
        this.#currentAt = currentAt;
      }
    } catch (error) {
      // The given member may fail to read its records, and still know its store.
      if (!isTemporary(error)) throw error;
      const { clusterId, lineage } = await this.#given.cluster.status(options).catch(() => NO_IDENTITY);
      if (clusterId === null || lineage === undefined) return;
      this.#identity = { clusterId, lineage };
    }
    const given = addressesOf(this.#flags, this.#terminal);
    const isSameMachine = members.some(({ clientAddress }) => given.includes(clientAddress));
    const usable = members.filter(({ clientAddress }) => {
      const host = parseHostPort(clientAddress)?.host;
      return host !== undefined && (isSameMachine || !isThisMachine(host));
    });
    const isPreferred = ({ role, healthy }: ClusterMember): boolean => role !== 'leader' && healthy !== false;
    const open = ({ clientAddress: onlyAt }: ClusterMember): GraveyarClient =>
      openClient({ ...this.#flags, onlyAt }, this.#terminal, { discover: false });
    const others = usable.filter((member) => !isPreferred(member));
    this.#clients = [...usable.filter(isPreferred).map(open), this.#given, ...others.map(open)];
    const leader = usable.find(({ role }) => role === 'leader');
    if (this.#currentAt === 0 && leader !== undefined) await this.#askForTime(open(leader));
  }

  /**
   * Asks the leader for its time, and closes the client. Without an answer, the backup is
   * restorable only up to its last event.
   */
  async #askForTime(leader: GraveyarClient): Promise<void> {
    const limits = { signal: this.#terminal.interrupted, silenceMillis: TIME_MILLIS };
    try {
      for await (const { currentAt = 0 } of leader.cluster[READ_RECORDS]({ store: this.#identity }, limits)) {
        this.#currentAt = currentAt;
      }
    } catch (error) {
      // A discovered address may be of no use from here for any reason.
      if (!(error instanceof GraveyarError)) throw error;
    } finally {
      leader.close();
    }
  }

  /** Yields the responses to `request()`, which is asked again after each failure. */
  async *#responses(request: () => ReadRecordsRequest): AsyncGenerator<ReadRecordsResponse> {
    const { clock, interrupted: signal } = this.#terminal;
    const timeoutMillis = this.#flags.timeout ?? DEFAULT_TIMEOUT_MILLIS;
    const backoff = new Backoff(BACKOFF);
    let failingSince: number | null = null;
    let failures = 0;
    for (;;) {
      const client = defined(this.#clients[0], 'a client');
      try {
        for await (const response of client.cluster[READ_RECORDS](request(), {
          signal,
          silenceMillis: timeoutMillis,
        })) {
          if (checksum(response.records) !== response.checksum) {
            throw new GraveyarError('UNAVAILABLE', 'records were damaged on their way from the server', true);
          }
          if (response.records.length > 0) {
            failingSince = null;
            failures = 0;
          }
          yield response;
        }
        return;
      } catch (error) {
        signal.throwIfAborted();
        // A discovered address may be of no use from here for any reason.
        if (client === this.#given && !isTemporary(error)) throw error;
        failingSince ??= clock.monotonicMillis();
        failures += 1;
        const hasAskedAll = failures >= this.#clients.length;
        if (hasAskedAll && clock.monotonicMillis() - failingSince >= timeoutMillis) throw error;
        this.#clients = [...this.#clients.slice(1), client];
        if (hasAskedAll) await delay(clock, backoff.next(), signal);
      }
    }
  }
}

const NO_IDENTITY = { clusterId: null, lineage: undefined };
/** Another member may succeed where one fails with these codes. */
const OF_ONE_MEMBER = new Set(['DEADLINE_EXCEEDED', 'STORAGE_CORRUPT', 'STORAGE_IO']);

function isTemporary(error: unknown): boolean {
  return error instanceof GraveyarError && (error.retryable || OF_ONE_MEMBER.has(error.code));
}
