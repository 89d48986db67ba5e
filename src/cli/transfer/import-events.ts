/**
 * Imports events from lines. It works in windows of lines: it sends one window while it reads the
 * next. Events of a stream keep the order of their lines.
 *
 * Invariants:
 * - A line is sent only after it and all lines before it have been validated.
 * - An invalid line stops the import: all lines before it are in the store, none after it.
 * - If the server rejects an event, no later line of its stream is sent.
 *
 * An import that stopped can be repeated: the lines alone determine how they are grouped into
 * appends, and event ids make appends idempotent. If some events were appended before in other
 * groups, the append conflicts; it is then split in halves until every part either exists or does
 * not.
 */
import type { ProposedEvent } from '../../domain/event.ts';
import { CommandFailure, describeFailure, stopIfInterrupted } from '../../exit/failure.ts';
import { counted } from '../../lib/text/quantities.ts';
import { formerId, FormerIds } from './former-ids.ts';
import type { HasIds } from './former-ids.ts';
import { ImportWindow } from './import-window.ts';
import type { ImportedLine } from './import-window.ts';
import { LineParser } from './input/line-parser.ts';
import type { MetadataLine } from './metadata-line.ts';
import type { LineBatch } from './input/line-source.ts';
import { OrderedWriter } from './ordered-writer.ts';

/**
 * Appends events to one stream atomically. Resolves when they are durable. Rejects with an error
 * that has a `code`.
 */
export type AppendBatch = (
  stream: string,
  events: readonly ProposedEvent[],
) => Promise<{ readonly duplicate: boolean }>;

/** The progress of an import. */
export interface ImportProgress {
  /** Events that are in the store now. */
  readonly events: number;
  /** Events that already existed. */
  readonly duplicates: number;
  /** Approximate number of source bytes that have been imported. */
  readonly bytes: number;
}

export interface ImportOptions {
  /** The name of the source, from which ids are derived for lines without one. */
  readonly name: string;
  readonly append: AppendBatch;
  readonly hasIds: HasIds;
  /**
   * Sets the metadata of a stream, once for each id. Resolves and rejects as {@link AppendBatch}.
   */
  readonly setMetadata: (line: MetadataLine) => Promise<void>;
  readonly onProgress: (progress: ImportProgress) => void;
  /** Stops the import between two windows. */
  readonly interrupted: AbortSignal;
  readonly windowEvents?: number;
}

const WINDOW_EVENTS = 200_000;
const WINDOW_CHARACTERS = 64 * 1024 * 1024;
const AGAIN = 'import the file again to continue: no event is appended twice';
/** Derived ids count the lines of a stream that have no id. One more would change the later ids. */
const MOVING =
  'if you move a line to another stream of the file, give it an "id": otherwise later lines of that stream may be appended twice';

/**
 * Imports all lines. Rejects when a line or an append fails. The message names the line and says
 * how many events are in the store.
 */
export async function importEvents(source: AsyncIterable<LineBatch>, options: ImportOptions): Promise<ImportProgress> {
  return new Import(options).run(source);
}

/** The server rejected the event of a line. */
class LineRefused extends Error {
  override readonly name = 'LineRefused';
  readonly number: number;

  constructor(number: number, cause: unknown) {
    super(`line ${number}`, { cause });
    this.number = number;
  }
}

class Import {
  readonly #options: ImportOptions;
  readonly #windowEvents: number;
  readonly #parser: LineParser;
  readonly #formerIds: FormerIds;
  #window = new ImportWindow();
  #bytesRead = 0;
  /** For the window that is being sent. */
  #bytesPerEvent = 0;
  #sending: Promise<void> = Promise.resolve();
  #done = { events: 0, duplicates: 0, bytes: 0 };

