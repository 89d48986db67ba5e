/**
 * Tells connections with TLS from others, for ports that accept both.
 */
import type { Socket } from 'node:net';

/** A TLS connection begins with a record of this type (RFC 8446, section 5.1: handshake). */
const HANDSHAKE = 0x16;

/**
 * Whether the other side speaks TLS. To be called when its first bytes can be read; they stay in
 * the socket.
 */
export function speaksTls(socket: Socket): boolean {
  const first = socket.read(1) as Buffer | null;
  if (first === null) return false;
  socket.unshift(first);
  return first[0] === HANDSHAKE;
}
