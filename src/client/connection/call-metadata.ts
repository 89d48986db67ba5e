/**
 * The headers of a client's calls.
 */
import { Metadata } from '@grpc/grpc-js';
import { AUTHORIZATION, REQUIRE_LEADER } from '../../wire/headers.ts';

/**
 * `requiresLeader`: followers refuse the call instead of forwarding it. `authorization`: null if
 * the client has no credentials.
 */
export function callMetadata(requiresLeader: boolean, authorization: string | null): Metadata {
  const metadata = new Metadata();
  if (authorization !== null) metadata.set(AUTHORIZATION, authorization);
  if (requiresLeader) metadata.set(REQUIRE_LEADER, 'true');
  return metadata;
}
