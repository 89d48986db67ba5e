/**
 * The part of the audit that is written later: lines about appends and reads, and the system stream
 * `$audit`. Identical entries within a second are merged into one with a count.
 *
 * Followers send entries over the port for members, or through a CQL database, because they have no
 * credentials for the client port. The stream is off by default, because anybody who reaches a port
 * can make it grow.
 *
 * Invariants: recording an entry never blocks, and never fails a call. Memory is bounded: beyond a
 * number of different entries, the rest of a second is only counted. Other members send their
 * entries to the leader, which appends them. The log never waits for the stream.
 */
import { randomUUID } from 'node:crypto';
import type { StreamAppend } from '../../domain/append.ts';
import { StoreError } from '../../domain/errors.ts';
import type { ProposedEvent } from '../../domain/event.ts';
import { METADATA_EVENT_TYPE, metadataStreamOf, readMetadataRules } from '../../domain/removal/stream-metadata.ts';
import { systemEvent } from '../../domain/system-events.ts';
import { delay } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import { withDeadline } from '../../lib/flow/deadline.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import type { CallerPipeline } from '../../pipeline/event-pipeline.ts';
import { FailureLog } from '../../runtime/telemetry/keep-trying.ts';
import type { LogFields, Logger } from '../../runtime/telemetry/logger.ts';

/** Where the audit is kept besides the log. */
export interface AuditStreamOptions {
  /** How long the events of the stream are kept, in milliseconds. */
  readonly retentionMillis: number;
  /** Whether this member leads. */
  readonly leads: () => boolean;
  /** Sends entries to the leader. Null: this member stores its entries only while it leads. */
  readonly send: ((entries: readonly StreamEntry[], signal: AbortSignal) => Promise<void>) | null;
}

/** An event of the stream. */
export interface StreamEntry {
  readonly id: string;
  readonly json: string;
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
/** A flush can outlast a handover, but does not wait long for a cluster that is down. */
const FLUSH_MILLIS = { min: 1_000, max: 5_000 };
/** During an outage, entries wait this long for the stream, and in at most this many bytes. */
export const BACKLOG_MILLIS_MAX = 10 * 60_000;
export const BACKLOG_BYTES_MAX = 2 * 1024 * 1024;
/** Entries are stored in parts of at most this size, which fit into a request between members. */
export const PART_BYTES = 64 * 1024;

interface Counted {
  readonly fields: LogFields;
  readonly isLogged: boolean;
  count: number;
}

/** Entries that are appended together. Each attempt has the same event ids. */
interface Part {
  readonly entries: StreamEntry[];
  bytes: number;
  /** On the monotonic clock. */
  readonly deadline: number;
}

export class AuditTrail {
  readonly #parts: AuditTrailParts;
  readonly #stopped = new AbortController();
  /** The entries of the current second, by their text. */
  #entries = new Map<string, Counted>();
  #leftOut = 0;
  /** Ends the pauses between writes. */
  readonly #flushNow = new AbortController();
  /** Null: there is nothing to write. */
  #running: Promise<void> | null = null;
  /** What is in the log and waits for the stream, oldest first. */
  readonly #backlog: Part[] = [];
  /** Null: the backlog is empty. */
  #storing: Promise<void> | null = null;
  /** Whether this process has seen that the stream has the right retention. */
  #hasRetention = false;

  constructor(parts: AuditTrailParts) {
    this.#parts = parts;
  }

  /** Takes an entry. `isLogged`: its line is in the log already. */
  record(fields: LogFields, isLogged: boolean, count = 1): void {
    if (isLogged && this.#stream === null) return;
    const key = JSON.stringify(fields);
    const known = this.#entries.get(key);
    if (known !== undefined) known.count += count;
    else if (this.#entries.size < (isLogged ? 2 : 1) * DIFFERENT_MAX)
      this.#entries.set(key, { fields, isLogged, count });
    else this.#leftOut += count;
    this.#running ??= this.#run();
  }

  /**
   * Appends entries to the stream, if this member keeps one. Rejects like an append, for example
   * with NOT_LEADER.
   */
  async append(entries: readonly StreamEntry[]): Promise<void> {
    const { stream } = this.#parts;
    if (stream === null) return;
    await this.#keepFor(stream.retentionMillis);
    const events = entries.map((entry) => jsonEvent('$audit', entry));
    await this.#append({ streamId: AUDIT_STREAM, events, expectedVersion: { kind: 'any' } });
  }

  /**
   * Writes the remaining entries at once. Call it before {@link stop}. It waits for what is left of
   * the grace period, within the limits of {@link FLUSH_MILLIS}.
   */
  async flush(graceMillis = 0): Promise<void> {
    const millis = Math.min(Math.max(Math.round(graceMillis), FLUSH_MILLIS.min), FLUSH_MILLIS.max);
    this.#flushNow.abort(new Error('the server is stopping'));
    const late = (): Error => new Error(`not stored within ${describeDuration(millis)}`);
    const { clock, logger } = this.#parts;
    await withDeadline(clock, millis, this.#stopped.signal, late, async () => {
      await this.#running;
      await this.#storing;
    }).catch((error: unknown) => {
      logger.warn('audit: the last entries are in the log, but may not be in the stream $audit', { error });
    });
  }

