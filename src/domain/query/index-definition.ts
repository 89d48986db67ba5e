/**
 * Says which indexes a store has. Each member builds them by itself, from its stored events. Pure.
 *
 * Invariant: the newest event of {@link INDEXES_STREAM} has all that administrators have chosen.
 */
import { describeShare } from '../../lib/text/quantities.ts';
import { CAUSATION_KEYS, CORRELATION_KEYS } from './correlation-keys.ts';

export const INDEXES_STREAM = '$graveyar-indexes';
/** The data of this event is an {@link IndexChoices} as JSON. */
export const INDEXES_EVENT_TYPE = '$indexes-changed';

/** The values that an index maps to positions. */
export interface IndexedValues {
  readonly source: 'category' | 'event-id' | 'data' | 'metadata';
  /** The paths in the data or the metadata, as a search names them. Other sources have none. */
  readonly paths: readonly string[];
  /** Only events of these types have entries. Null stands for all types. */
  readonly types: readonly string[] | null;
}

export interface IndexDefinition extends IndexedValues {
  readonly name: string;
}

/** Correlation and causation ids share an index, so that the metadata is read only once. */
export const BUILT_IN_INDEXES: readonly IndexDefinition[] = [
  { name: 'category', source: 'category', paths: [], types: null },
  { name: 'event-id', source: 'event-id', paths: [], types: null },
  { name: 'correlation', source: 'metadata', paths: [...CORRELATION_KEYS, ...CAUSATION_KEYS], types: null },
];

export interface IndexChoices {
  /** Whether a built-in index is on, by its name. A missing one has the default of the engine. */
  readonly builtIn: Readonly<Record<string, boolean>>;
  readonly fields: readonly IndexDefinition[];
}

/** The choices of a store without an event in {@link INDEXES_STREAM}. */
export const NO_CHOICES: IndexChoices = { builtIn: {}, fields: [] };

/** Returns the indexes that a member is to have. */
export function chosenIndexes({ builtIn, fields }: IndexChoices, isOnByDefault: boolean): IndexDefinition[] {
  return [...BUILT_IN_INDEXES.filter(({ name }) => builtIn[name] ?? isOnByDefault), ...fields];
}

/** An index as one member has it. */
export interface IndexStatus extends IndexDefinition {
  /** Only a built-in index can be `off`. A `ready` index lacks at most the newest events. */
  readonly state: 'off' | 'building' | 'paused' | 'ready';
  /** Why the index is paused. In other states it is empty. */
  readonly reason: string;
  /** The index has all events below this position. */
  readonly end: number;
  readonly entries: number;
  /** Its size on disk. The newest entries are only in memory. */
  readonly bytes: number;
  /** An estimate of the time until the index is ready. It is set while its build advances. */
  readonly secondsLeft?: number | undefined;
}

/** The indexes of one member. */
export interface IndexList {
  /** The list includes the built-in indexes that are off. */
  readonly indexes: readonly IndexStatus[];
  /** The name of the member that has answered. */
  readonly member: string;
  /** The member has the events below this position. */
  readonly end: number;
  /** Whether the members are servers over one CQL database, and so share their indexes. */
  readonly sharesDatabase: boolean;
}

/** Says for people which values the index has. */
export function describeIndex({ name, source, paths, types }: IndexDefinition): string {
  if (source === 'category') return 'stream id up to the first -';
  if (source === 'event-id') return 'event id';
  if (name === 'correlation') return 'correlation and causation ids';
  return `${source} ${paths.join(', ')}${types === null ? '' : ` of ${types.join(', ')}`}`;
}

/** Says for people how far the index is, in a store that ends at `storeEnd`. */
export function describeState({ state, end, reason, secondsLeft }: IndexStatus, storeEnd: number): string {
  if (state === 'off' || state === 'ready') return state;
  const progress = `${state} (${describeShare(end, storeEnd, secondsLeft)})`;
  return reason === '' ? progress : `${progress}: ${reason}`;
}

/** Returns the size of an index, in the words of `format`. */
export function describeSize({ entries, bytes }: IndexStatus, format: (bytes: number) => string): string {
  return entries > 0 && bytes === 0 ? 'only in memory' : format(bytes);
}
