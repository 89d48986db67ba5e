/**
 * A node of an interaction script: the core in either form on memory storage, with a state machine
 * that appends data.
 *
 * Handles outputs like the original of the scripts, including the cases that it refuses, so that
 * states are directly comparable.
 */
import { assert } from '../../../../src/lib/assert.ts';
import { decodeConfChange } from '../../../../src/raft/conf-change/codec.ts';
import type { RaftConfig } from '../../../../src/raft/config.ts';
import { MemoryStorage } from '../../../support/raft/memory-storage.ts';
import { EntryType, NO_DATA } from '../../../../src/raft/messages.ts';
import type { Entry, HardState, Message, Snapshot } from '../../../../src/raft/messages.ts';
import { RawNode } from '../../../../src/raft/raw-node.ts';
import type { AppendTask, ApplyTask } from '../../../../src/raft/ready.ts';
import type { RaftStorage } from '../../../../src/raft/log/storage.ts';
import { SyncNode } from '../../../support/raft/sync-node.ts';

/** A command for which the original returns an error without changing anything. */
export class CommandError extends Error {}

/**
 * Memory storage that always returns the state machine's latest snapshot, regardless of
 * compactions.
 */
class ScriptStorage extends MemoryStorage implements RaftStorage {
  readonly #latest: () => Snapshot;

  constructor(latest: () => Snapshot) {
    super();
    this.#latest = latest;
  }

  override snapshot(): Snapshot {
    return this.#latest();
  }
}

function concatenate(a: Uint8Array, b: Uint8Array): Uint8Array {
  return Uint8Array.of(...a, ...b);
}

export class InteractionNode {
  readonly storage: ScriptStorage;
  readonly raft: RawNode | SyncNode;
  readonly appendWork: AppendTask[] = [];
  readonly applyWork: ApplyTask[] = [];
  /**
   * State machine after the last applied entry. As in the original, installing a snapshot does not
   * change it.
   */
  state: Snapshot;

  constructor(config: Omit<RaftConfig, 'storage'>, isAsync: boolean, initial: Snapshot) {
    this.state = initial;
    this.storage = new ScriptStorage(() => this.state);
    if (initial.index > 0) this.storage.applySnapshot(initial);
    const full: RaftConfig = { ...config, storage: this.storage };
    this.raft = isAsync ? RawNode.create(full) : SyncNode.create(full);
  }

  get id(): number {
    return this.raft.id;
  }

  /** Handles one Ready. Returns the messages to send now. */
  processReady(): readonly Message[] {
    if (this.raft instanceof RawNode) {
      const { messages, append, apply } = this.raft.ready();
      if (append !== null) this.appendWork.push(append);
      if (apply !== null) this.applyWork.push(apply);
      return messages;
    }
    const ready = this.raft.ready();
    this.#persist(ready.hardState, ready.snapshot, ready.entries);
    this.#apply(ready.committedEntries);
    this.raft.advance();
    return ready.messages;
  }

  /** Executes one append task. Returns the messages that it releases. */
  processAppend(): readonly Message[] {
    const task = this.appendWork.shift();
    if (task === undefined) return [];
    this.#persist(task.hardState, task.snapshot, task.entries);
    return task.responses;
  }

  /** Executes one apply task. Returns the messages that it releases. */
  processApply(): readonly Message[] {
    const task = this.applyWork.shift();
    if (task === undefined) return [];
    this.#apply(task.entries);
    return task.responses;
  }

  #persist(hardState: HardState | null, snapshot: Snapshot | null, entries: readonly Entry[]): void {
    if (hardState !== null) this.storage.setHardState(hardState);
    if (snapshot === null) {
      this.storage.append(entries);
      return;
    }
    // The original cannot handle both in one task. The messages of this task are then lost.
    if (entries.length > 0) throw new CommandError("can't apply snapshot and entries at the same time");
    if (this.storage.applySnapshot(snapshot) === 'out-of-date') throw new CommandError('snapshot out of date');
  }

  #apply(entries: readonly Entry[]): void {
    for (const entry of entries) {
      let update = entry.data;
      let { confState } = this.state;
      if (entry.type !== EntryType.Normal) {
        confState = this.raft.applyConfChange(entry).confState;
        update = decodeConfChange(entry)?.context ?? NO_DATA;
      }
      const data = update.length === 0 ? this.state.data : concatenate(this.state.data, update);
      this.state = { index: entry.index, term: entry.term, confState, data };
    }
  }

  /** All entries of the log, including those that are not persisted yet. */
  log(): readonly Entry[] {
    const entries = this.raft.readLog(this.raft.status().firstIndex, Infinity);
    assert(typeof entries !== 'string', `the log of node ${this.id} cannot be read`);
    return entries;
  }
}
