/**
 * Tags of messages that several files encode or decode by hand. Those of an event are in
 * `event-fields.ts`. A tag is the field number << 3 | wire type (0 varint, 2 length-delimited).
 * Tests compare each encoder and decoder with the generated code.
 */

/** AppendEventRequest, with its ExpectedVersion and StoreIdentity. */
export const REQUEST = {
  streamId: 0x0a,
  events: 0x12,
  expectedVersion: 0x1a,
  createdAt: 0x20,
  missedEvents: 0x28,
  store: 0x32,
  erased: 0x38,
  erasedFields: 0x42,
} as const;
export const VERSION = { any: 0x0a, noStream: 0x12, streamExists: 0x1a, revision: 0x20 } as const;
export const STORE = { clusterId: 0x0a, lineage: 0x12 } as const;

/** AppendTransactionRequest, with its ImportedAppend. */
export const TRANSACTION = {
  appends: 0x0a,
  condition: 0x12,
  store: 0x1a,
  sequence: 0x20,
  imports: 0x2a,
  deletions: 0xa2,
} as const;
export const IMPORTED = { append: 0x0a, firstRevision: 0x10, sourcePositions: 0x1a } as const;

/** ConsumeResponse.deliveries, Deliveries.deliveries, and the fields of a Delivery. */
export const DELIVERY = { list: 0x12, item: 0x0a, event: 0x0a, id: 0x10, attempt: 0x18, deadline: 0x20 } as const;

/** RaftMessages.messages, the fields of such a message, and those of its entries. */
export const RAFT_MESSAGES = 0x12;
export const RAFT = {
  type: 0x08,
  to: 0x10,
  from: 0x18,
  term: 0x20,
  logTerm: 0x28,
  index: 0x30,
  entries: 0x3a,
  commit: 0x40,
  snapshot: 0x4a,
  reject: 0x50,
  rejectHint: 0x58,
  context: 0x62,
} as const;
export const ENTRY = { type: 0x08, term: 0x10, index: 0x18, data: 0x22 } as const;
