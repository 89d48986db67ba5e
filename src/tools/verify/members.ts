/**
 * Follows the members of the store with a client for each, and counts the changes of leader.
 *
 * Invariant: the last list of members stays valid while the store does not answer.
 */
import { GraveyarError, PermissionDeniedError } from '../../client/index.ts';
import type { ClusterMember } from '../../client/index.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { readNewest, Subscriber } from './readers.ts';
import type { Source } from './readers.ts';
import { asFailure } from './run.ts';
import type { Run } from './run.ts';
import type { Track } from './state.ts';

/** One member at one address. */
export interface Member extends Source {
  readonly id: number;
  readonly name: string;
  readonly subscriber: Subscriber;
  readonly removed: AbortController;
  store: StoreIdentity | undefined;
  isReading: boolean;
}

/** A longer wait for the list would miss changes of leader. */
const LIST_MILLIS = 5_000;

export class Members {
  readonly #run: Run;
  readonly #members = new Map<string, Member>();
  #turn = 0;

  constructor(run: Run) {
    this.#run = run;
  }

  get all(): readonly Member[] {
    return [...this.#members.values()];
  }

  /** Resolves with null, or with the reason why the list is not known now. */
  async refresh(): Promise<string | null> {
    const { client, state, signal } = this.#run;
    const options = { signal, deadlineMillis: LIST_MILLIS };
    const listed = await client.cluster.members(options).catch(asFailure);
    if (listed instanceof GraveyarError) return `the members are unknown: ${listed.message}`;
    const leader = listed.find(({ role }) => role === 'leader')?.name ?? this.#run.leader;
    if (this.#run.leader !== null && leader !== this.#run.leader) state.counts.leaderChanges += 1;
    this.#run.leader = leader;
    // This read only tells the identity of the store.
    const read = client.readStream(this.#run.stream('plain-1'), { ...options, limit: 1 });
    await read.toArray().catch(asFailure);
    signal.throwIfAborted();
    // A single server need not know the address by which it is reached.
    const addressOf = ({ clientAddress }: ClusterMember) => (listed.length === 1 ? undefined : clientAddress);
    const wanted = new Map(listed.map((member) => [`${member.id} ${addressOf(member)}`, member]));
    for (const key of this.#members.keys()) if (!wanted.has(key)) this.#remove(key);
    for (const [key, member] of wanted) {
      if (addressOf(member) === '') return `member ${JSON.stringify(member.name)} has no address for clients yet`;
      const known = this.#members.get(key) ?? this.#add(key, member, addressOf(member), read.store ?? undefined);
      known.store = read.store ?? known.store;
    }
    if (new Set(listed.map(addressOf)).size < listed.length) return 'several members have the same address';
    return listed.length === 0 ? 'the store lists no member' : null;
  }

  /** Lets the next idle member, other than the leader if there is one, read a stream's end. */
  probe(track: Track): void {
    const run = this.#run;
    const others = this.all.filter(({ name }) => name !== run.leader || this.#members.size === 1);
    const member = others[this.#turn++ % others.length];
    if (member === undefined || member.isReading) return;
    member.isReading = true;
    const read = readNewest(run, member, track).then(() => (run.state.counts.linearizableReads += 1), asFailure);
    run.spawn(read.finally(() => (member.isReading = false)));
  }

  /** Returns false if a proxy has led the member's client elsewhere. That needs `cluster-read`. */
  async answersItself({ id, client }: Member): Promise<boolean> {
    if (this.#members.size === 1) return true;
    try {
      return (await client.cluster.status({ signal: this.#run.signal })).memberId === id;
    } catch (error) {
      if (error instanceof PermissionDeniedError) return true;
      throw error;
    }
  }

  close(): void {
    for (const key of this.#members.keys()) this.#remove(key);
  }

  #add(
    key: string,
    { id, name }: ClusterMember,
    address: string | undefined,
    store: StoreIdentity | undefined,
  ): Member {
    const [client, removed] = [this.#run.options.connect(address), new AbortController()];
    const source = (): Source => this.#members.get(key) ?? { client, name, store };
    const subscriber = new Subscriber(this.#run, source, 'plain-1', removed.signal);
    const member = { id, client, name, store, subscriber, removed, isReading: false };
    this.#members.set(key, member);
    return member;
  }

  #remove(key: string): void {
    this.#members.get(key)?.removed.abort();
    this.#members.get(key)?.client.close();
    this.#members.delete(key);
  }
}
