/**
 * Imports events in the order of their lines, with the times at which they were created, into an
 * empty store (`graveyar import --keep-times`). Event times never go back, so the order across
 * streams matters here. `import-events.ts` is faster, but keeps only the order within each stream.
 *
 * Invariants:
 * - A line is sent only after it and all lines before it have been validated.
 * - The import can be repeated: the lines alone determine the appends, and event ids make them
 *   idempotent. When it stops early, the last append is not sent, because later lines may belong to
 *   it.
 * - The events of the file are the only ones in the store, without gaps. Otherwise the import
 *   fails, because an event behind a newer one would get that one's time.
 */
import type { AppendResult } from '../../domain/append.ts';
import { CommandFailure, describeFailure, stopIfInterrupted } from '../../exit/failure.ts';
import { counted } from '../../lib/text/quantities.ts';
import { EventLineError } from '../events/event-line.ts';
import type { EventLine } from '../events/event-line.ts';
import { parseEventTime } from '../events/event-time.ts';
import type { ImportOptions, ImportProgress } from './import-events.ts';
import { fitsAppend } from './import-window.ts';
import { LineParser } from './input/line-parser.ts';
import type { LineBatch } from './input/line-source.ts';
import type { MetadataLine } from './metadata-line.ts';
import { OrderedWriter } from './ordered-writer.ts';
import type { TimedAppend } from './ordered-writer.ts';

export interface OrderedImportOptions extends Omit<ImportOptions, 'append' | 'hasIds' | 'windowEvents'> {
  /** Appends after all earlier calls, and resolves when the events are durable. */
  readonly append: (append: TimedAppend) => Promise<AppendResult>;
}

/** Imports all lines. Rejects like `importEvents`. */
export async function importInOrder(
  source: AsyncIterable<LineBatch>,
  options: OrderedImportOptions,
): Promise<ImportProgress> {
  return new OrderedImport(options).run(source);
}

/** An append with the number of its first line, and its size. */
interface Run extends TimedAppend {
  readonly line: number;
  bytes: number;
}

class OrderedImport {
  readonly #options: OrderedImportOptions;
  readonly #parser: LineParser;
  readonly #writer = new OrderedWriter();
  /** By stream: the revision of its last event. */
  readonly #revisions = new Map<string, number>();
  /** Set after all events: a change gets the current time, and later events cannot be older. */
  readonly #metadata = new Map<string, MetadataLine>();
  readonly #done = { events: 0, duplicates: 0, bytes: 0 };
  /** The appends that are not sent yet. Only the last one can still grow. */
  readonly #runs: Run[] = [];
  /** The position that the next answer must report; null after a failed append. */
  #nextPosition: number | null = 0;
  /** Whether the store has other events between those of the file. */
  #isMixed = false;

  constructor(options: OrderedImportOptions) {
    this.#options = options;
    this.#parser = new LineParser(options.name, {
      event: (line) => this.#add(line),
      metadata: (line) => this.#metadata.set(line.stream, line),
    });
  }

  async run(source: AsyncIterable<LineBatch>): Promise<ImportProgress> {
    try {
      await this.#read(source).finally(() => this.#writer.drain());
      for (const line of this.#metadata.values()) {
        stopIfInterrupted(this.#options.interrupted);
        await this.#options.setMetadata(line);
      }
    } catch (error) {
      const { lines, exitCode } = describeFailure(error);
      const advice = this.#isMixed ? 'import the file into a new, empty store' : 'import the file again to continue';
      const text = `${lines.join('\n')}\n${counted(this.#done.events, 'event is', 'events are')} in the store; ${advice}`;
      throw new CommandFailure(text, exitCode, { cause: error });
    }
    return this.#done;
  }

  async #read(source: AsyncIterable<LineBatch>): Promise<void> {
    for await (const batch of source) {
      for (const line of batch.lines) {
        this.#parser.take(line, batch);
        if (this.#runs.length > 1) await this.#sendOldest();
      }
      this.#done.bytes = batch.bytesRead;
      this.#options.onProgress(this.#done);
      stopIfInterrupted(this.#options.interrupted);
    }
    await this.#sendOldest();
  }

  #add({ stream, event, createdAt: text }: EventLine): void {
    const createdAt = parseEventTime(text ?? '');
    if (createdAt === null) throw new EventLineError('"createdAt" must be a time like "2026-01-31T12:00:00.000Z"');
    const bytes = event.data.length + event.metadata.length;
    const after = this.#revisions.get(stream) ?? null;
    this.#revisions.set(stream, (after ?? -1) + 1);
    const run = this.#runs.at(-1);
    if (run?.stream === stream && run.createdAt === createdAt && fitsAppend(run.events.length + 1, run.bytes + bytes)) {
      run.events.push(event);
      run.bytes += bytes;
    } else {
      this.#runs.push({ stream, createdAt, after, events: [event], bytes, line: this.#parser.number });
    }
  }

  async #sendOldest(): Promise<void> {
    const run = this.#runs.shift();
    if (run === undefined) return;
    const place = this.#parser.place(run.line);
    await this.#writer.write(run.events, async () => {
      const { duplicate, firstPosition, lastPosition } = await this.#options.append(run).catch((error: unknown) => {
        this.#nextPosition = null;
        const { lines, exitCode } = describeFailure(error);
        throw new CommandFailure(`${place}: ${lines.join('\n')}`, exitCode, { cause: error });
      });
      this.#done.events += run.events.length;
      if (duplicate) this.#done.duplicates += run.events.length;
      const expected = this.#nextPosition ?? firstPosition;
      this.#nextPosition = lastPosition + 1;
      if (firstPosition === expected) return;
      this.#isMixed = true;
      const where = `its event is at position ${firstPosition} instead of ${expected}`;
      throw new CommandFailure(`${place}: ${where}, behind other events, and may have lost its time`);
    });
    // The first append shows whether the store is empty.
    if (this.#done.events === 0) await this.#writer.drain();
  }
}
