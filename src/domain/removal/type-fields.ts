/**
 * How many of the selected events have each field, by event type. Pure.
 */
import { counted } from '../../lib/text/quantities.ts';

/** The selected events of one type. */
export interface TypeFields {
  readonly type: string;
  readonly events: number;
  /** For each field, such as `data.name`: how many of these events have it and have not lost it. */
  readonly fields: readonly { readonly name: string; readonly events: number }[];
}

const TYPES_MAX = 200;
const OTHER_TYPES = '*other*';

/** Adds events to the sums. All must list the same fields, in the same order. */
export function addTypeFields(sums: Map<string, TypeFields>, more: TypeFields): void {
  const type = sums.has(more.type) || sums.size < TYPES_MAX ? more.type : OTHER_TYPES;
  const sum = sums.get(type);
  const fields = more.fields.map(({ name, events }, at) => ({ name, events: events + (sum?.fields[at]?.events ?? 0) }));
  sums.set(type, { type, events: more.events + (sum?.events ?? 0), fields });
}

/** For example `invoice-issued: 3 events; data.name in 3, data.phone in 0`. */
export function describeTypeFields({ type, events, fields }: TypeFields): string {
  const counts = fields.map((field) => `${field.name} in ${field.events}`);
  return `${type}: ${counted(events, 'event')}; ${counts.join(', ')}`;
}
