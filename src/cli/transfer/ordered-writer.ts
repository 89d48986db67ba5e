/**
 * Keeps the appends of an import in flight, limited in number and in bytes. The deadline of an
 * append begins when it is sent, so over a slow link the end of a longer queue would expire.
 *
 * Invariants:
 * - Appends are sent and awaited in order, so the failure that is reported is the first one.
 * - A failure is reported after all answers, so that the caller can say what is in the store.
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

/** The default window of a session. */
const IN_FLIGHT_MAX = 256;
/** With the default deadline of 30 s, this needs a link of about 2 Mbit/s. */
const IN_FLIGHT_BYTES = 8 * 1024 * 1024;

export class OrderedWriter {
  readonly #inFlight: { readonly answered: Promise<void>; readonly bytes: number }[] = [];
  #bytes = 0;

  /**
   * Calls `send` once the events fit the limit; larger ones go alone. Resolves when the next call
   * may follow. If `send` rejects, so does this or a later call.
   */
  async write(events: readonly ProposedEvent[], send: () => Promise<void>): Promise<void> {
    const bytes = events.reduce((sum, { data, metadata }) => sum + data.length + metadata.length, 0);
    while (this.#inFlight.length > 0 && this.#bytes + bytes > IN_FLIGHT_BYTES) await this.#oldest();
    const answered = send();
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
      await this.drain().catch(() => undefined);
      throw error;
    });
  }
}

/**
 * Appends after all earlier appends of the session. It expects the revision that those lead to, so
 * if one is rejected, no later event of its stream is appended.
 */
export function appendTimed(session: AppendSession, append: TimedAppend): Promise<AppendResult> {
  const { stream, events, createdAt, after } = append;
  return session.append(stream, events, { createdAt, expectedVersion: after ?? 'no-stream' });
}
