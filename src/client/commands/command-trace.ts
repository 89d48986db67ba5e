/**
 * Recognizes a command that was applied before, by the ids of its events.
 *
 * The store is the only memory: it knows a stream's event ids, also of truncated and erased events,
 * until the stream is deleted, and checks them before the expected version.
 *
 * Invariant: the derivation of the ids never changes, because stored events have them.
 */
import { EventIdConflictError, WrongExpectedVersionError } from '../errors.ts';
import type { RecordedEvent } from '../read/recorded-event.ts';
import { eventId } from '../typed/event-id.ts';
import type { UntypedClient } from '../typed/untyped-client.ts';
import type { NextCall } from './boundary.ts';
import { batchesOf } from './stream-events.ts';

/** One command id in one stream. */
export class CommandTrace {
  readonly #client: UntypedClient;
  readonly #streamId: string;
  readonly #commandId: string;
  readonly #nextCall: NextCall;

  constructor(client: UntypedClient, streamId: string, commandId: string, nextCall: NextCall) {
    this.#client = client;
    this.#streamId = streamId;
    this.#commandId = commandId;
    this.#nextCall = nextCall;
  }

  /** Returns the id of the command's event with this index, whatever was decided. */
  idOf(index: number): string {
    return eventId(JSON.stringify([this.#streamId, this.#commandId, index]));
  }

  /**
   * Returns the revision of the command's first event, if the error of an append shows it: the
   * command has now decided on more events than when it was applied.
   */
  revisionIn(error: unknown): number | null {
    return error instanceof EventIdConflictError && error.eventId === this.idOf(0) ? error.revision : null;
  }

  /**
   * Asks for the revision of the command's first event. Returns null if the command was not
   * applied. No stream reaches the expected version of this append, so it stores nothing.
   */
  async find(): Promise<number | null> {
    const options = { ...this.#nextCall(), expectedVersion: Number.MAX_SAFE_INTEGER };
    try {
      return (await this.#client.append(this.#streamId, [{ id: this.idOf(0), type: 'probe' }], options)).firstRevision;
    } catch (error) {
      if (error instanceof WrongExpectedVersionError) return null;
      throw error;
    }
  }

  /**
   * Returns the events of the command that can still be read. `from` is the revision of its first
   * event.
   */
  async events(from: number): Promise<RecordedEvent[]> {
    const events: RecordedEvent[] = [];
    for await (const batch of batchesOf(this.#client.readStream(this.#streamId, { ...this.#nextCall(), from }))) {
      for (const event of batch) {
        if (event.id !== this.idOf(event.revision - from)) return events;
        events.push(event);
      }
    }
    return events;
  }
}
