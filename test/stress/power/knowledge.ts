/**
 * Everything that clients have sent to one store, and that the store has told them. It only grows,
 * so whatever was seen before a power loss is demanded after each later one.
 */
import { hash } from 'node:crypto';
import type { RecordedEvent } from '../../../src/client/index.ts';
import { Violation } from './violation.ts';

export type Placed = Pick<RecordedEvent, 'id' | 'streamId' | 'revision' | 'position'>;

/** A doomed stream gets this many events before its removal. */
export const DOOMED_EVENTS = 6;

/** Each kind of removal hides the revisions below `hides`, and erases those below `erases`. */
export const REMOVALS = {
  delete: { hides: DOOMED_EVENTS, erases: 0 },
  tombstone: { hides: DOOMED_EVENTS, erases: 0 },
  truncate: { hides: 4, erases: 0 },
  'erase-events': { hides: 0, erases: 3 },
  'erase-stream': { hides: DOOMED_EVENTS, erases: DOOMED_EVENTS },
};

/** What happens to a doomed stream, and how far that has got. */
export interface Fate {
  readonly kind: keyof typeof REMOVALS;
  /** Only the events that are to be erased have this text, in their data and as a tag. */
  readonly marker: string;
  /** A removal that was only `sent` may or may not take effect. */
  step: 'appending' | 'sent' | 'acknowledged' | 'erased';
  /** The position of an acknowledged erasure. */
  erasure?: number;
}

/** The projection reads the streams with the first prefix, and writes those with the second. */
export const [FED, EMITTED] = ['fed-', 'out-'];

/** Names an event in a message. */
export function describeEvent({ revision, streamId, id }: Placed): string {
  return `${revision}@${streamId} ${id}`;
}

/** What the clients of one store know. */
export class Knowledge {
  /** The events that were acknowledged or read, by position. */
  readonly events = new Map<number, Placed>();
  /** The streams that are to be removed, by name. */
  readonly doomed = new Map<string, Fate>();
  /** The ids of the events that the consumer group has delivered. */
  readonly delivered = new Set<string>();
  /** The most events that the archive was said to have. */
  archivedEvents = 0;
  readonly #digests = new Map<string, string>();

  sent(id: string, data: Uint8Array): void {
    this.#digests.set(id, hash('md5', data));
  }

  /** Notes where an event is. Throws if its position had another one. */
  placed({ id, streamId, revision, position }: Placed): void {
    const event = { id, streamId, revision, position };
    const before = this.events.get(position) ?? event;
    if (describeEvent(before) !== describeEvent(event)) {
      throw new Violation(`position ${position} had ${describeEvent(before)}, and now has ${describeEvent(event)}`);
    }
    this.events.set(position, before);
  }

  /** Notes an event that any read has returned. Throws if it is not what was sent. */
  saw(event: RecordedEvent): void {
    this.placed(event);
    const isFromServer = event.streamId.startsWith(EMITTED) || event.streamId.startsWith('$');
    if (event.erased || isFromServer || this.#digests.get(event.id) === hash('md5', event.data)) return;
    throw new Violation(`${describeEvent(event)} has data that nobody has sent`);
  }

  /** The markers of the erasures that were reported as done. */
  erasedMarkers(): string[] {
    return [...this.doomed.values()].filter(({ step }) => step === 'erased').map(({ marker }) => marker);
  }
}