  constructor(options: ImportOptions) {
    this.#options = options;
    this.#formerIds = new FormerIds(options.hasIds);
    this.#parser = new LineParser(options.name, {
      event: ({ stream, event }, text, isDerived) => {
        const { number } = this.#parser;
        const former = isDerived && this.#formerIds.isSearching ? formerId(number, text) : null;
        this.#window.add(stream, { number, event, formerId: former }, text.length);
      },
      metadata: (line, text) => this.#window.setMetadata(line, this.#parser.number, text.length),
    });
    this.#windowEvents = options.windowEvents ?? WINDOW_EVENTS;
  }

  async run(source: AsyncIterable<LineBatch>): Promise<ImportProgress> {
    try {
      await this.#read(source).catch(async (error: unknown) => {
        // The lines before an invalid one are valid and must be imported. If that fails, the error
        // about them comes first.
        if (error instanceof CommandFailure) await this.#flush(this.#bytesRead);
        await this.#sending;
        throw error;
      });
      await this.#flush(this.#bytesRead);
      await this.#sending;
      this.#done.bytes = this.#bytesRead;
    } catch (error) {
      // Wait for the appends in flight, so that the message reports the correct number of events.
      await this.#sending.catch(() => undefined);
      throw this.#explained(error);
    }
    return this.#done;
  }

  async #read(source: AsyncIterable<LineBatch>): Promise<void> {
    for await (const batch of source) {
      const { lines, bytesRead } = batch;
      for (const line of lines) {
        this.#parser.take(line, batch);
        const { events, characters } = this.#window;
        if (events >= this.#windowEvents || characters >= WINDOW_CHARACTERS) await this.#flush(bytesRead);
      }
      this.#bytesRead = bytesRead;
    }
  }

  /** Waits until the previous window is sent, then starts to send the current one. */
  async #flush(bytesRead: number): Promise<void> {
    await this.#sending;
    stopIfInterrupted(this.#options.interrupted);
    const window = this.#window;
    this.#bytesPerEvent = (bytesRead - this.#done.bytes) / Math.max(1, window.events);
    this.#window = new ImportWindow();
    this.#count(window.repeated, true);
    this.#sending = this.#send(window);
    this.#sending.catch(() => undefined);
  }

  /**
   * Appends to several streams concurrently, with one append in flight per stream, so that the
   * order within a stream holds even after a failure. Resolves when all appends have finished.
   */
  async #send(window: ImportWindow): Promise<void> {
    const writer = new OrderedWriter();
    const failures: unknown[] = [];
    const hasFailed = (): boolean => failures.length > 0;
    while (window.hasEvents && !hasFailed()) {
      for (const [stream, lines] of window.takeRound()) {
        const events = lines.map(({ event }) => event);
        await writer.write(events, () =>
          this.#append(stream, lines).catch((error: unknown) => void failures.push(error)),
        );
        if (hasFailed()) break;
      }
      await writer.drain();
    }
    const refused = failures.filter((error) => error instanceof LineRefused).sort((a, b) => a.number - b.number);
    const [first = refused[0]] = failures.filter((error) => !(error instanceof LineRefused));
    if (first !== undefined) throw first as Error;
    // After the events, so that a retention applies to all of them.
    for (const { number, line } of window.metadata.values()) {
      stopIfInterrupted(this.#options.interrupted);
      try {
        await this.#options.setMetadata(line);
      } catch (error) {
        throw isTemporary(error) ? error : new LineRefused(number, error);
      }
    }
  }

  async #append(stream: string, lines: readonly ImportedLine[]): Promise<void> {
    const events = lines.map(({ event }) => event);
    try {
      const duplicate =
        (await this.#existedBefore(stream, lines)) || (await this.#options.append(stream, events)).duplicate;
      this.#count(events.length, duplicate);
    } catch (error) {
      const { code } = error as { code?: unknown };
      if (code === 'EVENT_ID_CONFLICT' && lines.length > 1) {
        const half = lines.length >> 1;
        await this.#append(stream, lines.slice(0, half));
        await this.#append(stream, lines.slice(half));
        return;
      }
      if (isTemporary(error)) throw error;
      throw new LineRefused(lines[indexOf(error)]?.number ?? lines[0]?.number ?? 0, error);
    }
  }

  /** Whether the first release has imported the lines. Rejects like an append. */
  async #existedBefore(stream: string, lines: readonly ImportedLine[]): Promise<boolean> {
    if (!this.#formerIds.isSearching || lines.every((line) => line.formerId === null)) return false;
    const ids = lines.map((line) => line.formerId ?? line.event.id);
    return this.#formerIds.exist(stream, ids);
  }

  #count(events: number, duplicate: boolean): void {
    this.#done.events += events;
    this.#done.bytes += events * this.#bytesPerEvent;
    if (duplicate) this.#done.duplicates += events;
    this.#options.onProgress(this.#done);
  }

  #explained(error: unknown): CommandFailure {
    const refused = error instanceof LineRefused ? error : null;
    const { lines, exitCode } = describeFailure(refused?.cause ?? error);
    const { events } = this.#done;
    const message = `${refused === null ? '' : `${this.#parser.place(refused.number)}: `}${lines.join('\n')}`;
    const advice = refused === null ? AGAIN : `${AGAIN}\n${MOVING}`;
    return new CommandFailure(
      `${message}\n${counted(events, 'event is', 'events are')} in the store; ${advice}`,
      exitCode,
      { cause: error },
    );
  }
}

/** Whether the error does not concern the line: the server is unreachable or overloaded. */
function isTemporary(error: unknown): boolean {
  const { code, retryable } = error as { code?: unknown; retryable?: unknown };
  return retryable === true || code === 'DEADLINE_EXCEEDED' || code === 'CLOSED';
}

/**
 * Returns the index of the event that caused the error, from its field (`events[3].id`); 0 if it
 * names none.
 */
function indexOf(error: unknown): number {
  const { field } = error as { field?: unknown };
  return Number(typeof field === 'string' ? /events\[(\d+)\]/.exec(field)?.[1] : 0) || 0;
}
