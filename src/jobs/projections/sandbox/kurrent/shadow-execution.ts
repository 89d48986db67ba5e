/**
 * Finds the scripts that rely on KurrentDB's memory. KurrentDB runs the top level once, and keeps
 * the state of the current partition as an object. A shadow execution handles an event a second
 * time in that way, and its outcome is only compared. Reading the script's text could not tell a
 * counter from a scratch variable, and would miss what closures hold. Pure.
 */
import { isDeepStrictEqual } from 'node:util';
import { isJsonText } from '../../../../lib/text/json-scanner.ts';
import { stateJson } from '../script.ts';
import type { Emitted } from '../script.ts';

/** What the guest has returned for an event, and what the script has emitted. */
export type CallResult = readonly [
  lines: readonly [state: string, result: string, shared: string],
  emitted: readonly Emitted[],
];

/**
 * A shadow execution doubles the cost of a call, so after the first calls only a sample is
 * shadowed. A slow call is never shadowed, because both executions count against the time limit.
 */
export function isShadowDue(calls: number, millis: number): boolean {
  return millis < 2000 && (calls < 2000 || calls % 1000 < 50);
}

/** Compares two outcomes. The order of the members of an object does not count. */
export function isSameResult(first: CallResult, second: CallResult): boolean {
  const valuesOf = ([lines, emitted]: CallResult): unknown[] =>
    [...lines.map(stateJson), ...emitted.flatMap((one) => [one.streamId, one.type, one.data, one.metadata])].map(
      (part) => (isJsonText(part) ? (JSON.parse(part) as unknown) : part),
    );
  return isDeepStrictEqual(first, second) || isDeepStrictEqual(valuesOf(first), valuesOf(second));
}
