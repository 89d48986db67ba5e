/**
 * Reports the events that an import cannot take, in the same way for every kind of source.
 */
import { CommandFailure, describeFailure } from '../../runtime/exit/failure.ts';
import { EventLineError } from './event-line.ts';

const LISTED_MAX = 100;

/** The refusals of a dry run. It counts all of them, and lists the first ones. */
export class Refusals {
  readonly summary = { refused: 0, refusals: [] as string[] };

  add(message: string): void {
    if (++this.summary.refused <= LISTED_MAX) this.summary.refusals.push(message);
  }
}

/** Returns the failure of `cause`, with the event's place in the source before its message. */
export function failureAt(place: string, cause: unknown): CommandFailure {
  const { lines, exitCode } = describeFailure(
    cause instanceof EventLineError ? new CommandFailure(cause.message) : cause,
  );
  return new CommandFailure(`${place}: ${lines.join('\n')}`, exitCode, { cause });
}