  /** Stops writing. Without {@link flush}, the last second may be missing from the stream. */
  stop(): void {
    this.#flushNow.abort(new Error('stopped'));
    this.#stopped.abort(new Error('stopped'));
    this.#log(this.#take());
  }

  /** Null: this member currently cannot store its entries in the stream. */
  get #stream(): AuditStreamOptions | null {
    const { stream } = this.#parts;
    return stream !== null && (stream.send !== null || stream.leads()) ? stream : null;
  }

  /** Writes the entries of each second, until there are none. Never rejects. */
  async #run(): Promise<void> {
    try {
      while (this.#entries.size > 0) {
        await delay(this.#parts.clock, PAUSE_MILLIS, this.#flushNow.signal).catch(() => undefined);
        this.#stopped.signal.throwIfAborted();
        const entries = this.#take();
        this.#log(entries);
        this.#enqueue(entries);
      }
    } catch (error) {
      if (!this.#stopped.signal.aborted) this.#parts.logger.error('the audit stopped', { error });
    }
    this.#running = null;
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

  #enqueue(counted: readonly Counted[]): void {
    const stream = this.#stream;
    if (stream === null) return;
    const entries = counted.map(({ fields, count }) => entryOf({ ...fields, count }));
    for (const part of inParts(entries, this.#parts.clock.monotonicMillis() + BACKLOG_MILLIS_MAX)) {
      if (this.#backlog.reduce((sum, { bytes }) => sum + bytes, part.bytes) > BACKLOG_BYTES_MAX) {
        this.#giveUp(part, new Error(`at most ${BACKLOG_BYTES_MAX} bytes of entries can wait`));
        continue;
      }
      this.#backlog.push(part);
      this.#storing ??= this.#store(stream);
    }
  }

  /** Stores the backlog in the stream. Never rejects. */
  async #store(stream: AuditStreamOptions): Promise<void> {
    const { clock } = this.#parts;
    const { signal } = this.#stopped;
    const failures = new FailureLog('store audit entries', this.#parts);
    for (let [part] = this.#backlog; part !== undefined; [part] = this.#backlog) {
      try {
        signal.throwIfAborted();
        await this.#storePart(stream, part.entries);
        failures.succeeded();
      } catch (error) {
        if (signal.aborted) return;
        failures.failed(error);
        if (clock.monotonicMillis() < part.deadline) {
          await delay(clock, PAUSE_MILLIS, signal).catch(() => undefined);
          continue;
        }
        this.#giveUp(part, error);
      }
      this.#backlog.shift();
    }
    this.#storing = null;
  }

  #giveUp({ entries }: Part, error: unknown): void {
    const fields = { count: entries.length, error };
    this.#parts.logger.warn('audit: entries are in the log, but not in the stream $audit', fields);
  }

  #storePart({ leads, send }: AuditStreamOptions, part: readonly StreamEntry[]): Promise<void> {
    return send === null || leads() ? this.append(part) : this.#inTime((signal) => send(part, signal));
  }

  /** Sets the retention of the stream, unless it has it already. */
  async #keepFor(millis: number): Promise<void> {
    if (this.#hasRetention) return;
    const seconds = Math.max(1, Math.ceil(millis / 1000));
    const known = await this.#parts.pipeline.metadata(AUDIT_STREAM, { kind: 'local' }, this.#stopped.signal);
    if (known === null || readMetadataRules(known.data).maxAgeSeconds !== seconds) {
      const events = [jsonEvent(METADATA_EVENT_TYPE, entryOf({ $maxAge: seconds }))];
      const streamId = metadataStreamOf(AUDIT_STREAM);
      await this.#append({ streamId, events, expectedVersion: { kind: 'any' }, change: 'set' });
    }
    this.#hasRetention = true;
  }

  async #append(part: StreamAppend): Promise<void> {
    await this.#inTime((signal) => this.#parts.pipeline.append({ streams: [part], condition: null }, signal));
  }

  #inTime<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const reason = `no answer within ${describeDuration(STORE_MILLIS)}`;
    const late = (): Error => new StoreError('OUTCOME_UNKNOWN', reason, { reason });
    return withDeadline(this.#parts.clock, STORE_MILLIS, this.#stopped.signal, late, work);
  }
}

function entryOf(content: unknown): StreamEntry {
  return { id: randomUUID(), json: JSON.stringify(content) };
}

function inParts(entries: readonly StreamEntry[], deadline: number): Part[] {
  const parts: Part[] = [];
  for (const entry of entries) {
    const bytes = entry.id.length + Buffer.byteLength(entry.json);
    let part = parts.at(-1);
    if (part === undefined || part.bytes + bytes > PART_BYTES) {
      part = { entries: [], bytes: 0, deadline };
      parts.push(part);
    }
    part.entries.push(entry);
    part.bytes += bytes;
  }
  return parts;
}

function jsonEvent(type: string, { id, json }: StreamEntry): ProposedEvent {
  return systemEvent(id, type, new TextEncoder().encode(json));
}
