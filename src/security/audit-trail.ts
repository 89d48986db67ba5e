/**
 * The part of the audit that is written later: lines about appends and reads, and the system stream
 * `$audit`. Identical entries within a second are merged into one with a count.
 *
 * Invariants: recording an entry never blocks, and never fails a call. Memory is bounded: beyond a
 * number of different entries, the rest of a second is only counted. Only the leader appends to the
 * stream, so that a forwarded call is recorded once.
 */
import { randomUUID } from 'node:crypto';
import type { StreamAppend } from '../domain/append.ts';
import { isStoreError } from '../domain/errors.ts';
import type { ProposedEvent } from '../domain/event.ts';
import { METADATA_EVENT_TYPE, metadataStreamOf, readMetadataRules } from '../domain/stream-metadata.ts';
import { delay } from '../lib/clock.ts';
import type { Clock } from '../lib/clock.ts';
import { withDeadline } from '../lib/deadline.ts';
import type { CallerPipeline } from '../pipeline/event-pipeline.ts';
import type { LogFields, Logger } from '../telemetry/logger.ts';

/** Where the audit is kept besides the log. */
export interface AuditStreamOptions {
  /** How long the events of the stream are kept, in milliseconds. */
  readonly retentionMillis: number;
  /** Whether this member leads. */
  readonly leads: () => boolean;
}

export interface AuditTrailParts {
  readonly pipeline: Pick<CallerPipeline, 'append' | 'metadata'>;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Null: there is no stream. */
  readonly stream: AuditStreamOptions | null;
}

/** The stream. Only administrators can read it. */
export const AUDIT_STREAM = '$audit';

/** Distinct appends and reads per second. There is room for as many other entries. */
export const DIFFERENT_MAX = 1_000;
const PAUSE_MILLIS = 1_000;
const STORE_MILLIS = 10_000;
/** How often the entries of a second are appended again, with the same event ids. */
const ATTEMPTS_MAX = 5;

interface Counted {
  readonly fields: LogFields;
  readonly isLogged: boolean;
  count: number;
}

export class AuditTrail {
  readonly #parts: AuditTrailParts;
  readonly #stopped = new AbortController();
  /** The entries of the current second, by their text. */
  #entries = new Map<string, Counted>();
  #leftOut = 0;
  #isRunning = false;
  /** Whether this process has seen that the stream has the right retention. */
  #hasRetention = false;

  constructor(parts: AuditTrailParts) {
    this.#parts = parts;
  }

  /** Takes an entry. `isLogged`: its line is in the log already. */
  record(fields: LogFields, isLogged: boolean): void {
    if (isLogged && this.#parts.stream?.leads() !== true) return;
    const key = JSON.stringify(fields);
    const known = this.#entries.get(key);
    if (known !== undefined) known.count += 1;
    else if (this.#entries.size < (isLogged ? 2 : 1) * DIFFERENT_MAX)
      this.#entries.set(key, { fields, isLogged, count: 1 });
    else this.#leftOut += 1;
    if (!this.#isRunning) void this.#run();
  }

  /** Stops writing. Entries of the last second may be missing in the stream. */
  stop(): void {
    this.#stopped.abort(new Error('stopped'));
    this.#log(this.#take());
  }

  /** Writes the entries of each second, until there are none. Never rejects. */
  async #run(): Promise<void> {
    this.#isRunning = true;
    try {
      while (this.#entries.size > 0) {
        await delay(this.#parts.clock, PAUSE_MILLIS, this.#stopped.signal);
        const entries = this.#take();
        this.#log(entries);
        await this.#store(entries);
      }
    } catch (error) {
      if (!this.#stopped.signal.aborted) this.#parts.logger.error('the audit stopped', { error });
    }
    this.#isRunning = false;
  }

  #take(): readonly Counted[] {
    const entries = [...this.#entries.values()];
    if (this.#leftOut > 0) {
      entries.push({ fields: { outcome: 'left out: too many' }, isLogged: false, count: this.#leftOut });
    }
    this.#entries = new Map();
    this.#leftOut = 0;
    return entries;
  }

  #log(entries: readonly Counted[]): void {
    for (const { fields, isLogged, count } of entries) {
      if (!isLogged) this.#parts.logger.info('audit', { ...fields, count });
    }
  }

  /** Appends the entries if this member leads. Rejects only when it is stopped. */
  async #store(entries: readonly Counted[]): Promise<void> {
    const { stream, clock, logger } = this.#parts;
    if (stream?.leads() !== true) return;
    const events = entries.map(({ fields, count }) => jsonEvent('$audit', { ...fields, count }));
    for (let attempt = 1; ; attempt++) {
      try {
        await this.#keepFor(stream.retentionMillis);
        await this.#append({ streamId: AUDIT_STREAM, events, expectedVersion: { kind: 'any' } });
        return;
      } catch (error) {
        this.#stopped.signal.throwIfAborted();
        if (attempt === ATTEMPTS_MAX || (isStoreError(error) && error.is('NOT_LEADER'))) {
          logger.warn('audit: entries are in the log, but not in the stream $audit', { count: events.length, error });
          return;
        }
        await delay(clock, PAUSE_MILLIS, this.#stopped.signal);
      }
    }
  }

  /** Sets the retention of the stream, unless it has it already. */
  async #keepFor(millis: number): Promise<void> {
    if (this.#hasRetention) return;
    const seconds = Math.max(1, Math.ceil(millis / 1000));
    const known = await this.#parts.pipeline.metadata(AUDIT_STREAM, { kind: 'local' }, this.#stopped.signal);
    if (known === null || readMetadataRules(known.data).maxAgeSeconds !== seconds) {
      const events = [jsonEvent(METADATA_EVENT_TYPE, { $maxAge: seconds })];
      const streamId = metadataStreamOf(AUDIT_STREAM);
      await this.#append({ streamId, events, expectedVersion: { kind: 'any' }, change: 'set' });
    }
    this.#hasRetention = true;
  }

  async #append(part: StreamAppend): Promise<void> {
    const { pipeline, clock } = this.#parts;
    const late = (): Error => new Error(`no answer within ${STORE_MILLIS} ms`);
    await withDeadline(clock, STORE_MILLIS, this.#stopped.signal, late, (signal) =>
      pipeline.append({ streams: [part], condition: null }, signal),
    );
  }
}

function jsonEvent(type: string, content: unknown): ProposedEvent {
  return {
    id: randomUUID(),
    type,
    data: new TextEncoder().encode(JSON.stringify(content)),
    contentType: 'application/json',
    metadata: new Uint8Array(0),
    tags: [],
  };
}
