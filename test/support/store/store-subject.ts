/**
 * A store under test with a record of everything written to it, and functions to compare its reads
 * with that record.
 */
import { expect } from 'vitest';
import type { ProposedEvent, RecordedEvent } from '../../../src/domain/event.ts';
import type { ReadDirection } from '../../../src/storage/ports/store-reads.ts';
import { encodeGroup } from '../../../src/storage/record/group.ts';
import type { CommitOutcome, Store } from '../../../src/storage/ports/store.ts';
import type { StoredAppend } from '../../../src/storage/record/stored-append.ts';
import { Decider } from './decided.ts';

/** One append. By default, its time is later than that of the previous group. */
export interface WantedAppend {
  readonly streamId: string;
  readonly events: readonly Omit<ProposedEvent, 'id'>[];
  readonly createdAt?: number;
}

export class StoreSubject {
  store: Store;
  /** Epoch of the grant in which groups are decided. */
  epoch: number;
  readonly #decider = new Decider();
  readonly #appends: (readonly RecordedEvent[])[] = [];
  #createdAt = 1000;

  constructor(store: Store, epoch: number) {
    this.store = store;
    this.epoch = epoch;
  }

  /** All written events, by position. */
  get log(): readonly RecordedEvent[] {
    return this.#decider.log;
  }

  /** The events of one stream, by revision. */
  of(streamId: string): readonly RecordedEvent[] {
    return this.log.filter((event) => event.streamId === streamId);
  }

  /** Starts to commit one group. */
  commit(...wanted: readonly WantedAppend[]): Promise<CommitOutcome> {
    this.#createdAt += 10;
    const decided = wanted.map((append) => {
      this.#createdAt = Math.max(this.#createdAt, append.createdAt ?? 0);
      return this.#decider.decide({ ...append, createdAt: append.createdAt ?? this.#createdAt });
    });
    for (const { firstPosition, events } of decided) {
      this.#appends.push(this.log.slice(firstPosition, firstPosition + events.length));
    }
    return this.store.commit(encodeGroup(decided), this.epoch);
  }

  /** Commits one group and waits until it is visible. */
  async write(...wanted: readonly WantedAppend[]): Promise<void> {
    expect(await this.commit(...wanted)).toBe('committed');
    await this.store.waitForApplied(this.log.length, AbortSignal.timeout(20_000));
  }

  /**
   * What a read must return: the appends with a matching event, starting with the one at `from`.
   */
  expected(
    direction: ReadDirection,
    place: 'position' | 'revision',
    from: number,
    wanted: (event: RecordedEvent) => boolean = () => true,
  ): string[] {
    const chosen = this.#appends.filter((events) => {
      const [first, last] = [events[0]?.[place] ?? 0, events.at(-1)?.[place] ?? 0];
      return events.some(wanted) && (direction === 'forwards' ? last >= from : first <= from);
    });
    const texts = chosen.map(describeEvents);
    return direction === 'forwards' ? texts : texts.reverse();
  }
}

/** Everything that a read returns, one string per append. Only appends with a matching event. */
export async function collect(
  chunks: AsyncIterable<readonly StoredAppend[]>,
  wanted: ((event: RecordedEvent) => boolean) | null = null,
): Promise<string[]> {
  const all: string[] = [];
  for await (const chunk of chunks) {
    if (wanted === null) expect(chunk.length).toBeGreaterThan(0);
    for (const append of chunk) {
      const events = Array.from({ length: append.count }, (_, ordinal) => append.event(ordinal));
      if (wanted === null || events.some(wanted)) all.push(describeEvents(events));
    }
  }
  return all;
}

function describeEvents(events: readonly RecordedEvent[]): string {
  const lines = events.map(({ streamId, revision, position, createdAt, id, type, contentType, tags, data, metadata }) =>
    JSON.stringify([
      streamId,
      revision,
      position,
      createdAt,
      id,
      type,
      contentType,
      tags,
      brief(data),
      brief(metadata),
    ]),
  );
  return lines.join('\n');
}

function brief(bytes: Uint8Array): string {
  if (bytes.length < 100) return Buffer.from(bytes).toString('hex');
  return `${bytes.length} bytes from ${bytes[0] ?? 0} to ${bytes.at(-1) ?? 0}`;
}
