/**
 * Parked events of a consumer group, as the SDK shows them.
 */
import type { ParkedFilter } from '../../domain/consumer-group.ts';
import { selectionProblem } from '../../domain/validate/validate-selection.ts';
import type { ParkedEvent as ParkedMessage, UnparkRequest } from '../../wire/gen/graveyar/v1/consumer_groups.ts';
import { RecordedEvent as RecordedMessage } from '../../wire/gen/graveyar/v1/event_store.ts';
import { RequestReader } from '../../wire/request-reader.ts';
import { checkBoolean, checkKeys, checkList, checkText, checkWhole, invalid } from '../arguments.ts';
import { timeMessage } from '../read/request-fields.ts';
import type { ReadTime } from '../read/request-fields.ts';
import { readEvent } from '../read/recorded-event.ts';
import type { RecordedEvent } from '../read/recorded-event.ts';

/** A parked event. */
export interface ParkedEvent {
  /** Identifies it among the parked events of its consumer group. */
  readonly id: number;
  /** Null: it was deleted or truncated, or has expired. */
  readonly event: RecordedEvent | null;
  /** How often it was delivered. */
  readonly attempts: number;
  /** Why it was parked. */
  readonly reason: string;
  readonly parkedAt: Date;
}

/** Which parked events to replay or discard. If it is empty, a replay takes all events. */
export interface ParkedSelection extends ParkedFilter {
  /** Selects all parked events. A discard needs either this or a condition. */
  readonly all?: boolean;
  /** An empty list selects none. */
  readonly ids?: readonly number[];
  /** Selects the events that were parked before this time. */
  readonly before?: ReadTime;
  /** Lets a discard replay the held events that no failed event precedes then, as a replay does. */
  readonly releaseHeld?: boolean;
}

/** How many parked events have one reason. */
export interface ParkedCount {
  readonly reason: string;
  readonly count: number;
}

/** The keys of a {@link ParkedFilter}. */
export const PARKED_FILTER_KEYS = ['stream', 'type', 'reason'] as const;

/** Decodes a parked event. */
export function parkedEventOf({ event, parkedAt, ...rest }: ParkedMessage): ParkedEvent {
  return { ...rest, event: event === undefined ? null : eventOf(event), parkedAt: new Date(parkedAt / 1000) };
}

/** The message of a selection. Throws InvalidArgumentError. */
export function selectionMessage(selection: ParkedSelection, discard: boolean): Omit<UnparkRequest, 'group'> {
  checkKeys(selection, ['all', 'ids', 'before', 'releaseHeld', ...PARKED_FILTER_KEYS], 'selection');
  const [unset] = Object.entries(selection).find(([, value]) => value === undefined) ?? [];
  // An undefined variable must not select all events by accident.
  if (unset !== undefined) throw invalid(`selection.${unset}`, 'is undefined', 'a value, or omitting the key');
  const { ids = [], before, releaseHeld = false } = selection;
  const all = checkBoolean(selection.all ?? false, 'selection.all');
  const filter = parkedFilterOf(selection);
  const hasCondition = selection.ids !== undefined || before !== undefined || filter !== undefined;
  const problem = selectionProblem({ all, hasCondition, discard });
  if (problem !== null) throw invalid('selection', ...problem);
  return {
    selection: {
      ids: checkList(ids, 'selection.ids', (id, field) => checkWhole(id, field)),
      before: before === undefined ? undefined : timeMessage(before, 'selection.before'),
      all,
    },
    filter,
    discard,
    releaseHeld: checkBoolean(releaseHeld, 'selection.releaseHeld'),
  };
}

/** The conditions that are given, or undefined without any. Throws InvalidArgumentError. */
export function parkedFilterOf(filter: ParkedFilter): ParkedFilter | undefined {
  const given = PARKED_FILTER_KEYS.filter((key) => filter[key] !== undefined);
  return given.length === 0 ? undefined : Object.fromEntries(given.map((key) => [key, checkText(filter[key], key)]));
}

function eventOf(message: RecordedMessage): RecordedEvent {
  const bytes = RecordedMessage.encode(message).finish();
  return readEvent(new RequestReader(bytes), bytes.length);
}
