/**
 * The metadata that a command gives to all its events. `$correlationId` and `$causationId` are the
 * names that KurrentDB's tools use.
 */
import { checkObject, checkText } from '../arguments.ts';
import { carrierIn } from '../traces/event-context.ts';
import { checkJson } from '../typed/exact-value.ts';

/** The options of a command that become metadata. */
export interface CommandMetadata {
  /** A JSON object for all events of the command. Keys that an event has itself take precedence. */
  readonly metadata?: object | undefined;
  /**
   * The event that is being handled, typed or not. Its id becomes `$causationId`. Its
   * `$correlationId` is passed on; if it has none, its id becomes that too.
   */
  readonly causedBy?: { readonly id: string; readonly metadata?: unknown } | undefined;
}

/**
 * Returns a copy of the metadata, because the command may wait for its turn. Returns null if there
 * is no metadata. Throws InvalidArgumentError.
 */
export function metadataOf({ metadata, causedBy }: CommandMetadata): object | null {
  if (causedBy === undefined) return metadata === undefined ? null : merged({}, metadata, 'metadata');
  checkObject(causedBy, 'causedBy');
  const id = checkText(causedBy.id, 'causedBy.id');
  const cause = { $correlationId: carrierIn(causedBy.metadata)?.['$correlationId'] ?? id, $causationId: id };
  return merged(cause, metadata, 'metadata');
}

/** Returns `common` merged with a copy of `own`, which must be a JSON object or undefined. */
export function merged(common: object, own: unknown, field: string): object {
  if (own === undefined) return common;
  checkObject(own, field);
  checkJson(own, field);
  return { ...common, ...(JSON.parse(JSON.stringify(own)) as object) };
}
