/**
 * The history of a simulated cluster: committed entries, leaders, votes, applied states and reads.
 * Checks each new event against Raft's safety properties (paper, figure 3), and against what these
 * imply for storage and application.
 *
 * Invariants: the history only grows. Each check looks only at what the event has added, so all
 * checks together cover everything. Must not know how nodes decide; of the code under test it uses
 * only data types.
 */
import type { ConfState, Entry, Message, Snapshot } from '../../../../../src/raft/messages.ts';
import { EntryType, messageTypeName, MessageType } from '../../../../../src/raft/messages.ts';
import type { LogMirror } from './log-mirror.ts';
import { hashBytes } from '../../../../support/hash.ts';
import { stateOf } from '../state-machine.ts';
import type { ApplicationState } from '../state-machine.ts';
import { ensure } from '../../virtual/violation.ts';

/** The entry that every log must have at an (index, term) (Log Matching). */
interface KnownEntry {
  readonly term: number;
  readonly hash: number;
  readonly previousTerm: number;
  readonly changesConfiguration: boolean;
}

/** What the checks need to know of a node. */
export interface Witness {
  readonly id: number;
  /** Identifies one run of the node's process. */
  readonly run: string;
  readonly mirror: LogMirror;
}

export class History {
  /** Highest index that a leader has committed. */
  committedIndex = 0;
  readonly #committedTerms: number[] = [];
  /** Highest index that the leader of a term has committed. */
  readonly #committedInTerm = new Map<number, number>();
  readonly #entries: KnownEntry[][] = [];
  readonly #leaders = new Map<number, string>();
  readonly #votes = new Map<string, number>();
  readonly #stateHashes: number[] = [];
  readonly #configurations: string[] = [];
  readonly #configurationValues: ConfState[] = [];
  readonly #members = new Set<number>();
  readonly #reads = new Map<string, number>();

  /** Begins the history with the first snapshot of the cluster, which counts as committed. */
  begin(snapshot: Snapshot): void {
    this.committedIndex = snapshot.index;
    this.#committedTerms[snapshot.index] = snapshot.term;
    this.applied(stateOf(snapshot));
  }

  /** The configuration at the highest index that any node has applied. */
  get latestConfiguration(): ConfState {
    return this.#configurationValues.at(-1) as ConfState;
  }

  /** Highest index that any node has applied. */
  get appliedIndex(): number {
    return this.#stateHashes.length - 1;
  }

