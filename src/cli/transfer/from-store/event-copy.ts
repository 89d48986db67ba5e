/**
 * Makes this store hold a sequence of events, from position 0 on: compares those that it has
 * already, appends the others, and reads them back. So the store itself is the checkpoint.
 */
import { createHash } from 'node:crypto';
import { StreamTombstonedError } from '../../../client/index.ts';
import type { AppendSession, GraveyarClient } from '../../../client/index.ts';
import type { RecordedEvent } from '../../../domain/event.ts';
import { subjectOf } from '../../../domain/removal/stream-metadata.ts';
import { validateStreamAppend } from '../../../domain/validate/validate-append.ts';
import { CommandFailure } from '../../../exit/failure.ts';
import { appendTimed, OrderedWriter } from '../ordered-writer.ts';

const ANEW = 'import into a new, empty store, and turn on --authentication only afterwards';

export class EventCopy {
  readonly #client: GraveyarClient;
  readonly #session: AppendSession;
  readonly #stored: AsyncIterator<RecordedEvent, unknown>;
  readonly #sent = createHash('sha256');
  readonly #writer = new OrderedWriter();
  /** The next event of this store to compare. Null: there is none; undefined: it was not read. */
  #next: RecordedEvent | null | undefined;
  /** Whether this store has metadata, which may have removed events. */
  #hasMetadata: boolean | undefined;
  /** Streams that are known to have metadata here. */
  readonly #withMetadata = new Set<string>();
  /** Events that were in the store already. */
  existing = 0;

  constructor(client: GraveyarClient) {
    this.#client = client;
    this.#session = client.session();
    this.#stored = client.readAll({ includeSystem: true })[Symbol.asyncIterator]();
  }

  /** Takes the next event, with the revision, position and time that it must have here. */
  async add(event: RecordedEvent): Promise<void> {
    const stored = await this.#peek();
    if (stored === null) return this.#append(event);
    // The import writes the metadata events of one stream right after all other events.
    const isMetadata = subjectOf(stored.streamId) !== null;
    if (isMetadata && event.position >= stored.position - stored.revision) {
      throw new CommandFailure(
        `the source has new events, but an earlier import was completed with its metadata; ${ANEW}`,
      );
    }
    if (stored.position === event.position) this.#next = undefined;
    const matches =
      stored.position === event.position ? fingerprint(stored).equals(fingerprint(event)) : await this.#mayLack(event);
    if (!matches) throw foreign(stored);
    this.existing += 1;
  }

  /** Waits for all appends, and rejects unless the store has exactly the events that were added. */
  async verify(onProgress: (position: number) => void): Promise<void> {
    const stored = await this.#peek();
    await this.#stored.return?.();
    await this.#writer.drain();
    await this.#session.close();
    if (stored !== null && subjectOf(stored.streamId) === null) throw foreign(stored);
    if (stored !== null) return;
    const found = createHash('sha256');
    for await (const event of this.#client.readAll({ from: this.existing, includeSystem: true })) {
      found.update(fingerprint(event));
      onProgress(event.position);
    }
    if (found.digest().equals(this.#sent.digest())) return;
    throw new CommandFailure(
      `verification failed: another client has written, or events are ahead of the server's clock; ${ANEW}`,
    );
  }

  async #peek(): Promise<RecordedEvent | null> {
    if (this.#next !== undefined) return this.#next;
    const next = await this.#stored.next();
    return (this.#next = next.done === true ? null : next.value);
  }

  /** Whether metadata may have removed the event here. Otherwise the gap is of another stream. */
  async #mayLack({ streamId }: RecordedEvent): Promise<boolean> {
    if (this.#withMetadata.has(streamId)) return true;
    if (!(await this.#mayHaveGaps())) return false;
    try {
      if ((await this.#client.streamMetadata(streamId)).revision === null) return false;
    } catch (error) {
      if (!(error instanceof StreamTombstonedError)) throw error;
    }
    this.#withMetadata.add(streamId);
    return true;
  }

  async #mayHaveGaps(): Promise<boolean> {
    if (this.#hasMetadata !== undefined) return this.#hasMetadata;
    const [last] = await this.#client.readAll({ direction: 'backwards', limit: 1, includeSystem: true }).toArray();
    return (this.#hasMetadata = subjectOf(last?.streamId ?? '') !== null);
  }

  async #append(event: RecordedEvent): Promise<void> {
    const { streamId, revision, createdAt, position } = event;
    const refuse = (reason: string): never => {
      throw new CommandFailure(
        `event ${event.id} of stream "${streamId}": ${reason}; to go on without the stream, import into a new store with --exclude`,
      );
    };
    try {
      validateStreamAppend({ streamId, events: [event], expectedVersion: { kind: 'any' } });
    } catch (error) {
      refuse((error as Error).message);
    }
    this.#sent.update(fingerprint(event));
    const append = { stream: streamId, events: [event], createdAt, after: revision === 0 ? null : revision - 1 };
    await this.#writer.write(append.events, async () => {
      const result = await appendTimed(this.#session, append);
      if (result.firstRevision !== revision) refuse('the stream has this id twice, and ids are unique here');
      if (result.firstPosition !== position)
        throw new CommandFailure(`another client is writing to this store; ${ANEW}`);
    });
  }
}

/** Everything that an import keeps of an event. */
function fingerprint({
  streamId,
  revision,
  position,
  createdAt,
  id,
  type,
  contentType,
  data,
  metadata,
}: RecordedEvent): Buffer {
  const head = [streamId, revision, position, createdAt, id, type, contentType, data.length, metadata.length];
  return Buffer.concat([Buffer.from(JSON.stringify(head)), data, metadata]);
}

function foreign({ streamId, position }: RecordedEvent): CommandFailure {
  return new CommandFailure(
    `this store differs from the source at position ${position} (stream "${streamId}"); ${ANEW}`,
  );
}
