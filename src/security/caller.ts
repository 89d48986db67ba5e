/**
 * Who makes a call. Types only.
 */
import type { JwtIdentity } from './authentication/jwt/jwt-verifier.ts';

/** What a client presents to authenticate a call. */
export interface CallerCredentials {
  /** The header `authorization`. Null: none. */
  readonly authorization: string | null;
  /** The names in the client's certificate, which the server has verified. */
  readonly certificateNames: () => readonly string[];
  /** When that certificate expires, in microseconds since the epoch. */
  readonly certificateEnd?: () => number;
  /** Why other names in that certificate do not count, for the message of a refusal. */
  readonly ignoredNames?: () => readonly string[];
  /** The client's address, without its port. */
  readonly address: string;
  /** The same object for all calls of a connection. Default: the call has one of its own. */
  readonly connection?: object;
  /** Whether the call inspects or changes the cluster. Default: false. */
  readonly managesCluster?: boolean;
}

/** An authenticated caller. */
export interface Caller {
  readonly user: string;
  readonly by: 'password' | 'token' | 'certificate' | 'jwt' | 'operator-token';
  /** The salt of the password or the id of the token. Invalid when the user has it no longer. */
  readonly proof: string;
  /** What the caller's JWT says. Absent: the store knows the user. */
  readonly jwt?: JwtIdentity;
  /** When the credentials expire, in microseconds since the epoch; Infinity: never. */
  readonly expiresAt: number;
  readonly address: string;
}
