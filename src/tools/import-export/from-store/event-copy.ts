/**
 * Appends the events of the source with their revisions and positions, and verifies them in
 * windows. Each event is read back, and a sample of the streams is read in both stores.
 *
 * Invariant: an event that is not found here is never passed over. Its stream becomes `suspect`, so
 * the last step compares the whole stream.
 */
import { GraveyarError } from '../../../client/index.ts';
import type { RecordedEvent, SourcePosition } from '../../../domain/event.ts';
import { isTakenOver } from '../../../domain/move/record.ts';
import { CommandFailure } from '../../../runtime/exit/failure.ts';
import { ancestorsOf } from '../../../jobs/projections/output.ts';
import { forEachConcurrently } from '../../../lib/flow/for-each-concurrently.ts';
import { SourceError } from '../source/source-calls.ts';
import { isAfter } from '../source/source-store.ts';
import type { SourceEvent } from '../source/source-store.ts';
import { NeedsNewStore } from '../event-times.ts';
import { OrderedWriter } from '../ordered-writer.ts';
import type { ImportedEvent } from '../ordered-writer.ts';
import { readEdge } from '../read-streams.ts';
import { failureAt } from '../refusals.ts';
import { fingerprint, firstDifference, matches } from './compare-stream.ts';
import type { EventFingerprint } from './compare-stream.ts';
import { fitName, placeOf, reportRepeatedId, reportRepeatedRevision, substituteId } from './fit-event.ts';
import { NEW_STORE_ADVICE } from './move.ts';
import type { MoveContext } from './move.ts';
import type { MoveCheckpoint } from './move-checkpoint.ts';

/** Takes the events that an import copies. */
export interface EventSink {
  /** `event` fits this store, and `sourceName` is the name of its stream in the source. */
  add(event: SourceEvent, sourceName: string, createdAt: number): Promise<void>;
  /** Resolves when the events so far are stored. */
  flush(): Promise<void>;
  /** Resolves when the events so far are stored and verified, with the checkpoint's new fields. */
  verify(before: MoveCheckpoint): Promise<Partial<MoveCheckpoint>>;
}

interface Sent {
  readonly print: EventFingerprint;
  readonly sourceName: string;
  readonly sourcePosition: SourcePosition;
  readonly createdAt: number;
}

type Item = ImportedEvent & { readonly event: SourceEvent };

/**
 * The number of streams that are compared at the start. Later windows compare fewer, because a call
 * for each stream would take longer than the copy.
 */
const FIRST_SAMPLES = 256;
const SAMPLES_PER_WINDOW = 16;
const EVENTS_PER_SAMPLE = 32;

const AHEAD = "events that were ahead of the server's clock have the time of their import";
const LATE =
  'events that were appended to the source after the last step of the move had begun have the time of their import';

export class EventCopy implements EventSink {
  readonly #move: MoveContext;
  readonly #writer: OrderedWriter<Item>;
  readonly #stored: SourcePosition | null;
  readonly #window: Sent[] = [];
  #keepsTimes = true;

