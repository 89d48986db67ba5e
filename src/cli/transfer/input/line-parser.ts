/**
 * Parses the lines of one import, in order: counts them, and derives the ids that they lack.
 */
import { CommandFailure } from '../../../exit/failure.ts';
import { EventLineError, parseEventLine } from '../../events/event-line.ts';
import type { EventLine } from '../../events/event-line.ts';
import { LineIds } from '../line-ids.ts';
import type { LineBatch } from './line-source.ts';
import { parseMetadataLine } from '../metadata-line.ts';
import type { MetadataLine } from '../metadata-line.ts';

/** Takes the lines. A method throws EventLineError to refuse one. */
export interface LineHandler {
  /** `isDerived`: the line has no id. */
  event(line: EventLine, text: string, isDerived: boolean): void;
  metadata(line: MetadataLine, text: string): void;
}

export class LineParser {
  readonly #ids: LineIds;
  readonly #handler: LineHandler;
  #unit = 'line';
  #isDerived = false;
  /** The number of the last line, from 1. */
  number = 0;

  /** `name`: the name of the source, from which ids are derived. */
  constructor(name: string, handler: LineHandler) {
    this.#ids = new LineIds(name);
    this.#handler = handler;
  }

  /** Names a line in a message. */
  place(number: number): string {
    return `${this.#unit} ${number}`;
  }

  /** Passes the next line of the batch to the handler. Throws CommandFailure when it is invalid. */
  take(text: string, { unit }: LineBatch): void {
    this.#unit = unit ?? 'line';
    this.#isDerived = false;
    this.number += 1;
    if (text.trim() === '') return;
    try {
      const metadata = parseMetadataLine(text, this.#idOfLine);
      if (metadata === null) this.#handler.event(parseEventLine(text, this.#idOfLine), text, this.#isDerived);
      else this.#handler.metadata(metadata, text);
    } catch (error) {
      if (!(error instanceof EventLineError)) throw error;
      throw new CommandFailure(`${this.place(this.number)}: ${error.message}`);
    }
  }

  readonly #idOfLine = (stream: string, text: string): string => {
    this.#isDerived = true;
    return this.#ids.next(stream, text);
  };
}
