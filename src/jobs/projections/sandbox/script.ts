/**
 * What a caller sees of a script: its definition, its limits, and what it does with an event. Pure.
 *
 * Invariant: a step depends only on the script, the event and the state before the event. So a
 * caller may keep any prefix of the steps, and fold the other events again later.
 */
import type { RecordedEvent } from '../../../domain/event.ts';
import type { Filter } from '../../../domain/query/filter.ts';
import { KiB, MiB } from '../../../lib/sizes.ts';
import { isJsonText } from '../../../lib/text/json-scanner.ts';
import type { ScriptWarning } from './warnings.ts';

/** Ends the error for what only KurrentDB's rules have. */
export const NEEDS_RULES = "without KurrentDB's rules (--kurrent-rules)";

export const scriptLimits = {
  /** The text of a script. */
  scriptBytes: 256 * KiB,
  /** Branches and calls for one event. */
  steps: 10_000_000,
  /** The time for one event. It stops a script that repeats slow built-in functions. */
  seconds: 10,
  /** The time for one event of a trial, if other scripts wait for the thread. */
  contendedSeconds: 2,
  /** The memory of a script while it handles one event. */
  memoryBytes: 32 * MiB,
  /** The data of an event that a script may read. */
  dataBytes: 4 * MiB,
  /** A state or a result, as JSON. */
  stateBytes: 1 * MiB,
  /** A longer state gets no snapshot, so that state, snapshot and result fit `stateBytes`. */
  snapshotCharacters: 100_000,
  /** The events and links that one event causes. */
  emittedEvents: 1000,
  /** The streams that one event writes to. States, results and the checkpoint need room too. */
  emittedStreams: 90,
  /** The stream ids, types, data and metadata of all that one event emits. */
  emittedBytes: 4 * MiB,
} as const;

/** What the top level of a script declares. */
export interface ScriptDefinition {
  /** Whether the script runs under KurrentDB's rules, which are in `kurrent/`. */
  readonly kurrentRules: boolean;
  /** The script reads these streams, and what any of these filters matches. Null: `fromAll()`. */
  readonly source: { readonly streams: readonly string[]; readonly filters: readonly Filter[] } | null;
  /** The event types that have a handler. Null: there is `$any`. */
  readonly types: readonly string[] | null;
  readonly includesLinks: boolean;
  readonly handlesDeleted: boolean;
  /** Without partitions, the only state has the partition "". */
  readonly partitioning: 'none' | 'stream' | 'custom';
  /** Whether `transformBy` or `filterBy` make the result differ from the state. */
  readonly transforms: boolean;
  /** Whether results are written to streams. */
  readonly outputsResults: boolean;
  /** From `outputTo` or the option `resultStreamName`. Null: the default. */
  readonly resultStream: string | null;
  /** The second argument of `outputTo`, in which `{0}` stands for the partition. */
  readonly partitionResultStream: string | null;
  /** Whether a result is written even if it equals the result before. */
  readonly repeatsResults: boolean;
  /** Whether the partition of a deleted stream stays even without `$deleted`. */
  readonly keepsDeleted: boolean;
  /** The partition with the state that all partitions share. Null: there is no such state. */
  readonly sharedPartition: string | null;
  /** The warnings that are known before the first event. */
  readonly warnings: readonly ScriptWarning[];
}

/** An event of the store. With `isDeletion`, it says instead that `streamId` was deleted. */
export type ScriptInput = RecordedEvent & { readonly isDeletion?: boolean };

/** An event of `emit`, or a link of `linkTo`. It is valid, but its stream may begin with `$`. */
export interface Emitted {
  readonly streamId: string;
  /** `$>` for a link. */
  readonly type: string;
  /** JSON, `revision@stream` for a link, or the stream id of `linkStreamTo`. */
  readonly data: string;
  /** A JSON object, or "". */
  readonly metadata: string;
}

/** What a handler did with one event. */
export interface Step {
  /** The event's index in the batch. */
  readonly index: number;
  readonly partition: string;
  /** The state after the event. {@link stateJson} returns its JSON. */
  readonly state: string;
  /** Whether the event has changed the state. A partition's first state counts as a change. */
  readonly isChanged: boolean;
  /** The state after `transformBy`, as JSON. Null: `filterBy` has refused it. */
  readonly result: string | null;
  /** The new shared state, as JSON, if the event has changed it. */
  readonly shared?: { readonly partition: string; readonly state: string };
  readonly emitted: readonly Emitted[];
  /** The first ten messages of `log`, cut to 1,000 characters. */
  readonly logs: readonly string[];
}

/** Why a script failed. */
export interface ScriptFault {
  readonly message: string;
  /** Counted from 1. Null: no line of the script was running. */
  readonly line: number | null;
  /** What the script has logged for the event before it failed. */
  readonly logs?: readonly string[];
}

/** The outcome of a batch. */
export interface Folded {
  /** How many of the first events are done. Unless there is a fault, at least one is. */
  readonly consumed: number;
  /** In order, one for each of those events that reached a handler. */
  readonly steps: readonly Step[];
  /** The event at the index `consumed` failed, and had no effect. */
  readonly fault: ScriptFault | null;
}

/** What a fold needs from its caller. */
export interface FoldHost {
  /**
   * Returns the states of these partitions before the batch, with null for a new partition. To save
   * memory, it may return only those of the first partitions, but at least two.
   */
  states(partitions: readonly string[]): Promise<readonly (string | null)[]>;
  /** Whether links are followed with an owner's rights, which their writers may lack. */
  readonly hasOwner?: () => boolean;
  /** Whether the fold should end as soon as it has done one event. */
  readonly isLate?: () => boolean;
  /** Returns the event that a link points to, or null if that event is gone. */
  linked(streamId: string, revision: number): Promise<RecordedEvent | null>;
}

/** A loaded script. It keeps no state, and survives faults and restarts of the thread. */
export interface Script {
  readonly definition: ScriptDefinition;
  /** The warnings that the events have caused since the script was loaded. */
  readonly warnings: ReadonlySet<ScriptWarning>;
  /** A filter for reads that matches at least the events that the script selects. */
  readonly filter: Filter | null;
  /** Whether the input can reach a handler. `fold` passes over all others. */
  selects(input: ScriptInput): boolean;
  /** Handles the first events. Rejects only if `host` does, or the thread cannot run. */
  fold(inputs: readonly ScriptInput[], host: FoldHost): Promise<Folded>;
  /** Frees the script's memory. The thread ends with the last script. */
  close(): void;
}

/** Returns the JSON of a state. Under KurrentDB's rules, a tab and a snapshot may follow it. */
export function stateJson(state: string): string {
  const end = state.indexOf('\t');
  return end < 0 ? state : state.slice(0, end);
}

/** Returns a state as KurrentDB shows it: a string that contains JSON stands for that JSON. */
export function kurrentStateJson(json: string): string {
  if (!json.startsWith('"')) return json;
  const text = JSON.parse(json) as string;
  return isJsonText(text) ? text : json;
}

/** Returns the fault as one line of text. */
export function faultText({ message, line }: ScriptFault): string {
  return line === null ? message : `line ${line}: ${message}`;
}
