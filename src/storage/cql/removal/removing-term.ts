/**
 * What erasing and reclaiming need of the term in which they run. Types only.
 */
import type { CommitOutcome } from '../../ports/store.ts';
import type { CqlTables } from '../control-table.ts';
import type { CqlReader } from '../cql-reader.ts';
import type { FencedLog } from '../log/fenced-log.ts';
import type { LogPages } from '../log/log-pages.ts';
import type { Ask } from '../until-answered.ts';
import type { IntentLog } from './intent-log.ts';

export interface RemovingTerm {
  /** Aborted when the term is over. */
  readonly over: AbortSignal;
  /** Rejects when the term is over. */
  readonly ask: Ask;
  readonly log: Pick<FencedLog, 'epoch' | 'next' | 'holds'>;
  readonly intentLog: IntentLog;
  /** The id of the group that may still be committed. Null means that there is none. */
  readonly committing: string | null;
  /**
   * The number of events that the newest mark of this term covers, or 0 before the first mark. No
   * leader writes the indexes of these events with a higher stamp. The indexes of later events
   * always get a higher stamp.
   */
  readonly markedEnd: number;
  /** Saves a mark if all indexes are written. Otherwise the next commit does. */
  saveMark(): Promise<unknown>;
  /** Runs a conditional write between two commits. Unless it is committed, the term ends. */
  inTurn(write: () => Promise<CommitOutcome>): Promise<CommitOutcome>;
  end(cause: unknown): void;
}

/** The database as removal sees it: nothing comes from memory, which may have older pages. */
export interface RemovalDatabase {
  readonly term: RemovingTerm;
  readonly tables: CqlTables;
  readonly pages: LogPages;
  readonly reader: CqlReader;
}
