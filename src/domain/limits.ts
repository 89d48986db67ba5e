/**
 * Every limit that a user can reach, with assertions about how they relate. Text is measured in
 * bytes of UTF-8. Tests cover both sides of each limit.
 */
import { assert } from '../lib/assert.ts';
import { KiB, MiB } from '../lib/sizes.ts';

export const limits = {
  streamIdBytes: 1024,
  eventTypeBytes: 256,
  contentTypeBytes: 128,
  metadataBytes: 64 * KiB,
  tagsPerEvent: 32,
  tagBytes: 256,
  /** Data plus metadata of one event. */
  eventBytes: 16 * MiB,
  eventsPerAppend: 10_000,
  /** Data, metadata, types, content types and tags of all events of one append or transaction. */
  appendBytes: 64 * MiB,
  streamsPerTransaction: 100,
  /** A stream's metadata, encoded as JSON. */
  streamMetadataBytes: 64 * KiB,
  /** Users and roles in one access control list of a stream. */
  aclNames: 100,
  aclNameBytes: 256,
  /** Ranges of revisions in one erasure. */
  erasureRanges: 1000,
  /** The reason of an erasure, and the name of its requester. */
  erasureReasonBytes: 1024,
  erasureRequesterBytes: 256,
  users: 10_000,
  rolesPerUser: 100,
  /** Includes the built-in roles. */
  roles: 1000,
  grantsPerRole: 100,
  passwordBytesMin: 8,
  passwordBytes: 1024,
  /** Tokens that have not expired. */
  tokensPerUser: 100,
  tokenDescriptionBytes: 256,
  queryItems: 32,
  queryItemTypes: 32,
  queryItemTags: 32,
  regexBytes: 1024,
  /** Instructions of a compiled regular expression: the cost of a match for each character. */
  regexInstructions: 500,
  pageSize: 1000 as number,
  defaultPageSize: 100,
  /** A gRPC request: an append of `appendBytes` plus its encoding overhead. */
  requestBytes: 72 * MiB,
  /** Target size of a response of a read or subscription. A single larger event exceeds it. */
  responseBytes: 1 * MiB,
} as const;

assert(limits.eventBytes <= limits.appendBytes, 'the largest event must fit in an append');
assert(limits.metadataBytes <= limits.eventBytes, 'metadata counts towards the event');
assert(
  limits.appendBytes + limits.eventsPerAppend * 256 + limits.streamsPerTransaction * limits.streamIdBytes <=
    limits.requestBytes,
  'the largest append must fit in a request with its encoding overhead',
);
assert(limits.defaultPageSize <= limits.pageSize, 'the default page size must be valid');
