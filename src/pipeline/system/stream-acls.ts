/**
 * The access control lists of streams, from their metadata, cached in bounded memory.
 *
 * Invariant: an ACL is as new as the metadata that this member has applied. The result of a lookup
 * during which metadata has changed is not cached.
 */
import { isStoreError } from '../../domain/errors.ts';
import { readDocument } from '../../domain/removal/metadata-document.ts';
import type { StreamAcl } from '../../domain/removal/metadata-document.ts';
import { metadataStreamOf, subjectOf } from '../../domain/removal/stream-metadata.ts';
import type { StoreReads } from '../../storage/ports/store-reads.ts';
import type { Visibility } from '../event-pipeline.ts';

/** Memory for the cache, in bytes, roughly. */
const BYTES_MAX = 8 * 1024 * 1024;
/** What a stream takes besides its id and its ACL. */
const ENTRY_BYTES = 100;

export class StreamAcls {
  readonly #store: StoreReads;
  readonly #held = new Map<string, StreamAcl | null>();
  readonly #stopListening: () => void;
  #version = 0;
  /** Bytes added since the cache was empty. */
  #bytes = 0;

  /** Listens to the store until {@link stop}. */
  constructor(store: StoreReads) {
    this.#store = store;
    this.#stopListening = store.onApplied((appends) => {
      for (const append of appends) {
        const subject = append.isSystem ? subjectOf(append.streamId) : null;
        if (subject === null) continue;
        this.#version += 1;
        this.#held.delete(subject);
      }
    });
  }

  /** Increases when the metadata of some stream changes. */
  get version(): number {
    return this.#version;
  }

  /** Whether no stream has ever had metadata. */
  get isEmpty(): boolean {
    return this.#store.removals === 0;
  }

  /** The ACL of a stream; null: it has none. Answers at once if it is in memory. */
  of(streamId: string): StreamAcl | null | Promise<StreamAcl | null> {
    if (this.isEmpty) return null;
    const held = this.#held.get(streamId);
    return held === undefined ? this.#load(streamId) : held;
  }

  /** Hides the streams whose ACL has a reader list with none of these names. */
  visibleTo(names: readonly string[]): Visibility {
    return {
      hidden: async (streamIds) => {
        const hidden = new Set<string>();
        for (const streamId of streamIds()) {
          const readers = (await this.of(streamId))?.read ?? null;
          if (readers?.some((name) => names.includes(name)) === false) hidden.add(streamId);
        }
        return hidden;
      },
    };
  }

  stop(): void {
    this.#stopListening();
  }

  async #load(streamId: string): Promise<StreamAcl | null> {
    const before = this.#version;
    const found = await this.#store.metadata(streamId).catch((error: unknown) => {
      if (isStoreError(error) && error.is('STREAM_TOMBSTONED')) return this.#tombstoneOf(streamId);
      throw error;
    });
    const acl = found === null ? null : readDocument(found.data).acl;
    if (before === this.#version) this.#hold(streamId, acl, acl === null ? 0 : (found?.data.length ?? 0));
    return acl;
  }

  /** A tombstone keeps the ACL, which must still hide the stream and the events being read. */
  async #tombstoneOf(streamId: string): Promise<{ readonly data: Uint8Array } | null> {
    // The store refuses to read this metadata stream by its name.
    const name = metadataStreamOf(streamId);
    const [summary] = await this.#store.listStreams(name, null, 1);
    if (summary?.streamId !== name) return null;
    for await (const chunk of this.#store.readAll(summary.lastPosition, 'backwards')) {
      const newest = chunk.find((append) => append.streamId === name);
      return newest?.event(newest.count - 1) ?? null;
    }
    return null;
  }

  #hold(streamId: string, acl: StreamAcl | null, aclBytes: number): void {
    if (this.#bytes >= BYTES_MAX) {
      this.#held.clear();
      this.#bytes = 0;
    }
    this.#held.set(streamId, acl);
    this.#bytes += ENTRY_BYTES + 2 * streamId.length + 2 * aclBytes;
  }
}
