/**
 * Notes how far the output of each projection of the source goes, while the events are copied. So
 * the last step need not search the store for that output.
 *
 * Invariant: the tags cover all copied events, or there are none. They have no content of events.
 */
import type { RecordedEvent } from '../../../../domain/event.ts';
import type { MoveCheckpoint } from '../move-checkpoint.ts';
import { isAhead, parseTag, tagMembers } from './projection-records.ts';
import type { CheckpointTag } from './projection-records.ts';

/** Every checkpoint of the move has the tags. Beyond these limits, the last step searches. */
const TAGS_MAX = 2000;
const CHARACTERS_MAX = 128 * 1024;
const VERSION = /^\d+(?::-?\d+){0,3}$/u;

/** Whether some copied events are not covered by tags. Release 0.5.0 notes no tags. */
export function lacksOutput(checkpoint: MoveCheckpoint | null): boolean {
  return checkpoint !== null && checkpoint.events !== (checkpoint.output?.events ?? 0);
}

export class OutputTags {
  /** The furthest tag of each version of a projection. A tag of an unknown format is null. */
  #tags: Map<string, CheckpointTag | null> | null = null;

  constructor(checkpoint: MoveCheckpoint) {
    if (!lacksOutput(checkpoint)) this.#tags = new Map(checkpoint.output?.tags.map((one) => [one.$v, parseTag(one)]));
  }

  /** Takes an event that is copied. */
  add(event: RecordedEvent): void {
    if (this.#tags === null) return;
    const members = tagMembers(event);
    const { $v } = members;
    if (typeof $v !== 'string' || !VERSION.test($v)) return;
    const [tag, known] = [parseTag(members), this.#tags.get($v)];
    if (known !== null && (tag === null || isAhead(tag, known ?? null))) this.#tags.set($v, tag);
    if (this.#tags.size > TAGS_MAX) this.#tags = null;
  }

  /** Returns the member for a checkpoint that has this many events. */
  toSave(events: number): MoveCheckpoint['output'] {
    if (this.#tags === null) return undefined;
    const tags = Array.from(this.#tags, ([$v, tag]) => ({
      $v,
      ...(tag?.position
        ? { $c: tag.position.commit, $p: tag.position.prepare }
        : { $s: Object.fromEntries(tag?.revisions ?? []) }),
    }));
    return JSON.stringify(tags).length > CHARACTERS_MAX ? undefined : { events, tags };
  }
}
