/**
 * Writes appends in one order across streams, with their times, for the imports that keep both:
 * from a file with `--keep-times`, and from another store.
 *
 * Invariants:
 * - Each append expects the revision that those before it lead to. So if one is rejected, no later
 *   event of its stream is appended.
 * - Appends are awaited in order, so the failure that is reported is the first one.
 */
import type { AppendSession } from '../../client/index.ts';
import type { AppendResult } from '../../domain/append.ts';
import type { ProposedEvent } from '../../domain/event.ts';

/** Events of one stream and time, which become one append. */
export interface TimedAppend {
  readonly stream: string;
  readonly events: ProposedEvent[];
  /** Microseconds since the epoch. */
  readonly createdAt: number;
  /** Revision of the last event that the stream must have; null: it must not exist. */
  readonly after: number | null;
}

/** Appends after all earlier calls, and resolves when the events are durable. */
export type SendTimed = (append: TimedAppend) => Promise<AppendResult>;

const IN_FLIGHT_MAX = 256;
/** With the default deadline of 30 s, this needs a link of about 2 Mbit/s. */
const IN_FLIGHT_BYTES = 8 * 1024 * 1024;

export class OrderedWriter {
  readonly #send: SendTimed;
  readonly #inFlight: { readonly answered: Promise<void>; readonly bytes: number }[] = [];
  #bytes = 0;

  constructor(send: SendTimed) {
    this.#send = send;
  }

  /**
   * Sends an append, and resolves when the next one may follow. `check` gets its answer; if that
   * rejects, so does this or a later call.
   */
  async write(append: TimedAppend, check: (answer: Promise<AppendResult>) => Promise<void>): Promise<void> {
    const bytes = append.events.reduce((sum, { data, metadata }) => sum + data.length + metadata.length, 0);
    while (this.#inFlight.length > 0 && this.#bytes + bytes > IN_FLIGHT_BYTES) await this.#oldest();
    const answered = check(this.#send(append));
    answered.catch(() => undefined);
    this.#inFlight.push({ answered, bytes });
    this.#bytes += bytes;
    if (this.#inFlight.length >= IN_FLIGHT_MAX) await this.#oldest();
  }

  /** Waits for all answers. Rejects with the first failure. */
  async drain(): Promise<void> {
    while (this.#inFlight.length > 0) await this.#oldest();
  }

  async #oldest(): Promise<void> {
    const oldest = this.#inFlight.shift();
    this.#bytes -= oldest?.bytes ?? 0;
    await oldest?.answered.catch(async (error: unknown) => {
      // So that the caller can say how many events are in the store.
      await Promise.allSettled(this.#inFlight.splice(0).map(({ answered }) => answered));
      throw error;
    });
  }
}

/** Sends through a session, which keeps the order. */
export function timedThrough(session: Pick<AppendSession, 'append'>): SendTimed {
  return ({ stream, events, createdAt, after }) =>
    session.append(stream, events, { createdAt, expectedVersion: after ?? 'no-stream' });
}
