/**
 * Name-based UUIDs. Invariant: the UUID of a name never changes, because stored events have it.
 */
import { createHash } from 'node:crypto';

/** The namespace for URLs of RFC 9562, which the UUID libraries of all languages know. */
const namespace = Buffer.from('6ba7b8119dad11d180b400c04fd430c8', 'hex');

/** Returns the UUID of version 5 for the name, in the namespace for URLs. */
export function uuidOfName(name: string): string {
  const bytes = createHash('sha1').update(namespace).update(name).digest();
  bytes.writeUInt8((bytes.readUInt8(6) & 0x0f) | 0x50, 6);
  bytes.writeUInt8((bytes.readUInt8(8) & 0x3f) | 0x80, 8);
  return bytes.toString('hex', 0, 16).replace(/^(.{8})(.{4})(.{4})(.{4})/u, '$1-$2-$3-$4-');
}