  /** Whether any log may hold a configuration change that no node has applied. */
  get changePending(): boolean {
    for (let index = this.appliedIndex + 1; index < this.#entries.length; index++) {
      if (this.#entries[index]?.some((entry) => entry.changesConfiguration) === true) return true;
    }
    return false;
  }

  /** Whether the id was ever in a configuration. */
  wasMember(id: number): boolean {
    return this.#members.has(id);
  }

  get leaderTerms(): number {
    return this.#leaders.size;
  }

  /** A node has appended entries to its log. `previousTerm`: the term of the entry before them. */
  appended(entries: readonly Entry[], previousTerm: number | undefined): void {
    let previous = previousTerm ?? -1;
    for (const { index, term, type, data } of entries) {
      const hash = hashBytes(data) ^ type;
      const known = (this.#entries[index] ??= []);
      const same = known.find((entry) => entry.term === term);
      if (same === undefined)
        known.push({ term, hash, previousTerm: previous, changesConfiguration: type !== EntryType.Normal });
      else {
        ensure(same.hash === hash && same.previousTerm === previous, 'log matching', () => {
          return `two entries ${index} of term ${term}: hash ${same.hash} after term ${same.previousTerm}, hash ${hash} after term ${previous}`;
        });
      }
      ensure(term >= previous, 'terms in a log never decrease', () => `entry ${index}: ${term} after ${previous}`);
      previous = term;
    }
  }

  /** Checks that the node's log has the committed entry at `index`, and so all before it. */
  agrees(witness: Witness, index: number): void {
    const mine = witness.mirror.issued.termAt(index);
    const theirs = this.#committedTerms[index];
    ensure(mine === theirs, 'committed entries never change', () => {
      return `node ${witness.id} has term ${mine ?? 'none'} at ${index}, where term ${theirs ?? 'none'} was committed`;
    });
  }

  /** A leader has advanced its commit index. `configuration` is the one that it uses. */
  leaderCommitted(
    witness: Witness,
    term: number,
    index: number,
    configuration: ConfState,
    all: readonly Witness[],
  ): void {
    const own = witness.mirror.issued.termAt(index);
    ensure(own === term, 'a leader commits by counting only entries of its term', () => {
      return `leader ${witness.id} of term ${term} commits ${index}, an entry of term ${own ?? 'none'}`;
    });
    const holders = all.filter(({ mirror: { durable } }) => durable.termAt(index) === own || durable.base > index);
    const ids = new Set(holders.map(({ id }) => id));
    for (const half of [configuration.voters, configuration.votersOutgoing]) {
      const count = half.filter((id) => ids.has(id)).length;
      ensure(half.length === 0 || count > half.length / 2, 'a commit is on a quorum of disks', () => {
        return `leader ${witness.id} of term ${term} commits ${index}, which is durable on ${[...ids].join(', ')} only; voters ${half.join(', ')}`;
      });
    }
    for (let at = this.committedIndex + 1; at <= index; at++) {
      this.#committedTerms[at] = witness.mirror.issued.termAt(at) ?? -1;
    }
    this.committedIndex = Math.max(this.committedIndex, index);
    this.#committedInTerm.set(term, index);
    this.agrees(witness, index);
  }

  /** A node that is not the leader has advanced its commit index. */
  followerCommitted(witness: Witness, index: number): void {
    ensure(index <= this.committedIndex, 'only leaders commit', () => {
      return `node ${witness.id} commits ${index}, but leaders have committed only up to ${this.committedIndex}`;
    });
    this.agrees(witness, index);
  }

  /** A node is the leader of `term` (Election Safety, Leader Completeness). */
  leads(witness: Witness, term: number): void {
    const known = this.#leaders.get(term);
    if (known === witness.run) return;
    ensure(known === undefined, 'one leader per term', () => `${known ?? ''} and ${witness.run} lead term ${term}`);
    this.#leaders.set(term, witness.run);
    const { issued } = witness.mirror;
    // Only commits of earlier terms count. A leader that learns late of its election may lack what
    // leaders of later terms have committed.
    let before = 0;
    for (const [earlier, index] of this.#committedInTerm) if (earlier < term) before = Math.max(before, index);
    ensure(issued.lastIndex >= before, 'leader completeness', () => {
      return `leader ${witness.run} of term ${term} has a log up to ${issued.lastIndex}, but ${before} was committed in an earlier term`;
    });
    if (issued.base < before) this.agrees(witness, before);
  }

  /** A node sends a message. What the message promises must already be durable. */
  sent(witness: Witness, message: Message): void {
    const { type, term, index, reject, to } = message;
    const { durable } = witness.mirror;
    if (reject) return;
    if (type === MessageType.MsgVoteResp) {
      const key = `${term}/${witness.id}`;
      const before = this.#votes.get(key);
      ensure(before === undefined || before === to, 'one vote per term', () => {
        return `node ${witness.id} votes for ${to} in term ${term}, in which it has voted for ${before ?? 0}`;
      });
      this.#votes.set(key, to);
      const held = durable.hardState.term > term || (durable.hardState.term === term && durable.hardState.vote === to);
      ensure(held, 'a vote is durable before it is sent', () => {
        return `node ${witness.id} votes for ${to} in term ${term} with ${JSON.stringify(durable.hardState)} on disk`;
      });
    } else if (type === MessageType.MsgAppResp) {
      ensure(durable.hardState.term >= term, 'a term is durable before a response of that term is sent', () => {
        return `node ${witness.id} sends ${messageTypeName(type)} of term ${term} with ${durable.hardState.term} on disk`;
      });
      ensure(durable.lastIndex >= index, 'entries are durable before they are acknowledged', () => {
        return `node ${witness.id} acknowledges ${index} with a log up to ${durable.lastIndex} on disk`;
      });
    }
  }

  /** A node's application has reached a state, by an entry or by a snapshot. */
  applied(state: ApplicationState): void {
    const { index, hash, confState } = state;
    const configuration = JSON.stringify(confState);
    const known = this.#stateHashes[index];
    if (known === undefined) {
      this.#stateHashes[index] = hash;
      this.#configurations[index] = configuration;
      for (const id of [...confState.voters, ...confState.learners]) this.#members.add(id);
      if (index === this.appliedIndex) this.#configurationValues.push(confState);
      return;
    }
    ensure(known === hash, 'equal states at equal indexes', () => `states ${known} and ${hash} at ${index}`);
    const same = this.#configurations[index] === configuration;
    ensure(same, 'the configuration is a function of the log', () => {
      return `at ${index}: ${this.#configurations[index] ?? ''} and ${configuration}`;
    });
  }

  /** A linearizable read begins. */
  readBegins(key: string): void {
    this.#reads.set(key, this.committedIndex);
  }

  /** A node may serve the read from its state at `index`. */
  readServed(key: string, index: number): void {
    const floor = this.#reads.get(key) ?? Infinity;
    ensure(index >= floor, 'linearizable reads', () => {
      return `read ${key} is served at ${index}, but ${floor} was committed before the read began`;
    });
  }
}
