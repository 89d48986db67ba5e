/**
 * The format of a recorded history: what each client requested, when, and the answer; and the final
 * log of events. `history.jsonl` has a {@link HistoryLine} for each operation, and a member's
 * `.log.jsonl` a {@link LogEvent} for each event. Independent of how a history was recorded.
 *
 * A line stands for all attempts of its operation, and has the answer of the last. A client whose
 * operation had no outcome continues under a new name.
 *
 * Times are whole microseconds of one monotonic clock: `call` is taken before the request is sent,
 * `ret` after the answer has arrived.
 */

/** The expected version of a stream. A number is the revision of its last event. */
export type Expected = 'any' | 'no-stream' | 'stream-exists' | number;

/**
 * Fails an append when an event with the tag exists after position `after`. Null: any event counts.
 */
export interface Condition {
  readonly tag: string;
  readonly after: number | null;
}

/** The outcome in an answer. */
export type Result = 'ok' | 'duplicate' | 'wrong-version' | 'id-conflict' | 'condition-failed';

/** One line of a history. A missing member was not requested, or is unknown. */
export interface HistoryLine {
  readonly client: number | string;
  readonly call: number;
  /**
   * Missing when the outcome is unknown: the operation may have taken effect, may do so later, or
   * never.
   */
  readonly ret?: number;
  readonly op: 'append' | 'transaction' | 'read' | 'deliver';
  /** One stream for each part of a transaction. Null: the whole store. */
  readonly stream: string | readonly string[] | null;
  readonly expected?: Expected | readonly Expected[];
  readonly ids?: readonly string[] | readonly (readonly string[])[];
  readonly result?: Result;
  /**
   * Append: the last revision of its events, one for each part. Wrong version: the actual revision.
   * Condition failed: the position of the matching event. Read: the last existing revision of the
   * stream, or the last position of the whole store. Null: there were no events.
   */
  readonly version?: number | null | readonly number[];
  /** In a transaction: the stream that was not at its expected version. */
  readonly failed?: string;
  readonly condition?: Condition;
  /** Read, deliver: the revision or position of the first id. */
  readonly from?: number;
  /** Reads only. Missing: linearizable. */
  readonly consistency?: 'linearizable' | 'local' | { readonly atLeast: number };
}

/** The answer to an operation, as a part of its line. */
export type Answer = Pick<HistoryLine, 'result' | 'version' | 'failed' | 'from' | 'ids'>;

/** An event of the final log, as read from a replica. */
export interface LogEvent {
  readonly position: number;
  readonly stream: string;
  readonly revision: number;
  readonly id: string;
  readonly createdAt: number;
  readonly tags: readonly string[];
}

/** One stream's part of an append. */
export interface Part {
  readonly stream: string;
  readonly expected: Expected;
  readonly ids: readonly string[];
}

/** An append or a transaction in a common form. */
export interface AppendOp {
  readonly kind: 'append';
  readonly line: HistoryLine;
  readonly number: number;
  readonly call: number;
  /** Infinity when the outcome is unknown. */
  readonly ret: number;
  readonly parts: readonly Part[];
  readonly condition: Condition | null;
  /** Null when the outcome is unknown. */
  readonly result: Result | null;
}

/** A read to the end, or one batch of a subscription. */
export interface ReadOp {
  readonly kind: 'read' | 'deliver';
  readonly line: HistoryLine;
  readonly number: number;
  readonly call: number;
  readonly ret: number;
  readonly stream: string | null;
  readonly ids: readonly string[];
  readonly from: number;
  readonly version: number | null;
  readonly consistency: 'linearizable' | 'local' | { readonly atLeast: number };
}

/**
 * Converts the lines to a common form. Leaves out reads without an answer, which prove nothing.
 * Throws on invalid lines.
 */
export function operationsOf(lines: readonly HistoryLine[]): (AppendOp | ReadOp)[] {
  const operations: (AppendOp | ReadOp)[] = [];
  for (const [index, line] of lines.entries()) {
    const number = index + 1;
    if (line.ret !== undefined && line.ret < line.call) throw new Error(`line ${number}: ret is before call`);
    if (line.op === 'append' || line.op === 'transaction') operations.push(appendOf(line, number));
    else if (line.ret !== undefined) operations.push(readOf(line, number, line.ret));
  }
  return operations;
}

function appendOf(line: HistoryLine, number: number): AppendOp {
  const streams = Array.isArray(line.stream) ? (line.stream as readonly string[]) : [line.stream as string];
  const expected = Array.isArray(line.expected) ? (line.expected as readonly Expected[]) : [line.expected as Expected];
  const ids = (line.op === 'transaction' ? line.ids : [line.ids]) as readonly (readonly string[])[];
  const parts = streams.map((stream, part) => ({ stream, expected: expected[part] ?? 'any', ids: ids[part] ?? [] }));
  if (parts.some((part) => part.ids.length === 0)) throw new Error(`line ${number}: append without events`);
  return {
    kind: 'append',
    line,
    number,
    call: line.call,
    ret: line.ret ?? Infinity,
    parts,
    condition: line.condition ?? null,
    result: line.ret === undefined ? null : (line.result ?? null),
  };
}

function readOf(line: HistoryLine, number: number, ret: number): ReadOp {
  const ids = (line.ids ?? []) as readonly string[];
  const version = line.version ?? null;
  if (typeof version === 'object' && version !== null) throw new Error(`line ${number}: read of several streams`);
  return {
    kind: line.op === 'deliver' ? 'deliver' : 'read',
    line,
    number,
    call: line.call,
    ret,
    stream: line.stream as string | null,
    ids,
    from: line.from ?? 0,
    version,
    consistency: line.consistency ?? 'linearizable',
  };
}

/** Parses a history file. */
export function parseHistory(text: string): HistoryLine[] {
  return parseLines<HistoryLine>(text);
}

/** Parses a log file. */
export function parseLog(text: string): LogEvent[] {
  return parseLines<LogEvent>(text);
}

function parseLines<T>(text: string): T[] {
  return text
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as T);
}
