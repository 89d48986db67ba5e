/**
 * Prints events to standard output as they arrive: aligned columns for people, or one JSON object
 * per line for programs.
 */
import { Buffer } from 'node:buffer';
import type { RecordedEvent } from '../../domain/event.ts';
import { fieldNames } from '../../domain/removal/erased-fields.ts';
import { formatEventLine } from '../../tools/import-export/event-line.ts';
import { oneLine } from '../table.ts';
import { write } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';

/** Prints one event after the other. */
export interface EventPrinter {
  print(event: RecordedEvent): Promise<void>;
}

const DEFAULT_WIDTH = 160;
const PREVIEW_BYTES = 1024;

/** Creates a printer. Without `json`, it prints a heading before the first event. */
export function createEventPrinter(terminal: Terminal, json: boolean): EventPrinter {
  const { stdout } = terminal;
  if (json) return { print: (event) => write(stdout, `${formatEventLine(event)}\n`) };
  const width = stdout.columns ?? DEFAULT_WIDTH;
  let heading = `${'position'.padStart(10)}  ${'revision'.padStart(8)}  ${'created'.padEnd(24)}  ${'stream'.padEnd(20)}  ${'type'.padEnd(20)}  data\n`;
  return {
    async print(event) {
      const line = [
        String(event.position).padStart(10),
        String(event.revision).padStart(8),
        new Date(event.createdAt / 1000).toISOString(),
        oneLine(event.streamId, 60).padEnd(20),
        oneLine(event.type, 60).padEnd(20),
        ...(event.erasedFields ? [`(erased: ${fieldNames(event.erasedFields).join(', ')})`] : []),
        event.erased === true ? '(erased)' : preview(event.data),
      ].join('  ');
      await write(stdout, `${heading}${oneLine(line, width).trimEnd()}\n`);
      heading = '';
    },
  };
}

/** Returns the beginning of the data if it is text, otherwise its size. */
function preview(data: Uint8Array): string {
  const text = Buffer.from(data.buffer, data.byteOffset, Math.min(data.length, PREVIEW_BYTES)).toString();
  return text.slice(0, -1).includes('\ufffd') ? `(${data.length} bytes)` : text;
}
