/**
 * Reads a file before its import writes. It finds the ACLs, which may follow their events, and the
 * faults that spoil the lines before them: a revision that goes back, or a mistyped time. The
 * import itself reports every other invalid line, after it has stored the lines before it.
 */
import type { GraveyarClient } from '../../client/index.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import type { Clock } from '../../lib/clock.ts';
import { ScratchMap } from '../../lib/scratch.ts';
import { EventLineError } from './event-line.ts';
import { EventTimes } from './event-times.ts';
import type { FileMetadata } from './file-metadata.ts';
import type { EventPlace, LineParser, ParsedEvent } from './input/line-parser.ts';
import type { LineBatch } from './input/line-source.ts';
import { probe } from './probes.ts';
import { failureAt } from './refusals.ts';
import { OrderError, RepeatError, StreamOrder } from './stream-order.ts';

/** Reads the input from its start, with a new parser. */
export type Reread = () => AsyncIterable<{ readonly batch: LineBatch; readonly parser: LineParser }>;

export interface CheckOptions {
  readonly parser: LineParser;
  readonly keepTimes: boolean;
  readonly keepRevisions: boolean;
  readonly ignoreRevisions: boolean;
  readonly originalTimes: boolean;
  readonly dryRun: boolean;
  readonly clock: Clock;
}

/** An event would get a time that is far from its own. */
export class TimeJumpError extends OrderError {}

const TIME_ADVICE =
  'correct the wrong time or the order, or pass --original-times, which accepts the change and keeps the old times in the metadata';

/** Checks that events come in the order of their revisions and times. */
export class EventOrder {
  readonly revisions: StreamOrder;
  readonly times: EventTimes;
  readonly #client: GraveyarClient;
  readonly #options: CheckOptions;

  constructor(client: GraveyarClient, options: CheckOptions) {
    this.#client = client;
    this.#options = options;
    this.revisions = new StreamOrder(options.keepRevisions || options.parser.mapsRevision);
    this.times = new EventTimes(options.clock);
  }

  /** Takes an event after `times` has. May return a warning, and throws EventLineError. */
  take({ stream, revision = NaN }: EventPlace): string | null {
    const { ignoreRevisions, keepTimes, originalTimes } = this.#options;
    const warning = ignoreRevisions || !Number.isSafeInteger(revision) ? null : this.revisions.take(stream, revision);
    const jump = keepTimes && !originalTimes ? this.times.describeJump() : null;
    if (jump !== null) throw new TimeJumpError(`${jump}; ${TIME_ADVICE}`);
    return warning;
  }

  /** Whether a line is out of order only because it repeats an event, as joined exports may. */
  async isStored({ stream, event, revision: kept }: ParsedEvent, error: EventLineError): Promise<boolean> {
    const { exists, revision } = await probe(this.#client, stream, [event.id]);
    if (this.#options.keepRevisions) return revision === kept;
    return exists && (error instanceof RepeatError || error instanceof TimeJumpError);
  }
}

/** Whether the error is of this class, or only adds the place in the input to such an error. */
export function isCausedBy(error: unknown, kind: new (...given: never[]) => Error): boolean {
  return error instanceof Error && [error, error.cause].some((one) => one instanceof kind);
}

/**
 * Gives `metadata` its lines. Rejects if the events are out of order, or if an ACL may be among
 * the lines that cannot be read. A dry run lists those faults itself.
 */
export async function checkInput(
  reread: Reread,
  client: GraveyarClient,
  metadata: FileMetadata,
  options: CheckOptions,
): Promise<void> {
  // Few files are out of order, so a first pass only skims the events. If it meets a suspect, the
  // second parses them, and keeps their ids.
  for (const keepsIds of [false, true]) {
    using pass = new Pass(client, metadata, options, keepsIds);
    if (await pass.run(reread)) return;
  }
}

class Pass {
  readonly #metadata: FileMetadata;
  readonly #isDryRun: boolean;
  readonly #checksTimes: boolean;
  readonly #order: EventOrder;
  readonly #ids: ScratchMap<true> | null;

  constructor(client: GraveyarClient, metadata: FileMetadata, options: CheckOptions, keepsIds: boolean) {
    this.#metadata = metadata;
    this.#isDryRun = options.dryRun;
    this.#checksTimes = options.keepTimes && !options.originalTimes;
    this.#order = new EventOrder(client, options);
    this.#ids = keepsIds ? new ScratchMap(this.#order.revisions.database, 'ids') : null;
  }

  /** Returns false if it has met a suspect, and keeps no ids. */
  async run(reread: Reread): Promise<boolean> {
    let isCsv = false;
    try {
      for await (const { batch, parser } of reread()) {
        isCsv = batch.cells === 'text';
        if (isCsv && (this.#isDryRun || (parser.lacksRevisions && !this.#checksTimes))) break;
        for (const at of batch.lines.keys()) {
          const skimmed = this.#ids === null ? parser.skim(batch, at) : null;
          if (skimmed !== null && this.#disorderOf(parser, skimmed) !== null) return false;
          const suspect = skimmed === null ? this.#take(parser, batch, at) : null;
          if (suspect === null) continue;
          if (this.#ids === null && !suspect.line.isDerived) return false;
          if (!(await this.#order.isStored(suspect.line, suspect.error)))
            throw failureAt(parser.place(parser.number), suspect.error);
        }
      }
    } catch (error) {
      // CSV has no ACLs. The import meets the same fault, and reports it after the lines before it.
      const isLeft = error instanceof CommandFailure && (isCsv || this.#isDryRun) && !isCausedBy(error, OrderError);
      if (!isLeft) throw error;
    }
    return true;
  }

  [Symbol.dispose](): void {
    this.#order.revisions.database.close();
  }

  /** Returns an event that is out of order, unless an earlier line is known to have its id. */
  #take(parser: LineParser, batch: LineBatch, at: number): { line: ParsedEvent; error: OrderError } | null {
    const line = this.#parse(parser, batch, at);
    if (line !== null && 'metadata' in line && line.rebuild === undefined) this.#metadata.foresee(line, parser.number);
    if (line === null || !('event' in line) || this.#isDryRun) return null;
    if (this.#ids?.get(line.event.id + line.stream) === true) return null;
    this.#ids?.set(line.event.id + line.stream, true);
    const error = this.#disorderOf(parser, line);
    return error && { line, error };
  }

  #disorderOf(parser: LineParser, line: EventPlace): OrderError | null {
    if (this.#isDryRun) return null;
    try {
      if (this.#checksTimes) this.#order.times.next(parser.timeOf(line), parser.place(parser.number));
      this.#order.take(line);
    } catch (error) {
      if (error instanceof OrderError) return error;
      if (!(error instanceof EventLineError)) throw error;
    }
    return null;
  }

  #parse(parser: LineParser, batch: LineBatch, at: number): ReturnType<LineParser['take']> {
    try {
      return parser.take(batch, at);
    } catch (error) {
      if (!(error instanceof EventLineError)) throw error;
      if (this.#isDryRun || batch.lines[at]?.includes('"streamMetadata"') !== true) return null;
      throw failureAt(parser.place(parser.number), error);
    }
  }
}
