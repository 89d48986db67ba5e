/**
 * The loop of one command: load, decide, append, and again after a conflict.
 *
 * Invariants: it decides again only after the store has refused the append, never after an unknown
 * outcome. It reports a rejection, or no events, only for a state that was current during the call.
 */
import { defined } from '../../lib/assert.ts';
import { Backoff } from '../../lib/flow/backoff.ts';
import type { Clock } from '../../lib/clock.ts';
import { pause } from '../connection/pause.ts';
import { afterDoubt } from '../connection/retries.ts';
import { AppendConditionFailedError, GraveyarError, StoreChangedError, WrongExpectedVersionError } from '../errors.ts';
import type { Expected } from '../new-event.ts';
import type { DomainEvent } from '../typed/typed-event.ts';
import type { Boundary, FoldedState, NextCall } from './boundary.ts';
import type { CommandTrace } from './command-trace.ts';
import type { DeciderRunner } from './decider.ts';

/** A state and its revision. */
export interface LoadedState<State> {
  readonly state: State;
  /**
   * The revision of the state's last event. It is null if the state has no events, or is the state
   * of a query.
   */
  readonly revision: number | null;
}

/** The outcome of a command, with the state after it; for a duplicate, the current state. */
export interface CommandResult<State, E extends DomainEvent> {
  readonly state: State;
  /** As in {@link LoadedState}. A handler always sets it, but a mock need not. */
  readonly revision?: number | null;
  /**
   * The command's events. For a duplicate, these are the events that were stored the first time, as
   * far as they can still be read.
   */
  readonly events: readonly E[];
  /**
   * A read model that has reached this position shows the outcome. Null means that there are no
   * events.
   */
  readonly position: number | null;
  /** Whether events with this command id were stored already, so that nothing was added. */
  readonly duplicate: boolean;
}

/** What one command needs. */
export interface CommandExecution<State, Command, E extends DomainEvent> {
  readonly command: Command;
  readonly runner: DeciderRunner<State, Command, E>;
  readonly boundary: Boundary<State>;
  readonly trace: CommandTrace;
  /** Whether the caller gave the id. Otherwise only this call can have applied the command. */
  readonly hasId: boolean;
  readonly expectedVersion: Expected;
  /**
   * Rejects if a restore has lost the expected version. Null means that the caller names no store.
   */
  readonly checkOrigin: ((folded: FoldedState<State>) => Promise<void>) | null;
  /** The metadata for all events of the command, or null if there is none. */
  readonly metadata: object | null;
  readonly attemptsMax: number;
  readonly clock: Clock;
  readonly nextCall: NextCall;
}

/**
 * The pauses between attempts, in milliseconds. They are shorter than the client's pauses, which
 * wait for an election.
 */
const pauses = { first: 4, longest: 250 };

/** Runs a command to its end. Rejects with the last conflict when attempts or time run out. */
export async function runCommand<State, Command, E extends DomainEvent>(
  execution: CommandExecution<State, Command, E>,
): Promise<CommandResult<State, E>> {
  const { boundary, clock, nextCall } = execution;
  const backoff = new Backoff(pauses);
  const cached = boundary.cached();
  let outcome = cached === null ? null : await attempt(execution, cached, false);
  // A stale cache is no contention: it costs neither an attempt nor a pause.
  for (let attempts = 0; outcome === null || outcome instanceof Error; attempts += 1) {
    let conflict = outcome ?? undefined;
    if (attempts > 1 && conflict !== undefined) {
      const millis = backoff.next();
      const { signal, deadlineMillis = Infinity } = nextCall();
      if (millis >= deadlineMillis) throw conflict;
      await pause(clock, millis, signal);
      // The conflict's missed events are outdated by now.
      conflict = undefined;
    }
    outcome = await attempt(execution, await boundary.load(conflict), true);
    if (outcome instanceof Error && attempts + 1 >= execution.attemptsMax) throw outcome;
  }
  return outcome;
}

/** Returns a folded state as its caller gets it. */
export function loadedOf<State, E extends DomainEvent>(
  runner: DeciderRunner<State, never, E>,
  { isStream }: Boundary<State>,
  { held, last }: FoldedState<State>,
): LoadedState<State> {
  return { state: runner.take(held), revision: isStream ? (last?.revision ?? null) : null };
}

