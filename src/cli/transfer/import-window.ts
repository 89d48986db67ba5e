/**
 * Groups the events of a window of lines by stream, in the order of the lines, and divides them
 * into appends. Does not send them.
 */
import type { ProposedEvent } from '../../domain/event.ts';
import { EventLineError } from '../events/event-line.ts';
import type { MetadataLine } from './metadata-line.ts';

/** An event, with the number of its line, from 1. */
export interface ImportedLine {
  readonly number: number;
  readonly event: ProposedEvent;
  /** The id that the first release derived for it, while the import looks for such ids. */
  readonly formerId: string | null;
}

const APPEND_EVENTS = 1000;
const APPEND_BYTES = 1024 * 1024;

/** Whether an import puts this many events and bytes into one append. */
export function fitsAppend(events: number, bytes: number): boolean {
  return events <= APPEND_EVENTS && bytes <= APPEND_BYTES;
}

export class ImportWindow {
  readonly #streams = new Map<string, Map<string, ImportedLine>>();
  /** Lines that exactly repeat an earlier line of the window, including its id. */
  repeated = 0;
  events = 0;
  characters = 0;
  /** By stream: its last metadata. Earlier limits must not remove the events of later lines. */
  readonly metadata = new Map<string, { readonly number: number; readonly line: MetadataLine }>();

  /**
   * Adds the event of a line. Throws EventLineError when the stream has a different event with the
   * same id.
   */
  add(stream: string, line: ImportedLine, characters: number): void {
    const { event } = line;
    let lines = this.#streams.get(stream);
    if (lines === undefined) {
      lines = new Map<string, ImportedLine>();
      this.#streams.set(stream, lines);
    }
    const earlier = lines.get(event.id);
    if (earlier === undefined) {
      lines.set(event.id, line);
      this.events += 1;
      this.characters += characters;
    } else if (isSame(earlier.event, event)) this.repeated += 1;
    else throw new EventLineError(`line ${earlier.number} has a different event with the same "id" in the same stream`);
  }

  /** Adds a line that sets metadata. */
  setMetadata(line: MetadataLine, number: number, characters: number): void {
    this.metadata.set(line.stream, { number, line });
    this.characters += characters;
  }

  /** Whether events are left for {@link takeRound}. */
  get hasEvents(): boolean {
    return this.#streams.size > 0;
  }

  /**
   * Removes and yields the next append of each stream. The result depends only on the lines, so a
   * repeated import makes the same appends.
   */
  *takeRound(): Generator<readonly [stream: string, append: readonly ImportedLine[]], void, undefined> {
    for (const [stream, lines] of this.#streams) {
      const append: ImportedLine[] = [];
      let bytes = 0;
      for (const line of lines.values()) {
        bytes += line.event.data.length + line.event.metadata.length;
        if (append.length > 0 && !fitsAppend(append.length + 1, bytes)) break;
        append.push(line);
      }
      if (append.length === lines.size) this.#streams.delete(stream);
      else for (const { event } of append) lines.delete(event.id);
      yield [stream, append];
    }
  }
}

function isSame(one: ProposedEvent, other: ProposedEvent): boolean {
  const { type, contentType, tags, data, metadata } = one;
  return (
    type === other.type &&
    contentType === other.contentType &&
    tags.join('\0') === other.tags.join('\0') &&
    Buffer.compare(data, other.data) === 0 &&
    Buffer.compare(metadata, other.metadata) === 0
  );
}
