/**
 * The simplest possible store: a list of events with linear search, to compare real stores with.
 * Shares no logic with src: it implements queries again.
 */
import type { Append, AppendCondition, StreamAppend, StreamHead } from '../../../src/domain/append.ts';
import type { EventId, ProposedEvent } from '../../../src/domain/event.ts';
import type { Query } from '../../../src/domain/query/query.ts';
import { KEEP_ALL } from '../../../src/domain/removal/retention.ts';
import type { Retention } from '../../../src/domain/removal/retention.ts';

export interface ModelEvent {
  readonly streamId: string;
  readonly revision: number;
  readonly position: number;
  readonly event: ProposedEvent;
}

export class ModelStore {
  /** By position. */
  readonly events: ModelEvent[] = [];

  /** Implements the view for `decide` by searching all events. */
  stream(streamId: string): { head: StreamHead; revisionOf: (id: EventId) => number | undefined } | undefined {
    const mine = this.events.filter((one) => one.streamId === streamId);
    const first = mine[0];
    const last = mine.at(-1);
    if (first === undefined || last === undefined) return undefined;
    return {
      head: { streamNumber: first.position, lastRevision: last.revision, lastPosition: last.position },
      revisionOf: (id) => mine.find((one) => one.event.id === id)?.revision,
    };
  }

  retention(): Retention {
    return KEEP_ALL;
  }

  document(): null {
    return null;
  }

  conditionMatch(condition: AppendCondition): number | null {
    const after = condition.afterPosition ?? -1;
    return this.events.find((one) => one.position > after && matches(condition.query, one.event))?.position ?? null;
  }

  /** An outline of the correct answer to an append. */
  expected(append: Append): unknown {
    const overlaps = append.streams.map((part) => this.overlap(part));
    const conflict = overlaps.find((overlap) => overlap === 'conflict');
    const known = overlaps.filter((overlap) => typeof overlap === 'object');
    if (conflict !== undefined || (known.length > 0 && known.length < overlaps.length)) {
      return expectRejected('EVENT_ID_CONFLICT');
    }
    if (known.length > 0) return { duplicate: known };
    for (const part of append.streams) {
      const last = this.stream(part.streamId)?.head.lastRevision ?? -1;
      const { expectedVersion: version } = part;
      const holds =
        version.kind === 'any' ||
        (version.kind === 'no-stream' && last === -1) ||
        (version.kind === 'stream-exists' && last >= 0) ||
        (version.kind === 'revision' && last === version.revision);
      if (!holds) return expectRejected('WRONG_EXPECTED_VERSION');
    }
    if ((append.condition?.afterPosition ?? -1) >= this.events.length) return expectRejected('BEYOND_END');
    if (append.condition !== null && this.conditionMatch(append.condition) !== null) {
      return expectRejected('APPEND_CONDITION_FAILED');
    }
    let position = this.events.length;
    return {
      accepted: append.streams.map((part) => {
        const place = [part.streamId, (this.stream(part.streamId)?.head.lastRevision ?? -1) + 1, position];
        position += part.events.length;
        return place;
      }),
    };
  }

  /** Appends the events if {@link expected} accepts them. */
  append(append: Append): { kind: 'accepted' | 'duplicate' | 'rejected' } {
    const outline = this.expected(append) as Record<string, unknown>;
    if (outline['duplicate'] !== undefined) return { kind: 'duplicate' };
    if (outline['accepted'] === undefined) return { kind: 'rejected' };
    for (const part of append.streams) {
      for (const event of part.events) {
        const revision = (this.stream(part.streamId)?.head.lastRevision ?? -1) + 1;
        this.events.push({ streamId: part.streamId, revision, position: this.events.length, event });
      }
    }
    return { kind: 'accepted' };
  }

  private overlap(part: StreamAppend): object | 'conflict' | 'none' {
    const mine = this.events.filter((one) => one.streamId === part.streamId).map((one) => one.event.id);
    const wanted = part.events.map((event) => event.id);
    if (!wanted.some((id) => mine.includes(id))) return 'none';
    const start = mine.indexOf(wanted[0] ?? '');
    if (start < 0 || mine.slice(start, start + wanted.length).join() !== wanted.join()) return 'conflict';
    return { streamId: part.streamId, firstRevision: start, lastRevision: start + wanted.length - 1 };
  }
}

function expectRejected(code: string): unknown {
  return { rejected: code };
}

function matches(query: Query, event: ProposedEvent): boolean {
  for (const item of query.items) {
    const typeFits = item.types.length === 0 || item.types.some((type) => type === event.type);
    const tagsFit = !item.tags.some((tag) => !event.tags.some((own) => own === tag));
    // The model knows only fields at the top of valid data.
    const fieldsFit = (item.data ?? []).every(({ key, value }) => {
      const data = JSON.parse(Buffer.from(event.data).toString()) as Record<string, unknown>;
      return key.some((name) => String(data[name]) === value);
    });
    if (typeFits && tagsFit && fieldsFit) return true;
  }
  return false;
}
