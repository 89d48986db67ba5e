/**
 * Finds out whether a stream has lost more since a moment than its limits of that moment remove.
 *
 * An earlier undo, even an interrupted one, has appended copies of events. Only the first event
 * with an id counts, the _original_, and it is erased if any of its copies is. But a copy that is
 * still readable keeps its content, because an erasure by tag also covers all removed events of a
 * stream, whatever they have. The same holds for erased fields.
 *
 * Invariant: an equal id alone never brings back an event from before the moment, because
 * applications use the ids of a deleted stream again. Only the mark of an undo does that.
 */
import type { DatabaseSync, StatementSync } from 'node:sqlite';
import { deserialize, serialize } from 'node:v8';
import { hasContent, withoutContent } from '../../domain/event.ts';
import type { ProposedEvent, RecordedEvent } from '../../domain/event.ts';
import { afterLoss } from '../../domain/removal/erase-fields.ts';
import type { ErasedFields } from '../../domain/removal/erased-fields.ts';
import type { Erasure } from '../../domain/removal/erasure.ts';
import { visibleFrom } from '../../domain/removal/retention.ts';
import type { VisibleFrom } from '../../domain/removal/retention.ts';
import type { StreamHistory } from './earlier-undos.ts';

export interface Loss {
  /** Whether the archive has a removed event that the old limits would have kept. */
  readonly isLost: boolean;
  /** The originals that were readable at the moment, or were appended later. */
  readonly events: number;
  /** The later events that the store has reclaimed before they were archived. */
  readonly lacking: number;
  /** The copies that have content although an earlier event with their id is erased. */
  readonly unerased: number;
  /** Whether it completes an undo that was not finished at the moment, nor later. */
  readonly completesUndo: boolean;
  /** Whether originals were appended while the stream lacked events. */
  readonly isWrittenSince: boolean;
  /** Whether some originals may be copies of an interrupted undo, which belong further ahead. */
  readonly isOrderUnsure: boolean;
}

/** `copy` has the content of a copy that follows an erased event with its id. */
const TABLES = `CREATE TABLE events (stream, revision, id, position, createdAt, erased, isKnown, copy,
    PRIMARY KEY (stream, revision)) WITHOUT ROWID; CREATE INDEX ids ON events (stream, id);
  CREATE TABLE deletions (stream, below, PRIMARY KEY (stream, below)) WITHOUT ROWID;
  CREATE TABLE erasedFields (stream, id, fields, PRIMARY KEY (stream, id, fields)) WITHOUT ROWID`;
