/**
 * Collects the changed states and the output that go into the store with one checkpoint.
 *
 * The transaction may have more streams than a client's, as an import's has. With only 100 streams,
 * a fold into 1,000 partitions would write one state for each event.
 */
import type { ExpectedVersion, StreamAppend } from '../../domain/append.ts';
import type { ProposedEvent } from '../../domain/event.ts';
import { LINK_TYPE } from '../../domain/query/derived-stream.ts';
import { KEEP_ALL, streamExists } from '../../domain/removal/retention.ts';
import { MiB } from '../../lib/sizes.ts';
import type { StoreReads } from '../../storage/ports/store-reads.ts';
import { outputEvent, RESULT_TAG, trackingNote } from './output.ts';
import type { Cause } from './output.ts';
import { ANY } from './records.ts';
import type { Definition } from './records.ts';
import { NEVER_STORED, stateBytes } from './states.ts';
import type { PartitionState, States } from './states.ts';

/** One event of the output. */
export interface Output {
  readonly streamId: string;
  readonly event: ProposedEvent;
  readonly cause: Cause;
  /** For a result: the stream that must have the result, or else a link to it. */
  readonly listedIn?: string;
}

/**
 * A transaction is full with this many states and output events, or bytes. Each may bring one more
 * event, and the last step adds at most the limits of a script. That stays within one append.
 */
const ITEMS_MAX = 1200;
const BYTES_MAX = 2 * MiB;

export class Transaction {
  readonly states = new Map<string, PartitionState>();
  readonly #newPartitions = new Set<string>();
  readonly #output: Output[] = [];
  #bytes = 0;

  /** How full the transaction is. From 1 on, it takes no further step. */
  get fullness(): number {
    return Math.max((this.states.size + this.#output.length) / ITEMS_MAX, this.#bytes / BYTES_MAX);
  }

  get isFull(): boolean {
    return this.fullness >= 1;
  }

  get outputStreams(): string[] {
    return this.#output.map(({ streamId }) => streamId);
  }

  setState(partition: string, before: PartitionState, after: PartitionState): void {
    if (before === NEVER_STORED) this.#newPartitions.add(partition);
    const replaced = this.states.get(partition);
    this.#bytes += stateBytes(after) - (replaced === undefined ? 0 : stateBytes(replaced));
    this.states.set(partition, after);
  }

  add(output: Output): void {
    this.#output.push(output);
    this.#bytes += output.event.data.length + output.event.metadata.length;
  }

  /** Returns the parts. The output keeps its order, also across streams. */
  async parts(definition: Definition, states: States, store: StoreReads): Promise<StreamAppend[]> {
    const parts = [...this.states].flatMap(([key, state]) => states.parts(key, state, this.#newPartitions.has(key)));
    const ends = await this.#streamEnds(definition, store);
    let run: ProposedEvent[] = [];
    const push = (streamId: string, event: ProposedEvent, expectedVersion = ANY): void => {
      if (parts.at(-1)?.streamId !== streamId || expectedVersion !== ANY) {
        run = [];
        parts.push({ streamId, events: run, expectedVersion });
      }
      run.push(event);
    };
    for (const { streamId, event, cause, listedIn } of this.#output) {
      const end = ends.get(streamId);
      if (end !== undefined && listedIn !== undefined && listedIn !== streamId) {
        // The link names a revision, so nobody else may append to the stream meanwhile.
        push(streamId, event, end.version);
        const link = { streamId: listedIn, type: LINK_TYPE, data: `${end.next}@${streamId}`, metadata: '' };
        push(listedIn, outputEvent(definition, link, cause, [RESULT_TAG]));
      } else {
        push(streamId, event);
      }
      if (end === undefined) continue;
      if (definition.tracksStreams && listedIn === undefined && !end.exists) {
        const note = trackingNote(definition.name, streamId);
        push(note.streamId, outputEvent(definition, note, cause, []));
      }
      end.next += 1;
      end.exists = true;
    }
    return parts;
  }

  /** Looks up the streams that links point to, and those that may need a tracking note. */
  async #streamEnds({ tracksStreams }: Definition, store: StoreReads): Promise<Map<string, StreamEnd>> {
    const needed = this.#output.filter(({ streamId, listedIn }) =>
      listedIn === undefined ? tracksStreams : listedIn !== streamId,
    );
    const ends = new Map<string, StreamEnd>();
    if (needed.length === 0) return ends;
    const streams = new Map(needed.map(({ streamId }) => [streamId, []]));
    const { heads, retentions } = await store.loadForDecision({ streams });
    for (const streamId of streams.keys()) {
      const revision = heads.get(streamId)?.lastRevision ?? -1;
      ends.set(streamId, {
        version: revision < 0 ? { kind: 'no-stream' } : { kind: 'revision', revision },
        next: revision + 1,
        exists: revision >= 0 && streamExists(retentions.get(streamId) ?? KEEP_ALL, revision),
      });
    }
    return ends;
  }
}

interface StreamEnd {
  /** The stream's version before the transaction. */
  readonly version: ExpectedVersion;
  next: number;
  exists: boolean;
}
