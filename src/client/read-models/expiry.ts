/**
 * Tells a read model of events that have expired by a maximum age or count. An expiry has no event
 * and no position, so no subscription can report it. The streams are checked periodically instead.
 *
 * Invariant: a removal names only revisions that the store no longer returns. Each check repeats
 * all removals, so nothing is remembered, and an event that was applied late is removed next time.
 */
import { streamPrefixOf } from '../../domain/query/filter.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { errorMessage } from '../../lib/error-message.ts';
import type { StreamInfo } from '../../wire/gen/graveyar/v1/event_store.ts';
import { pause } from '../connection/pause.ts';
import { GraveyarError } from '../errors.ts';
import type { ClientParts } from '../typed/untyped-client.ts';
import { Outage } from './claim.ts';
import type { ReadModelClaim } from './claim.ts';
import type { ReadModelDefinition, Removal } from './definition.ts';

type Expired = Omit<Removal, 'position'>;

/** This many streams are read at once, and share a transaction. */
const PAGE_SIZE = 32;
/** A stream was deleted after it was listed, which the subscription reports. */
const DELETED: readonly string[] = ['STREAM_NOT_FOUND', 'STREAM_TOMBSTONED'];

export class Expiry {
  readonly #parts: ClientParts;
  readonly #definition: ReadModelDefinition;
  readonly #claim: ReadModelClaim;

  constructor(parts: ClientParts, definition: ReadModelDefinition, claim: ReadModelClaim) {
    this.#parts = parts;
    this.#definition = definition;
    this.#claim = claim;
  }

  /**
   * Checks until the signal is aborted, if the read model asks for that. Rejects with
   * PROJECTION_FAILED, and as `ReadModelClaim.commit` does.
   */
  async follow(store: StoreIdentity | null, signal: AbortSignal): Promise<void> {
    const { expiryCheckMillis } = this.#definition;
    if (expiryCheckMillis === null) return;
    for (;;) {
      for await (const expired of this.#find(store, signal)) await this.#remove(expired, signal);
      await pause(this.#parts.clock, expiryCheckMillis, signal);
    }
  }

  async *#find(store: StoreIdentity | null, signal: AbortSignal): AsyncGenerator<readonly Expired[]> {
    const { title, source } = this.#definition;
    const prefix = streamPrefixOf(source.filter);
    try {
      let pageToken = '';
      do {
        const page = await this.#parts.client.listStreamsPage({ prefix, pageSize: PAGE_SIZE, pageToken, signal });
        const found = await Promise.all(page.streams.map((stream) => this.#expiredOf(stream, store, signal)));
        const expired = found.filter((one) => one !== null);
        if (expired.length > 0) yield expired;
        pageToken = page.nextPageToken;
      } while (pageToken !== '');
    } catch (error) {
      signal.throwIfAborted();
      this.#parts.warn(`${title} cannot check for expired events, and will try again: ${errorMessage(error)}`);
    }
  }

  async #expiredOf(stream: StreamInfo, store: StoreIdentity | null, signal: AbortSignal): Promise<Expired | null> {
    const { streamId, lastRevision } = stream;
    try {
      const [first] = await this.#parts.client.readStream(streamId, { limit: 1, store, signal }).toArray();
      const toRevision = first === undefined ? lastRevision : first.revision - 1;
      return toRevision < 0 ? null : { kind: 'truncated', streamId, fromRevision: 0, toRevision };
    } catch (error) {
      if (error instanceof GraveyarError && DELETED.includes(error.code)) return null;
      throw error;
    }
  }

  async #remove(expired: readonly Expired[], signal: AbortSignal): Promise<void> {
    const { title, remove } = this.#definition;
    let streamId = '';
    try {
      await this.#claim.commit(async (tx, { position }) => {
        if (position === null) return {};
        for (const removal of expired) {
          ({ streamId } = removal);
          await remove({ ...removal, position }, tx);
        }
        return {};
      }, signal);
    } catch (cause) {
      if (streamId === '' || cause instanceof Outage) throw cause;
      const message = `${title} failed at the expiry of events of ${JSON.stringify(streamId)}: ${errorMessage(cause)}`;
      throw new GraveyarError('PROJECTION_FAILED', message, false, { cause });
    }
  }
}