const OWN = 'FROM events WHERE stream = ?1';
const BY_ID = 'FROM events INDEXED BY ids WHERE stream = ?1';
const DELETIONS = 'FROM deletions WHERE stream = ?1';
const IN_RANGE = 'WHERE stream = ?1 AND revision BETWEEN ?2 AND ?3 AND position < ?4';
const SQL = {
  add: 'INSERT INTO events VALUES (?, ?, ?, ?, ?, ?, ?, ?)',
  addDeletion: 'INSERT OR IGNORE INTO deletions VALUES (?, ?)',
  addErasure: `UPDATE events SET erased = max(erased, ?5), copy = NULL ${IN_RANGE}`,
  addFields: `INSERT OR IGNORE INTO erasedFields SELECT stream, id, ?5 FROM events ${IN_RANGE}`,
  fields: 'SELECT fields FROM erasedFields WHERE stream = ?1 AND id = ?2',
  earlier: `SELECT max(erased) AS value ${BY_ID} AND id = ?2`,
  // An undo ends with the copy of the newest original.
  isUnfinished: `SELECT NOT EXISTS (SELECT 1 ${BY_ID} AND id = newest.id AND revision BETWEEN ?3 AND ?4) AS value
    FROM (SELECT id ${OWN} AND revision >= ?2 AND revision < ?3 GROUP BY id ORDER BY min(revision) DESC LIMIT 1) newest`,
  trim: `DELETE ${OWN} AND (revision < ?2 OR (revision < ?3 OR createdAt < ?4) AND revision < ?5)`,
  unerased: `SELECT count(copy) AS value ${OWN} AND id IN (SELECT id ${OWN} AND erased)`,
  erase: `UPDATE events AS one
    SET erased = id IN (SELECT id ${OWN} AND erased),
      copy = (SELECT copy ${BY_ID} AND id = one.id AND revision >= ?2 AND createdAt >= ?3)
    WHERE stream = ?1 AND id IN (SELECT id ${OWN} AND erased UNION SELECT id FROM erasedFields WHERE stream = ?1)`,
  // This finds the last deletion after which all earlier events returned before the next one.
  lastWhole: `SELECT max(below) AS value FROM (SELECT below, lead(below, 1, 1e18) OVER (ORDER BY below) AS next
    ${DELETIONS}) WHERE below <= (SELECT max(revision) ${OWN} GROUP BY id ORDER BY 1 LIMIT 1)
    AND NOT EXISTS (SELECT id ${OWN} AND revision < below EXCEPT SELECT id ${OWN} AND revision BETWEEN below AND next - 1)`,
  beginsOlder: `SELECT below > (SELECT min(revision) ${OWN}) AS value ${DELETIONS}
    AND below = (SELECT min(revision) ${BY_ID} AND id = (SELECT id ${OWN} AND revision = ?2))
    AND (?3 OR (SELECT isKnown ${OWN} AND revision = below))`,
  dropCopies: `DELETE ${OWN} AND revision NOT IN (SELECT min(revision) ${OWN} GROUP BY id)`,
  knownLate: `SELECT 1 AS value ${OWN} AND isKnown AND revision > (SELECT min(revision) ${OWN} AND NOT isKnown)`,
  count: `SELECT count(*) AS value ${OWN} AND revision >= ?2`,
  first: `SELECT min(revision) AS value ${OWN}`,
  oldestKept: `SELECT * FROM (SELECT revision, createdAt ${OWN} AND createdAt >= ?2 ORDER BY revision DESC LIMIT ?3)
    ORDER BY revision LIMIT 1`,
  find: `SELECT erased, copy ${OWN} AND revision = ?2`,
};

export class LostEvents {
  readonly #sql: Record<keyof typeof SQL, StatementSync>;

  constructor(database: DatabaseSync) {
    database.exec(TABLES);
    const prepared = Object.entries(SQL).map(([name, text]) => [name, database.prepare(text)] as const);
    this.#sql = Object.fromEntries(prepared) as Record<keyof typeof SQL, StatementSync>;
  }

  /** Takes events of the archive. */
  add(events: readonly RecordedEvent[]): void {
    for (const event of events) {
      const { streamId, revision, id, position, createdAt, erased, erasedFields } = event;
      const { type, contentType, data, metadata, tags } = event;
      const key = Buffer.from(streamId);
      const earlier = this.#value('earlier', key, id);
      const hasLost = earlier === 1 || (earlier !== null && this.#sql.fields.get(key, id) !== undefined);
      const content = { id, type, contentType, data, metadata, tags, ...(erasedFields && { erasedFields }) };
      const copy = hasLost && hasContent(event) ? serialize(content) : null;
      this.#sql.add.run(
        key,
        revision,
        id,
        position,
        createdAt,
        Number(erased === true),
        Number(earlier !== null),
        copy,
      );
      if (erasedFields) this.#sql.addFields.run(key, revision, revision, position + 1, JSON.stringify(erasedFields));
    }
  }

  /** Returns whether the stream has had an event with this id. */
  knows(streamId: string, id: string): boolean {
    return this.#value('earlier', Buffer.from(streamId), id) !== null;
  }

  /** Takes a deletion of the events below this revision. */
  addDeletion(streamId: string, below: number): void {
    this.#sql.addDeletion.run(Buffer.from(streamId), below);
  }

  /** Takes an erasure of another lineage, which has the same events below the position `shared`. */
  addErasure({ streamId, ranges, fields }: Omit<Erasure, 'reason'>, shared: number): void {
    for (const [from, to] of ranges) {
      const range = [Buffer.from(streamId), from, to, shared];
      this.#sql.addErasure.run(...range, Number(fields === undefined));
      if (fields !== undefined) this.#sql.addFields.run(...range, JSON.stringify(fields));
    }
  }

