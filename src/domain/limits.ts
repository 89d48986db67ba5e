/**
 * Every limit that a user can reach, with assertions about how they relate. Text is measured in
 * bytes of UTF-8. Tests cover both sides of each limit.
 */
import { assert } from '../lib/assert.ts';
import { KiB, MiB } from '../lib/sizes.ts';

export const limits = {
  /** The length of a stream id. */
  streamIdBytes: 1024,
  /** The length of an event's type. */
  eventTypeBytes: 256,
  /** The length of an event's content type. */
  contentTypeBytes: 128,
  /** The metadata of one event. */
  metadataBytes: 64 * KiB,
  /** The tags of one event. */
  tagsPerEvent: 32,
  /** The length of a tag. */
  tagBytes: 256,
  /** Data plus metadata of one event. */
  eventBytes: 16 * MiB,
  /** The events of one append or transaction. */
  eventsPerAppend: 10_000,
  /** Data, metadata, types, content types and tags of all events of one append or transaction. */
  appendBytes: 64 * MiB,
  /** The streams of one transaction. */
  streamsPerTransaction: 100,
  /** Parts of a transaction with the option `sequence`, which imports use. */
  appendsPerSequence: 1000,
  /** The revision at which an imported append may begin. */
  importedRevision: 2 ** 32,
  /** A stream's metadata, encoded as JSON. */
  streamMetadataBytes: 64 * KiB,
  /** Users and roles in one access control list of a stream. */
  aclNames: 100,
  /** The length of a name in an access control list. */
  aclNameBytes: 256,
  /** Ranges of revisions in one erasure. */
  erasureRanges: 1000,
  /** The paths and prefixes of tags that one erasure names. */
  erasureFields: 64,
  /** The erased fields that an imported event may name. */
  importedErasedFields: 1024,
  /** The length of the reason for an erasure. */
  erasureReasonBytes: 1024,
  /** The length of the name of an erasure's requester. */
  erasureRequesterBytes: 256,
  /** The users of a store. */
  users: 10_000,
  /** The roles of one user. */
  rolesPerUser: 100,
  /** The roles of a store, including the built-in roles. */
  roles: 1000,
  /** The grants of one role. */
  grantsPerRole: 100,
  /** The minimum length of a password, unless `--min-password-length` sets another. */
  passwordBytesMin: 8,
  /** The maximum length of a password. */
  passwordBytes: 1024,
  /** The tokens of one user that have not expired. */
  tokensPerUser: 100,
  /** The length of a token's description. */
  tokenDescriptionBytes: 256,
  /** The length of a server projection's name. */
  projectionNameBytes: 200,
  /** The items of one query. */
  queryItems: 32,
  /** The types in one item of a query. */
  queryItemTypes: 32,
  /** The tags in one item of a query. */
  queryItemTags: 32,
  /** The fields in all items of a query. Each alternative key counts as one. */
  queryFields: 16,
  /** The length of a regular expression. */
  regexBytes: 1024,
  /** The length of a regular expression that lists plain names as alternatives. */
  nameListBytes: 64 * 1024,
  /** Instructions of a compiled regular expression: the cost of a match for each character. */
  regexInstructions: 500,
  /** The conditions of one search. */
  searchConditions: 16,
  /** The length of a text or value in a search. */
  searchTextBytes: 1024,
  /** The alternative keys in one condition of a search. */
  searchKeys: 16,
  /** The alternative values in one condition of a search. */
  searchValues: 100,
  /** The length of a key in a search, of the path of an index, or of an erased field. */
  searchKeyBytes: 256,
  /** The reads with a search that one member runs at once, and likewise the subscriptions. */
  searches: 128,
  /** The indexes of fields in one store. */
  fieldIndexes: 16,
  /** The length of the name of an index. */
  indexNameBytes: 64,
  /** The event types to which one index is limited. */
  indexTypes: 32,
  /** The entries in one page of a listing. */
  pageSize: 1000 as number,
  /** The entries in one page of a listing, if the request names no page size. */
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
