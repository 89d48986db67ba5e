/**
 * Names of consumer groups. Clients of this protocol name one by its stream and its own name; our
 * name for it is both together. So it is the same consumer group for every client.
 */
import { isDeepStrictEqual } from 'node:util';
import { validateGroupName } from '../../domain/consumer-group.ts';
import type { GroupSource } from '../../domain/consumer-group.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import type { StreamIdentifier } from '../gen/bigint/kurrent/v1/shared.ts';
import { derivedFilter } from '../../domain/query/derived-stream.ts';
import { readStreamName } from './stream-name.ts';

/** Stands for the whole store. */
export const ALL = '$all';
const SEPARATOR = '::';

/** A consumer group as clients of this protocol name it. */
export interface GroupTarget {
  /** {@link ALL} for the whole store. */
  readonly stream: string;
  readonly group: string;
}

/** The target that a request names. */
export type TargetOption =
  | { readonly $case: 'streamIdentifier'; readonly streamIdentifier: StreamIdentifier }
  | { readonly $case: 'all' };

/** Throws INVALID_ARGUMENT. */
export function readTarget(option: TargetOption | undefined, group: string): GroupTarget {
  if (option === undefined) throw invalidArgument('options.stream_option', 'has no field set');
  return checkTarget({ stream: option.$case === 'all' ? ALL : readStreamName(option.streamIdentifier), group });
}

/** Throws INVALID_ARGUMENT when our name for it would be invalid, or ambiguous. */
export function checkTarget(target: GroupTarget): GroupTarget {
  const { group } = target;
  if (group === '') throw invalidArgument('options.group_name', 'must not be empty');
  if (group.includes(SEPARATOR)) throw invalidArgument('options.group_name', `has "${SEPARATOR}"`, 'other names');
  validateGroupName(nameOf(target), 'options.group_name together with the stream');
  return target;
}

/** Our name for it, which is also the id of its subscriptions. */
export function nameOf({ stream, group }: GroupTarget): string {
  return stream + SEPARATOR + group;
}

/** How clients of this protocol name a consumer group, even one that another client has created. */
export function targetOf(name: string, source: GroupSource): GroupTarget {
  const named = splitName(name);
  const filter = source.kind === 'all' ? source.filter : null;
  if (filter !== null && isDeepStrictEqual(filter, derivedFilter(named.stream))) return named;
  const stream = source.kind === 'stream' ? source.streamId : ALL;
  const prefix = stream + SEPARATOR;
  return { stream, group: name.startsWith(prefix) ? name.slice(prefix.length) : name };
}

/** Splits a consumer group's name into KurrentDB's stream and group, without knowing its source. */
export function splitName(name: string): GroupTarget {
  const at = name.lastIndexOf(SEPARATOR);
  return at < 0
    ? { stream: ALL, group: name }
    : { stream: name.slice(0, at), group: name.slice(at + SEPARATOR.length) };
}