  /** An earlier run has appended the events up to `stored`, so those are only verified. */
  constructor(move: MoveContext, stored: SourcePosition | null) {
    this.#move = move;
    this.#stored = stored;
    this.#writer = new OrderedWriter(move.client, {
      interrupted: move.interrupted,
      select: (batch) => Promise.resolve(batch),
      stored: () => undefined,
      replace: (item, cause) => this.#replace(item, cause),
      refused: ({ event }, cause) => failureAt(placeOf(event), cause),
    });
  }

  add(event: SourceEvent, sourceName: string, createdAt: number): Promise<void> {
    const { streamId: stream, revision, sourcePosition } = event;
    this.#window.push({ print: fingerprint(event), sourceName, sourcePosition, createdAt });
    if (!isAfter(sourcePosition, this.#stored)) return Promise.resolve();
    return this.#writer.write({
      stream,
      event,
      firstRevision: revision,
      createdAt: this.#keepsTimes ? createdAt : undefined,
    });
  }

  #replace(item: Item, cause: unknown): readonly Item[] | null {
    const { record, ledger } = this.#move;
    if (cause instanceof NeedsNewStore && record.checkpoint?.isFinishing === true) {
      this.#keepsTimes = false;
      ledger.findings.note('time', LATE);
      return [{ ...item, createdAt: undefined }];
    }
    const code = cause instanceof GraveyarError ? cause.code : null;
    if (code === 'EVENT_ID_CONFLICT') return [{ ...item, event: { ...item.event, id: substituteId(item.event) } }];
    // The stream has this revision already. The verification misses the event, and reports that.
    return code === 'WRONG_EXPECTED_VERSION' ? [] : null;
  }

  flush(): Promise<void> {
    return this.#writer.drain();
  }

  async verify(before: MoveCheckpoint): Promise<Partial<MoveCheckpoint>> {
    await this.#writer.drain();
    const window = this.#window.splice(0);
    if (window.length === 0) return {};
    const wanted = Math.max(SAMPLES_PER_WINDOW, FIRST_SAMPLES - before.sampled);
    const [end, sampled] = await Promise.all([this.#readBack(window, before.end), this.#sample(window, wanted)]);
    return { end, sampled: before.sampled + sampled };
  }

  /** Returns the position after the window's last event here. */
  async #readBack(window: readonly Sent[], from: number): Promise<number> {
    const missing: Sent[] = [];
    let end = from;
    let at = 0;
    for await (const stored of this.#move.client.readAll({ from })) {
      const position = this.#sourcePositionOf(stored);
      if (position === null) continue;
      let sent = window[at];
      for (; sent !== undefined && isAfter(position, sent.sourcePosition); sent = window[++at]) missing.push(sent);
      if (sent === undefined) break;
      end = stored.position + 1;
      // The source has scavenged this event since an earlier run copied it.
      if (isAfter(sent.sourcePosition, position)) continue;
      if (!matches(stored, sent.print)) {
        throw new CommandFailure(
          `verification failed: ${placeOf(sent.print)} differs from the source; ${NEW_STORE_ADVICE}`,
        );
      }
      if (stored.id !== sent.print.id) reportRepeatedId(sent.print, this.#move.ledger.findings);
      if (stored.createdAt < sent.createdAt) this.#move.ledger.findings.note('time', AHEAD);
      at += 1;
    }
    await this.#noteMissing(missing.concat(window.slice(at)));
    return end;
  }

  /** Projections that were started after an earlier take-over respond to late events at once. */
  #sourcePositionOf(event: RecordedEvent): SourcePosition | null {
    const { sourcePosition, streamId } = event;
    if (sourcePosition !== undefined) return sourcePosition;
    if (isTakenOver(streamId) || ancestorsOf(event).length > 0) return null;
    throw new CommandFailure(
      `another client has written to the stream "${streamId}" of this store; ${NEW_STORE_ADVICE}`,
    );
  }

  /** Most missing events lie before a gap from a scavenge, and are removed in both stores. */
  #noteMissing(missing: readonly Sent[]): Promise<void> {
    const { client, ledger } = this.#move;
    const byStream = Map.groupBy(missing, ({ sourceName }) => sourceName);
    return forEachConcurrently(byStream, async ([stream, events]) => {
      ledger.add('suspect', stream);
      const { event: first } = await readEdge(client, fitName(stream), { direction: 'forwards' });
      for (const { print } of events) {
        if (first !== null && print.revision >= first.revision) reportRepeatedRevision(print, ledger.findings);
      }
    });
  }

  /** Reads up to `wanted` streams of the window in both stores, and returns their number. */
  async #sample(window: readonly Sent[], wanted: number): Promise<number> {
    const streams = [...Map.groupBy(window, ({ sourceName }) => sourceName)];
    const step = Math.ceil(streams.length / wanted);
    const sample = streams.filter((_, at) => at % step === 0);
    await forEachConcurrently(sample, async ([stream, events]) => {
      const count = Math.min(events.length, EVENTS_PER_SAMPLE);
      try {
        if ((await firstDifference(this.#move, stream, events[0]?.print.revision ?? 0, count)) === null) return;
      } catch (error) {
        if (!(error instanceof SourceError) || error.reason !== 'unreadable') throw error;
      }
      // Metadata, which comes last, may yet explain the difference.
      this.#move.ledger.add('suspect', stream);
    });
    return sample.length;
  }
}
