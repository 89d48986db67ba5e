/**
 * What the sandbox and its thread send each other. The thread has one request at a time.
 */
import type { ScriptFault, Step } from './script.ts';
import type { ScriptWarning } from './warnings.ts';

/** The `workerData` of the thread. */
export interface ThreadData {
  readonly wasm: Uint8Array;
  /** Shared memory with the index of the event that a script is handling. */
  readonly current: Int32Array;
}

/** `large json` is known to be valid, and `json` may be invalid. */
export type DataKind = 'json' | 'large json' | 'other' | 'too large' | 'deletion';

/** An event for a script. */
export interface SentEvent {
  /** The event's index in the caller's batch. */
  readonly index: number;
  readonly streamId: string;
  readonly type: string;
  readonly revision: number;
  readonly position: number;
  readonly id: string;
  readonly createdAt: number;
  readonly tags: readonly string[];
  readonly kind: DataKind;
  /** Null: the data is no UTF-8, or too large. */
  readonly data: string | null;
  /** Whether the event is left out unless its data is valid JSON. */
  readonly mustBeJson: boolean;
  readonly metadata: string;
  readonly linkMetadata: string;
  readonly partition: string;
}

/** What the thread can do with a script, and what each task yields. */
export interface Yields {
  /** The script as JavaScript, and the calls of its top level as JSON. */
  readonly load: { readonly code: string; readonly calls: string };
  /** Null, here and below: the event is left out. */
  readonly partition: string | null;
  readonly fold: Step | null;
}

export interface Request<Task extends keyof Yields = keyof Yields> {
  readonly task: Task;
  readonly scriptId: number;
  /** Each request has the script's code, because the thread may be a new one. */
  readonly code: string;
  readonly kurrentRules: boolean;
  /** The script of a trial has less time while other requests wait. */
  readonly isTrial: boolean;
  /** The key of the shared state in `states`. */
  readonly sharedPartition: string | null;
  readonly events: readonly SentEvent[];
  readonly states: Map<string, string | null>;
}

export interface Answer<Task extends keyof Yields = keyof Yields> {
  /** Has one value for each event that the thread has finished. */
  readonly values: readonly Yields[Task][];
  /** Why the event after the last value has failed. */
  readonly fault: ScriptFault | null;
  readonly warnings?: ReadonlySet<ScriptWarning>;
  /** The thread holds too much memory, and must be replaced. */
  readonly needsRestart: boolean;
}

/** Returns about how many bytes the step holds. */
export function stepBytes({ state, result, shared, emitted, logs }: Step): number {
  let bytes = state.length + (result?.length ?? 0) + (shared?.state.length ?? 0) + 1000 * logs.length;
  for (const { streamId, type, data, metadata } of emitted) {
    bytes += 200 + streamId.length + type.length + data.length + metadata.length;
  }
  return bytes;
}