/** Resolves with the result, with a conflict, or with null if it needs a current state. */
async function attempt<State, Command, E extends DomainEvent>(
  execution: CommandExecution<State, Command, E>,
  folded: FoldedState<State>,
  isCurrent: boolean,
): Promise<CommandResult<State, E> | Error | null> {
  const { runner, boundary, trace } = execution;
  const { held, last } = folded;
  let decision;
  try {
    if (execution.checkOrigin !== null) await execution.checkOrigin(folded);
    checkVersion(boundary.streamId, execution.expectedVersion, last?.revision ?? null);
    const { events, encoded } = runner.decide(execution.command, held, execution.metadata, boundary.query);
    // The new events are folded before the append, so that no event is stored that `evolve`
    // refuses.
    const included = encoded.filter((event) => boundary.includes(event));
    decision = {
      events: events.map((event, at) => runner.outputOf(event, defined(encoded[at], 'an encoded event'))),
      encoded,
      next: runner.evolveNew(held, included),
    };
  } catch (rejection) {
    if (!isCurrent) return null;
    const earlier = await appliedBefore(execution);
    if (earlier === null) throw rejection;
    return earlier;
  }
  const { events, encoded, next } = decision;
  if (events.length === 0) {
    if (!isCurrent) return null;
    const position = last?.position ?? null;
    return (
      (await appliedBefore(execution)) ?? { ...loadedOf(runner, boundary, folded), events, position, duplicate: false }
    );
  }
  let revision;
  try {
    const identified = encoded.map((event, at) => ({ ...event, id: trace.idOf(at) }));
    const result = await boundary.append(identified, next);
    if (!result.duplicate) {
      const after = { state: runner.take(next), revision: boundary.isStream ? result.lastRevision : null };
      return { ...after, events, position: result.lastPosition, duplicate: false };
    }
    revision = result.firstRevision;
  } catch (error) {
    // Reading again would not show a hidden event.
    if (error instanceof AppendConditionFailedError && error.hidden) throw error;
    if (isConflict(error)) return error;
    revision = trace.revisionIn(error);
    if (revision === null) throw error;
  }
  return appliedAt(execution, revision);
}

/** Rejects a command whose caller has seen another state. */
function checkVersion(streamId: string, version: Expected, actualRevision: number | null): void {
  const existence = actualRevision === null ? 'no-stream' : 'stream-exists';
  if (version === 'any' || version === existence || version === actualRevision) return;
  const expected = String(version).replace('-', ' ');
  const found = actualRevision === null ? 'it has no events' : `its revision is ${actualRevision}`;
  const message = `stream "${streamId}" is not at the expected version (${expected}): ${found}`;
  throw new WrongExpectedVersionError(message, { streamId, expected, actualRevision });
}

/** A repeated command is often rejected because of its own events. */
async function appliedBefore<State, Command, E extends DomainEvent>(
  execution: CommandExecution<State, Command, E>,
): Promise<CommandResult<State, E> | null> {
  const revision = execution.hasId ? await execution.trace.find() : null;
  return revision === null ? null : appliedAt(execution, revision);
}

async function appliedAt<State, Command, E extends DomainEvent>(
  { runner, boundary, trace, hasId }: CommandExecution<State, Command, E>,
  revision: number,
): Promise<CommandResult<State, E>> {
  const [stored, folded] = await Promise.all([trace.events(revision), boundary.load()]).catch((error: unknown) => {
    const isClosed = error instanceof GraveyarError && error.code === 'CLOSED';
    throw isClosed ? afterDoubt(error, error) : error;
  });
  const events = stored.filter(({ erased }) => !erased).map((event) => runner.contentOf(event));
  const position = stored.at(-1)?.position ?? folded.last?.position ?? null;
  return { ...loadedOf(runner, boundary, folded), events, position, duplicate: hasId };
}

/** Whether the command was decided on a state that is outdated. */
function isConflict(error: unknown): error is Error {
  return [WrongExpectedVersionError, AppendConditionFailedError, StoreChangedError].some(
    (kind) => error instanceof kind,
  );
}
