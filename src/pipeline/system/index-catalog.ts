/**
 * Reads and changes which indexes the store has. The storage engine follows these choices.
 *
 * Invariant: a change expects the revision that it has read, so concurrent changes are all kept.
 */
import { randomUUID } from 'node:crypto';
import { isStoreError } from '../../domain/errors.ts';
import { INDEXES_EVENT_TYPE, INDEXES_STREAM, NO_CHOICES } from '../../domain/query/index-definition.ts';
import type { IndexChoices, IndexList } from '../../domain/query/index-definition.ts';
import type { StoreReads } from '../../storage/ports/store-reads.ts';
import type { StoredAppend } from '../../storage/record/stored-append.ts';
import type { EventPipeline } from '../event-pipeline.ts';

type Pipeline = Pick<EventPipeline, 'append' | 'metadata'>;

/** Checks no rights. All methods reject like a linearizable read. */
export class IndexCatalog {
  readonly #store: StoreReads;
  readonly #pipeline: Pipeline;
  readonly #watchers = new Set<(choices: IndexChoices) => void>();
  #stopListening: (() => void) | null = null;

  constructor(store: StoreReads, pipeline: Pipeline) {
    this.#store = store;
    this.#pipeline = pipeline;
  }

  /** Returns the indexes of this member, after all acknowledged changes. */
  async list(signal: AbortSignal): Promise<Pick<IndexList, 'indexes' | 'end'>> {
    await this.#catchUp(signal);
    return { indexes: await this.#store.indexes(), end: this.#store.appliedEnd };
  }

  /**
   * Calls `watcher` with each change after those that are acknowledged, before any reader gets a
   * later event. Returns a function that stops this.
   */
  async watch(signal: AbortSignal, watcher: (choices: IndexChoices) => void): Promise<() => void> {
    await this.#catchUp(signal);
    this.#watchers.add(watcher);
    this.#stopListening ??= this.#store.onApplied((appends) => {
      for (const append of appends) {
        if (!append.isSystem || append.streamId !== INDEXES_STREAM) continue;
        const choices = choicesIn(append);
        for (const each of this.#watchers) each(choices);
      }
    });
    return () => {
      this.#watchers.delete(watcher);
      if (this.#watchers.size > 0) return;
      this.#stopListening?.();
      this.#stopListening = null;
    };
  }

  /** Stores the result of `edit`, and returns whether it differs. Also rejects like an append. */
  async change(edit: (choices: IndexChoices) => IndexChoices, signal: AbortSignal): Promise<boolean> {
    for (;;) {
      await this.#catchUp(signal);
      const { choices, revision } = await this.#newest();
      const changed = edit(choices);
      if (changed === choices) return false;
      try {
        await this.#append(changed, revision, signal);
        return true;
      } catch (error) {
        // Each conflict means that another change has succeeded.
        if (!isStoreError(error) || !error.is('WRONG_EXPECTED_VERSION')) throw error;
      }
    }
  }

  /** This is the cheapest read that waits, with a deadline, for all acknowledged appends. */
  async #catchUp(signal: AbortSignal): Promise<void> {
    await this.#pipeline.metadata(INDEXES_STREAM, { kind: 'linearizable' }, signal);
  }

  async #newest(): Promise<{ readonly choices: IndexChoices; readonly revision: number | null }> {
    for await (const [append] of this.#store.readStream(INDEXES_STREAM, Number.MAX_SAFE_INTEGER, 'backwards')) {
      if (append === undefined) continue;
      return { choices: choicesIn(append), revision: append.firstRevision + append.count - 1 };
    }
    return { choices: NO_CHOICES, revision: null };
  }

  async #append(choices: IndexChoices, revision: number | null, signal: AbortSignal): Promise<void> {
    const event = {
      id: randomUUID(),
      type: INDEXES_EVENT_TYPE,
      contentType: 'application/json',
      data: Buffer.from(JSON.stringify(choices)),
      metadata: new Uint8Array(0),
      tags: [],
    };
    const expectedVersion =
      revision === null ? ({ kind: 'no-stream' } as const) : ({ kind: 'revision', revision } as const);
    const part = { streamId: INDEXES_STREAM, events: [event], expectedVersion };
    await this.#pipeline.append({ streams: [part], condition: null }, signal);
  }
}

function choicesIn(append: StoredAppend): IndexChoices {
  const { type, data } = append.event(append.count - 1);
  // An application of the first release may have written to a stream of this name.
  return type === INDEXES_EVENT_TYPE ? (JSON.parse(new TextDecoder().decode(data)) as IndexChoices) : NO_CHOICES;
}
