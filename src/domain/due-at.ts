/**
 * The setting with which a consumer group takes each event's due time from a field. Pure.
 */
import { describeDuration } from '../lib/text/quantities.ts';
import { limits } from './limits.ts';
import { invalidArgument, validateText } from './validate/validate-text.ts';

/** Exactly one of `data` and `metadata` has the path of the field, as a search names it. */
export interface DueAt {
  readonly data?: string;
  readonly metadata?: string;
  /** It is added to the time in the field, and may be negative. */
  readonly offsetMillis?: number;
}

/** The longest delay of a consumer group, and the largest offset in either direction. */
export const DELAY_MILLIS_MAX = 3_650 * 86_400_000;

/** Throws INVALID_ARGUMENT. */
export function validateDueAt({ data, metadata, offsetMillis = 0 }: DueAt, field: string): void {
  if ((data === undefined) === (metadata === undefined))
    throw invalidArgument(field, `names ${data === undefined ? 'no field' : 'two fields'}`, 'data or metadata');
  const part = data === undefined ? 'metadata' : 'data';
  validateText(data ?? metadata ?? '', 1, limits.searchKeyBytes, () => `${field}.${part}`);
  if (Number.isInteger(offsetMillis) && Math.abs(offsetMillis) <= DELAY_MILLIS_MAX) return;
  const limit = `at most ${describeDuration(DELAY_MILLIS_MAX)} in either direction`;
  throw invalidArgument(`${field}.offset_millis`, `is ${offsetMillis}`, limit);
}

/** Returns the setting without the members that have no effect, so that equal ones look alike. */
export function plainDueAt({ data, metadata, offsetMillis }: { [K in keyof DueAt]?: DueAt[K] | undefined }): DueAt {
  return {
    ...(data !== undefined && { data }),
    ...(metadata !== undefined && { metadata }),
    ...(offsetMillis !== undefined && offsetMillis !== 0 && { offsetMillis }),
  };
}

/** Returns the name of the field for people, such as `data.dueAt`. */
export function dueFieldOf({ data, metadata }: DueAt): string {
  return data === undefined ? `metadata.${metadata}` : `data.${data}`;
}

/** Says when events are due, as in "3 days before the time in data.dueAt". */
export function describeDueAt(dueAt: DueAt): string {
  const { offsetMillis = 0 } = dueAt;
  const side = offsetMillis < 0 ? 'before' : 'after';
  const offset = offsetMillis === 0 ? 'at' : `${describeDuration(Math.abs(offsetMillis))} ${side}`;
  return `${offset} the time in ${dueFieldOf(dueAt)}`;
}

/** Says why an existing consumer group cannot get the `wanted` setting, or null if it has it. */
export function dueAtConflict(existing: DueAt | undefined, wanted: DueAt | undefined): string | null {
  if (existing === undefined)
    return wanted === undefined ? null : 'was created without due times, and they cannot be added later';
  const isSame = JSON.stringify(plainDueAt(existing)) === JSON.stringify(plainDueAt(wanted ?? {}));
  return isSame ? null : `delivers each event ${describeDueAt(existing)}, which cannot change`;
}

/** Returns the setting for a name as {@link dueFieldOf} gives it. Throws INVALID_ARGUMENT. */
export function dueAtNamed(name: string, offsetMillis: number | undefined, field: string): DueAt {
  const [, part, path] = /^(data|metadata)\.(.+)$/su.exec(name) ?? [];
  if (part === undefined) throw invalidArgument(field, 'names no field', 'data.PATH or metadata.PATH');
  return plainDueAt({ [part]: path, offsetMillis });
}