  /**
   * Call it once for a stream, after all its events. `from` says what was readable at the moment.
   * An event is lost if it is missing at any of the `times`.
   */
  of(stream: StreamHistory, from: VisibleFrom, times: readonly number[]): Loss {
    const { streamId, past, now, erasedBelow, undos } = stream;
    const key = Buffer.from(streamId);
    const countFrom = (revision: number): number => this.#value('count', key, revision) ?? 0;
    const firstLater = Math.max(past.lastRevision + 1, erasedBelow, now.retention.skippedBelow ?? 0);
    const lacking = now.lastRevision + 1 - firstLater - countFrom(firstLater);
    const hasGaps = countFrom(0) <= now.lastRevision;
    const unfinished = this.#unfinishedUndo(key, stream, past.lastRevision);
    const completesUndo = this.#unfinishedUndo(key, stream, now.lastRevision) !== undefined;
    const returned = Math.min(undos.from ?? Infinity, unfinished?.from ?? Infinity);
    this.#sql.trim.run(key, erasedBelow, from.revision, from.createdAt, returned);
    const unerased = this.#value('unerased', key) ?? 0;
    const readable = visibleFrom(now.retention, now.lastRevision, Math.min(...times));
    this.#sql.erase.run(key, readable.revision, readable.createdAt);
    const isReordered = this.#followLastWhole(key, hasGaps);
    this.#sql.dropCopies.run(key);
    const { maxAge, maxCount } = past.retention;
    const isLost = times.some((time) => {
      const oldest = this.#sql.oldestKept.get(key, time - (maxAge ?? time), BigInt(maxCount ?? -1));
      if (oldest === undefined) return false;
      const visible = visibleFrom(now.retention, now.lastRevision, time);
      return Number(oldest['revision']) < visible.revision || Number(oldest['createdAt']) < visible.createdAt;
    });
    const lacksReturned = Math.max(returned, erasedBelow) < (this.#value('first', key) ?? 0);
    const isOrderUnsure = !isReordered && (lacksReturned || this.#value('knownLate', key) !== null);
    const isWrittenSince = countFrom(unfinished?.firstCopy ?? undos.mistakeAt ?? Infinity) > 0 && !isReordered;
    return { isLost, events: countFrom(0), lacking, unerased, completesUndo, isWrittenSince, isOrderUnsure };
  }

  /** Returns those of the events that {@link of} has counted. */
  originals(events: readonly RecordedEvent[]): RecordedEvent[] {
    return events.flatMap((event) => {
      const { streamId, revision, position, createdAt } = event;
      const key = Buffer.from(streamId);
      const { erased, copy } = this.#sql.find.get(key, revision) ?? {};
      if (copy instanceof Uint8Array)
        return { ...(deserialize(copy) as ProposedEvent), streamId, revision, position, createdAt };
      if (erased !== 0) return erased === undefined ? [] : withoutContent(event);
      const lost = this.#sql.fields.all(key, event.id).map(({ fields }) => JSON.parse(String(fields)) as ErasedFields);
      return lost.reduce((left, fields) => afterLoss(left, fields), event);
    });
  }

  /** Returns the undo that had begun at the moment, unless it has ended by this revision. */
  #unfinishedUndo(key: Buffer, { undos: { begun } }: StreamHistory, revision: number): typeof begun {
    if (begun === undefined) return undefined;
    return this.#value('isUnfinished', key, begun.from, begun.firstCopy, revision) === 1 ? begun : undefined;
  }

  /**
   * An undo may have returned events without originals here, because releases before 0.8.0 leave no
   * mark, and archives are pruned. If its copies are complete, they have the right order, so this
   * drops all earlier events. In an archive without gaps, only a known id can begin such copies.
   */
  #followLastWhole(key: Buffer, hasGaps: boolean): boolean {
    const below = this.#value('lastWhole', key);
    if (below === null || this.#value('beginsOlder', key, below, Number(hasGaps)) !== 1) return false;
    this.#sql.trim.run(key, below, 0, 0, 0);
    return true;
  }

  #value(query: keyof typeof SQL, ...values: readonly (Buffer | string | number)[]): number | null {
    return (this.#sql[query].get(...values)?.['value'] ?? null) as number | null;
  }
}
