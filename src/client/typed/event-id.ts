/**
 * Event ids that are derived from names, so that an append can be repeated after a restart.
 *
 * Invariant: the id of a name never changes, because stored events have it.
 */
import { uuidOfName } from '../../lib/text/uuid-of-name.ts';
import { checkText, invalid } from '../arguments.ts';

/**
 * Returns the same UUID for the same name: version 5, in the namespace for URLs. Throws
 * InvalidArgumentError for an empty name.
 */
export function eventId(name: string): string {
  if (checkText(name, 'name') === '') throw invalid('name', 'is empty', 'text that identifies the event');
  return uuidOfName(name);
}
