/**
 * Makes this store hold a sequence of events: compares those that it has already, appends the
 * others, and reads them back. So the store itself is the checkpoint. The store's own events, such
 * as users, may lie in between.
 */
import { createHash } from 'node:crypto';
import { StreamTombstonedError } from '../../client/index.ts';
import type { GraveyarClient } from '../../client/index.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import { LINK_TYPE } from '../../domain/query/derived-stream.ts';
import { isSystemStream, subjectOf } from '../../domain/removal/stream-metadata.ts';
import { CommandFailure } from '../../exit/failure.ts';
import { NeedsNewStore, tooOld } from '../event-times.ts';
import { NEW_STORE_ADVICE } from '../from-store/move.ts';
import { derivedId } from '../line-ids.ts';
import { OrderedWriter } from '../ordered-writer.ts';
import type { ImportedEvent } from '../ordered-writer.ts';
import { newestTime, probe } from '../probes.ts';
import { failureAt } from '../refusals.ts';

/** The advice for an event that this store cannot take. */
export const EXCLUDE = 'to go on without the stream, import into a new store with --exclude';

/** Names an event of the source in a message. */
export function placeOf({ id, streamId }: RecordedEvent): string {
  return `event ${id} of stream "${streamId}"`;
}

export class ComparedCopy {
  readonly #client: GraveyarClient;
  readonly #stored: AsyncIterator<RecordedEvent, unknown>;
  readonly #sent = createHash('sha256');
  readonly #writer: OrderedWriter<ImportedEvent & { readonly event: RecordedEvent }>;
  /** The next event of this store to compare. Null: there is none; undefined: it was not read. */
  #next: RecordedEvent | null | undefined;
  /** The number of this store's system events before `#next`. */
  #own = 0;
  /** By stream: the revision below which metadata may have removed events here. */
  readonly #removedBelow = new Map<string, number>();
  #newest: number | undefined;
  /** The position of the first event that this import has appended. */
  #firstPosition: number | undefined;
  /** Events that were in the store already. */
  existing = 0;
  /** The position after the last event of the source that this store has. */
  end = 0;
  /** Existing links with another text, such as those that a release up to 0.3.0 has imported. */
  otherLinks = 0;

  constructor(client: GraveyarClient, isDryRun: boolean, interrupted: AbortSignal) {
    this.#client = client;
    this.#stored = client.readAll({ includeSystem: true })[Symbol.asyncIterator]();
    this.#writer = new OrderedWriter(client, {
      interrupted,
      select: (batch) => Promise.resolve(isDryRun ? [] : batch),
      stored: ({ event }, { revision, position, duplicate }) => {
        this.#firstPosition ??= position;
        this.end = position + 1;
        if (revision === event.revision) return;
        if (!duplicate) throw new CommandFailure(`another client is writing to this store; ${NEW_STORE_ADVICE}`);
        throw new CommandFailure(
          `${placeOf(event)}: the stream has this id twice, and ids are unique here; ${EXCLUDE}`,
        );
      },
      refused: ({ event }, cause) => failureAt(placeOf(event), cause),
    });
  }

  /** Takes the next event, with the revision and time that it must have here. */
  async add(event: RecordedEvent): Promise<void> {
    const stored = await this.#peek();
    if (stored === null) return this.#append(event);
    // The import writes the metadata events of one stream right after all other events.
    const isMetadata = subjectOf(stored.streamId) !== null;
    const hasGap = this.existing + this.#own < stored.position - (isMetadata ? stored.revision : 0);
    if (isMetadata && (!hasGap || event.createdAt > stored.createdAt)) {
      throw new CommandFailure(
        `the source has new events, but an earlier import was completed with its metadata; ${NEW_STORE_ADVICE}`,
      );
    }
    if (fingerprint(stored).equals(fingerprint(event))) this.#next = undefined;
    else if (event.type === LINK_TYPE && fingerprint(stored).equals(fingerprint({ ...event, data: stored.data }))) {
      this.#next = undefined;
      this.otherLinks += 1;
    } else if (!hasGap || !(await this.#mayLack(event))) throw foreign(stored);
    this.existing += 1;
    if (this.#next === undefined) this.end = stored.position + 1;
  }

  /** Waits for all appends, and rejects unless the store has exactly the events that were added. */
  async verify(onProgress: (events: number) => void): Promise<void> {
    const stored = await this.#peek();
    await this.#stored.return?.();
    await this.#writer.drain();
    if (stored !== null && subjectOf(stored.streamId) === null) throw foreign(stored);
    if (this.#firstPosition === undefined) return;
    const found = createHash('sha256');
    let events = this.existing;
    for await (const event of this.#client.readAll({ from: this.#firstPosition })) {
      found.update(fingerprint(event));
      onProgress(events++);
    }
    if (found.digest().equals(this.#sent.digest())) return;
    throw new CommandFailure(
      `verification failed: another client has written, or events are ahead of the server's clock; ${NEW_STORE_ADVICE}`,
    );
  }

  async #peek(): Promise<RecordedEvent | null> {
    while (this.#next === undefined) {
      const next = await this.#stored.next();
      if (next.done === true) this.#next = null;
      else if (isSystemStream(subjectOf(next.value.streamId) ?? next.value.streamId)) this.#own += 1;
      else this.#next = next.value;
    }
    return this.#next;
  }

  /** Whether metadata may have removed the event here. Otherwise the gap is of another stream. */
  async #mayLack({ streamId, revision }: RecordedEvent): Promise<boolean> {
    let end = this.#removedBelow.get(streamId);
    if (end === undefined) {
      const { refusal, lastRevision } = await probe(this.#client, streamId, [derivedId('')]);
      const isTombstoned = refusal instanceof StreamTombstonedError;
      if (!isTombstoned && (await this.#client.streamMetadata(streamId)).revision === null) return false;
      end = (lastRevision ?? Infinity) + 1;
      this.#removedBelow.set(streamId, end);
    }
    return revision < end;
  }

  async #append(event: RecordedEvent): Promise<void> {
    const { streamId, createdAt } = event;
    this.#newest ??= await newestTime(this.#client);
    if (createdAt < this.#newest) throw new NeedsNewStore(`${placeOf(event)}: ${tooOld(createdAt, this.#newest)}`);
    this.#sent.update(fingerprint(event));
    await this.#writer.write({ stream: streamId, event, createdAt });
  }
}

/** Everything that an import keeps of an event. */
function fingerprint({ streamId, revision, createdAt, id, type, contentType, data, metadata }: RecordedEvent): Buffer {
  const head = [streamId, revision, createdAt, id, type, contentType, data.length, metadata.length];
  return Buffer.concat([Buffer.from(JSON.stringify(head)), data, metadata]);
}

function foreign({ streamId, position }: RecordedEvent): CommandFailure {
  return new CommandFailure(
    `this store differs from the source at position ${position} (stream "${streamId}"); ${NEW_STORE_ADVICE}`,
  );
}
