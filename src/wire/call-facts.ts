/**
 * What the client sent besides its request: our headers, and its deadline.
 */
import type { Metadata } from '@grpc/grpc-js';

/** About one call. */
export interface CallFacts {
  /** The client requires the leader, without forwarding (header REQUIRE_LEADER). */
  readonly requiresLeader: boolean;
  /** Another member has forwarded the call (header FORWARDED). */
  readonly forwarded: boolean;
  /**
   * The client's address: that of an admitted caller, or the one that the forwarding member
   * reports. Null: unknown.
   */
  readonly client: string | null;
  readonly library?: string;
  /** The header `authorization`, which a forwarded call keeps. Null: none. */
  readonly authorization: string | null;
  /**
   * Only this connection identifies the caller, by a client certificate. Another member could not
   * authenticate the call.
   */
  readonly isBoundToConnection: boolean;
  /**
   * When the client stops waiting, in milliseconds on the monotonic clock. Infinity without a
   * deadline.
   */
  readonly deadline: number;
}

/** The value of a header with text; null: it is missing. */
export function textOf(metadata: Metadata | null, header: string): string | null {
  const value = metadata?.get(header)[0];
  return typeof value === 'string' ? value : null;
}

/** Whether the header is present and `true`. */
export function isSet(metadata: Metadata | null, header: string): boolean {
  return textOf(metadata, header) === 'true';
}
