/**
 * Says what an export or an import cannot carry over, and names the streams that this concerns.
 */
import type { RecordedEvent } from '../../domain/event.ts';
import { decodeRetention } from '../../domain/removal/retention.ts';
import { isSystemStream, subjectOf } from '../../domain/removal/stream-metadata.ts';
import { isSystemEvent } from '../../domain/system-events.ts';

/** Streams that a note names; it only counts the others. */
const NAMED_MAX = 5;

const NOTES = {
  renumbered:
    'streams with removed events begin at revision 0 after an import, and do not exist while they are empty, unless export and import use --keep-revisions',
  aging: 'the maximum age of events counts from the time of the import, unless the import uses --keep-times',
  changed: 'streams changed during the export, and the file may lack the change; export again, or use --resume',
  hidden: 'the file misses the erasures and deletions of streams that this user may no longer read',
  reserved:
    'streams that were created by release 5c81a1b have names that are now reserved; rename them in the file before an import',
  closed:
    'if this user may not read the ACL of a stream, only administrators can access that stream after an import; to keep the ACL, export as a user with the action "backup"',
} as const;

/** The notes of one export or import. */
export class StreamNotes {
  readonly #streams = new Map<keyof typeof NOTES, { count: number; readonly named: string[] }>();
  readonly #others = new Set<string>();

  /** Takes each exported event, and those of system streams. */
  take(event: RecordedEvent): void {
    if (!isSystemStream(event.streamId)) return;
    if (!isSystemEvent(event) && event.revision === 0) this.add('reserved', event.streamId);
    const stream = isSystemEvent(event) ? subjectOf(event.streamId) : null;
    if (stream === null || isSystemStream(stream)) return;
    const { state, removedBelow, removedBefore, maxCount, maxAge } = decodeRetention(event.metadata);
    if (state === 'tombstoned') return;
    if (removedBelow + removedBefore > 0 || (maxCount ?? maxAge) !== null) this.add('renumbered', stream);
    if (maxAge !== null) this.add('aging', stream);
  }

  add(note: keyof typeof NOTES, stream: string): void {
    const streams = this.#streams.getOrInsert(note, { count: 0, named: [] });
    if (++streams.count <= NAMED_MAX) streams.named.push(JSON.stringify(stream));
  }

  say(text: string): void {
    this.#others.add(text);
  }

  get all(): readonly string[] {
    const counted = this.#streams.entries().map(([note, { count, named }]) => {
      const more = count > NAMED_MAX ? ` and ${count - NAMED_MAX} more` : '';
      return `${NOTES[note]}; this may concern ${named.join(', ')}${more}`;
    });
    return [...counted, ...this.#others];
  }
}
