/**
 * Encodes and decodes a configuration change in an entry.
 *
 * The format is that of two protocol buffer messages; the entry type selects one.
 *
 * - ConfChange (entry type ConfChange): 1 id, always 0; 2 type; 3 node id; 4 context.
 * - ConfChangeV2 (entry type ConfChangeV2): 1 transition; 2 changes {1 type; 2 node id}; 3 context.
 *
 * Numbers are varints and always present. Fields are in ascending order, and an empty context is
 * omitted. Empty data is the ConfChangeV2 that leaves a joint configuration, so the limit on
 * uncommitted bytes never refuses it.
 *
 * Decoding is strict and total: bytes that the encoder cannot have written are invalid, on every
 * replica alike. Needs no platform services.
 */
import { assert } from '../../lib/assert.ts';
import { readVarint, varintEnd, varintLength, writeVarint } from '../../lib/varint.ts';
import { confChange, ConfChangeTransition, ConfChangeType, LEAVE_JOINT } from './conf-change.ts';
import type { ConfChange, ConfChangeSingle } from './conf-change.ts';
import { EntryType, NO_DATA } from '../messages.ts';
import type { Entry } from '../messages.ts';

/** Wire types of a varint and of a length-delimited field: the low three bits of a field's tag. */
const VARINT = 0;
const BYTES = 2;

/** Maximum number of steps in one change; more than any sensible group has members. */
export const CONF_CHANGE_STEPS_MAX = 1_000;

function pushVarint(out: number[], value: number): void {
  const bytes = new Uint8Array(varintLength(value));
  writeVarint(bytes, 0, value);
  out.push(...bytes);
}

function pushNumber(out: number[], field: number, value: number): void {
  out.push((field << 3) | VARINT);
  pushVarint(out, value);
}

function pushBytes(out: number[], field: number, bytes: ArrayLike<number>): void {
  out.push((field << 3) | BYTES);
  pushVarint(out, bytes.length);
  for (let i = 0; i < bytes.length; i++) out.push(bytes[i] as number);
}

/**
 * The data of an entry of `type` for `change`. A ConfChange must have exactly one step and no
 * transition. Node ids must be non-negative safe integers.
 */
export function encodeConfChange(
  change: ConfChange,
  type: typeof EntryType.ConfChange | typeof EntryType.ConfChangeV2,
): Uint8Array {
  assert(
    change.changes.length <= CONF_CHANGE_STEPS_MAX,
    () => `a configuration change has ${change.changes.length} steps, but at most ${CONF_CHANGE_STEPS_MAX} are allowed`,
  );
  for (const { nodeId } of change.changes) {
    assert(Number.isSafeInteger(nodeId) && nodeId >= 0, () => `invalid node id ${nodeId} in a configuration change`);
  }
  const out: number[] = [];
  if (type === EntryType.ConfChange) {
    const [single, ...more] = change.changes;
    assert(
      single !== undefined && more.length === 0 && change.transition === ConfChangeTransition.Auto,
      'a configuration change of type ConfChange must have one step and no transition',
    );
    pushNumber(out, 1, 0);
    pushNumber(out, 2, single.type);
    pushNumber(out, 3, single.nodeId);
    if (change.context.length > 0) pushBytes(out, 4, change.context);
    return Uint8Array.from(out);
  }
  pushNumber(out, 1, change.transition);
  for (const single of change.changes) {
    const step: number[] = [];
    pushNumber(step, 1, single.type);
    pushNumber(step, 2, single.nodeId);
    pushBytes(out, 2, step);
  }
  if (change.context.length > 0) pushBytes(out, 3, change.context);
  return Uint8Array.from(out);
}

/** Reads bytes from the start. Every method returns undefined at anything unexpected. */
class Reader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  atEnd(): boolean {
    return this.#at === this.#bytes.length;
  }

  /** Skips the tag of the next field if it has this number and type. Returns whether it did. */
  take(field: number, wireType: number): boolean {
    if (this.#bytes[this.#at] !== ((field << 3) | wireType)) return false;
    this.#at++;
    return true;
  }

  varint(): number | undefined {
    const value = readVarint(this.#bytes, this.#at);
    const end = varintEnd(this.#bytes, this.#at);
    const isShortest = Number.isSafeInteger(value) && varintLength(value) === end - this.#at;
    this.#at = end;
    return isShortest && end <= this.#bytes.length ? value : undefined;
  }

  number(field: number): number | undefined {
    return this.take(field, VARINT) ? this.varint() : undefined;
  }

  /** The bytes of a length-delimited field whose tag was already skipped. */
  bytes(): Uint8Array | undefined {
    const length = this.varint();
    if (length === undefined || length > this.#bytes.length - this.#at) return undefined;
    this.#at += length;
    return this.#bytes.subarray(this.#at - length, this.#at);
  }
}

function isType(value: number | undefined): value is ConfChangeType {
  return value !== undefined && value <= ConfChangeType.AddLearnerNode;
}

function isTransition(value: number | undefined): value is ConfChangeTransition {
  return value !== undefined && value <= ConfChangeTransition.JointExplicit;
}

/** Reads the end of a message: a non-empty context, or nothing. */
function readContext(reader: Reader, field: number): Uint8Array | undefined {
  if (reader.atEnd()) return NO_DATA;
  const context = reader.take(field, BYTES) ? reader.bytes() : undefined;
  return context !== undefined && context.length > 0 && reader.atEnd() ? context : undefined;
}

function decodeOriginal(data: Uint8Array): ConfChange | undefined {
  const reader = new Reader(data);
  const id = reader.number(1);
  const type = reader.number(2);
  const nodeId = reader.number(3);
  const context = readContext(reader, 4);
  if (id !== 0 || !isType(type) || nodeId === undefined || context === undefined) return undefined;
  return confChange([{ type, nodeId }], ConfChangeTransition.Auto, context);
}

function decodeStep(data: Uint8Array | undefined): ConfChangeSingle | undefined {
  if (data === undefined) return undefined;
  const reader = new Reader(data);
  const type = reader.number(1);
  const nodeId = reader.number(2);
  return isType(type) && nodeId !== undefined && reader.atEnd() ? { type, nodeId } : undefined;
}

function decodeV2(data: Uint8Array): ConfChange | undefined {
  if (data.length === 0) return LEAVE_JOINT;
  const reader = new Reader(data);
  const transition = reader.number(1);
  if (!isTransition(transition)) return undefined;
  const changes: ConfChangeSingle[] = [];
  while (reader.take(2, BYTES)) {
    const step = decodeStep(reader.bytes());
    if (step === undefined || changes.length === CONF_CHANGE_STEPS_MAX) return undefined;
    changes.push(step);
  }
  const context = readContext(reader, 3);
  return context === undefined ? undefined : confChange(changes, transition, context);
}

/** The change in an entry of type ConfChange or ConfChangeV2. Undefined if it is invalid. */
export function decodeConfChange(entry: Pick<Entry, 'type' | 'data'>): ConfChange | undefined {
  if (entry.type === EntryType.ConfChange) return decodeOriginal(entry.data);
  return entry.type === EntryType.ConfChangeV2 ? decodeV2(entry.data) : undefined;
}
