/**
 * Explains why no connection was made. grpc-js reports the cause only as text, not as a code.
 */
import { status as Code } from '@grpc/grpc-js';
import { SILENCE } from '../../runtime/net/dial.ts';
import { reasonOfCode } from '../../runtime/net/dial-failure.ts';
import { NotConnected } from '../../wire/connection.ts';
import { GraveyarError } from '../errors.ts';

const UNAVAILABLE: number = Code.UNAVAILABLE;
const DEADLINE_EXCEEDED: number = Code.DEADLINE_EXCEEDED;

/**
 * A deadline error of grpc-js contains this when the call never got a connection. With a connection
 * it contains `LB pick: 0.001s,remote_addr=…`. Source: `getDeadlineInfo` in load-balancing-call.js.
 */
const UNPICKED = 'Waiting for LB pick';
/**
 * How grpc-js begins when the server closed the connection without an HTTP/2 frame. Members do so
 * with a client that does not speak TLS, or whose certificate they refuse.
 */
const CLOSED_TEXT = 'Failed to connect';
const REFUSED_TLS = 'the server closed the connection: it may require TLS, or refuse the client certificate';
/**
 * How the text begins when a timer of grpc-js ends a call. The client and the server each have one,
 * and either may fire first. Source: resolving-call.js and server-interceptors.js.
 */
export const DEADLINE_TEXT = 'Deadline exceeded';

/**
 * Why there was no connection. Null when the call had one, or when the error did not come from this
 * side's transport.
 */
export function connectFailure(error: unknown): string | null {
  if (error instanceof NotConnected) return error.message;
  if (error instanceof GraveyarError) return connectFailure(error.cause);
  if (!(error instanceof Error) || !('code' in error) || !('details' in error)) return null;
  const { code, details } = error;
  if (typeof details !== 'string') return null;
  if (code === DEADLINE_EXCEEDED && details.includes(UNPICKED)) return SILENCE;
  if (code !== UNAVAILABLE) return null;
  const said = /^No connection established\. Last error: (.*?)\. Resolution note: /s.exec(details)?.[1];
  if (said === undefined) return null;
  const known = /\bE[A-Z_]{3,}\b/.exec(said)?.[0];
  const reason = known === undefined ? null : reasonOfCode(known);
  if (reason !== null) return reason;
  if (said.startsWith(CLOSED_TEXT)) return REFUSED_TLS;
  return said === '' || said === 'null' ? 'no connection' : (alertOf(said) ?? said.replace(/^Error: /, ''));
}

/** The TLS alert that the other side sent, without OpenSSL's codes and file names. */
function alertOf(said: string): string | null {
  const alert = /:SSL routines:[^:]*:([^:]*\balert\b[^:]*):/.exec(said)?.[1];
  if (alert === undefined) return null;
  return alert.includes('certificate required') ? 'the server requires a client certificate' : `TLS: ${alert}`;
}

/** True when the call's deadline passed without an answer. */
export function deadlinePassed(error: unknown): boolean {
  if (!(error instanceof Error) || !('details' in error)) return false;
  return typeof error.details === 'string' && error.details.startsWith(DEADLINE_TEXT);
}
