/**
 * Why a connection attempt failed, as text for people. Knows no protocol.
 */
import { DialTimeout, SILENCE } from './dial.ts';
import { errorMessage } from '../../lib/error-message.ts';

/** By error code, as libuv names them. */
const REASONS: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'connection reset',
  EHOSTUNREACH: 'no route to the host',
  ENETUNREACH: 'no route to the network',
  ETIMEDOUT: 'the connection timed out',
  ENOTFOUND: 'the name cannot be resolved',
  EAI_AGAIN: 'temporary failure in name resolution',
  EMFILE: 'this process has too many open files',
};

/** The text for an error code; null for an unknown one. */
export function reasonOfCode(code: string): string | null {
  return REASONS[code] ?? null;
}

/** Why {@link dialTcp} rejected. */
export function dialFailure(error: unknown): string {
  if (error instanceof DialTimeout) return SILENCE;
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  return REASONS[code] ?? errorMessage(error);
}
