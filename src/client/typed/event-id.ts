/**
 * Event ids that are derived from names, so that an append can be repeated after a restart.
 *
 * Invariant: the id of a name never changes, because stored events have it.
 */
import { createHash } from 'node:crypto';
import { checkText, invalid } from '../arguments.ts';

/** The namespace for URLs of RFC 9562, which the UUID libraries of all languages know. */
const namespace = Buffer.from('6ba7b8119dad11d180b400c04fd430c8', 'hex');

/**
 * Returns the same UUID for the same name: version 5, in the namespace for URLs. Throws
 * InvalidArgumentError for an empty name.
 */
export function eventId(name: string): string {
  if (checkText(name, 'name') === '') throw invalid('name', 'is empty', 'text that identifies the event');
  const bytes = createHash('sha1').update(namespace).update(name).digest();
  bytes.writeUInt8((bytes.readUInt8(6) & 0x0f) | 0x50, 6);
  bytes.writeUInt8((bytes.readUInt8(8) & 0x3f) | 0x80, 8);
  return bytes.toString('hex', 0, 16).replace(/^(.{8})(.{4})(.{4})(.{4})/u, '$1-$2-$3-$4-');
}
