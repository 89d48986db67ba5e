/**
 * The loop of one command: load, decide, append, and again after a conflict.
 *
 * Invariants: it decides again only after the store has refused the append, never after an unknown
 * outcome. It reports a rejection, or no events, only for a state that was current during the call.
 */
import { Backoff } from '../../lib/flow/backoff.ts';
import type { Clock } from '../../lib/clock.ts';
import { pause } from '../connection/pause.ts';
import { AppendConditionFailedError, WrongExpectedVersionError } from '../errors.ts';
import type { DomainEvent } from '../typed/typed-event.ts';
import type { Boundary, Folded, NextCall } from './boundary.ts';
import type { CommandTrace } from './command-trace.ts';
import type { Rules } from './decider.ts';

/** The outcome of a command. */
export interface CommandResult<State, E extends DomainEvent> {
  /** The state after the command; for a duplicate, the current one. */
  readonly state: State;
  /** Its events. For a duplicate: those of the first time that can still be read. */
  readonly events: readonly E[];
  /** A read model that has reached this position shows the outcome. Null: there are no events. */
  readonly position: number | null;
  /** Whether events with this command id were stored already, so that nothing was added. */
  readonly duplicate: boolean;
}

/** What one command needs. */
export interface CommandRun<State, Command, E extends DomainEvent> {
  readonly command: Command;
  readonly rules: Rules<State, Command, E>;
  readonly boundary: Boundary<State>;
  readonly trace: CommandTrace;
  /** Whether the caller gave the id. Otherwise only this call can have applied the command. */
  readonly hasId: boolean;
  readonly attemptsMax: number;
  readonly clock: Clock;
  readonly nextCall: NextCall;
}

/** In milliseconds. Shorter than the client's pauses, which wait for an election. */
const pauses = { first: 4, longest: 250 };

/** Runs a command to its end. Rejects with the last conflict when attempts or time run out. */
export async function runCommand<State, Command, E extends DomainEvent>(
  run: CommandRun<State, Command, E>,
): Promise<CommandResult<State, E>> {
  const { boundary, clock, nextCall } = run;
  const backoff = new Backoff(pauses);
  const cached = boundary.cached();
  let outcome = cached === null ? null : await attempt(run, cached, false);
  // A stale cache is no contention: it costs neither an attempt nor a pause.
  for (let attempts = 0; outcome === null || outcome instanceof Error; attempts += 1) {
    let conflict = outcome ?? undefined;
    if (attempts > 1 && conflict !== undefined) {
      const millis = backoff.next();
      const { signal, deadlineMillis = Infinity } = nextCall();
      if (millis >= deadlineMillis) throw conflict;
      await pause(clock, millis, signal);
      // Its missed events are old by now.
      conflict = undefined;
    }
    outcome = await attempt(run, await boundary.load(conflict), true);
    if (outcome instanceof Error && attempts + 1 >= run.attemptsMax) throw outcome;
  }
  return outcome;
}

/** Resolves with the result, with a conflict, or with null if it needs a current state. */
async function attempt<State, Command, E extends DomainEvent>(
  run: CommandRun<State, Command, E>,
  { held, last }: Folded<State>,
  isCurrent: boolean,
): Promise<CommandResult<State, E> | Error | null> {
  const { rules, boundary, trace } = run;
  let decision;
  try {
    const { events, encoded } = rules.decide(run.command, held.take());
    // Before the append, so that no event is stored that `evolve` refuses.
    const included = encoded.filter((event) => boundary.includes(event));
    decision = { events, encoded, state: rules.afterNew(held.take(), included) };
  } catch (rejection) {
    if (!isCurrent) return null;
    const earlier = await appliedBefore(run);
    if (earlier === null) throw rejection;
    return earlier;
  }
  const { events, encoded, state } = decision;
  if (events.length === 0) {
    if (!isCurrent) return null;
    return (await appliedBefore(run)) ?? { state, events, position: last?.position ?? null, duplicate: false };
  }
  let revision;
  try {
    const identified = encoded.map((event, at) => ({ ...event, id: trace.idOf(at) }));
    const result = await boundary.append(identified, state);
    if (!result.duplicate) return { state, events, position: result.lastPosition, duplicate: false };
    revision = result.firstRevision;
  } catch (error) {
    if (error instanceof WrongExpectedVersionError || error instanceof AppendConditionFailedError) return error;
    revision = trace.revisionIn(error);
    if (revision === null) throw error;
  }
  return appliedAt(run, revision);
}

/** A repeated command is often rejected because of its own events. */
async function appliedBefore<State, Command, E extends DomainEvent>(
  run: CommandRun<State, Command, E>,
): Promise<CommandResult<State, E> | null> {
  const revision = run.hasId ? await run.trace.find() : null;
  return revision === null ? null : appliedAt(run, revision);
}

async function appliedAt<State, Command, E extends DomainEvent>(
  { rules, boundary, trace, hasId }: CommandRun<State, Command, E>,
  revision: number,
): Promise<CommandResult<State, E>> {
  const [stored, { held, last }] = await Promise.all([trace.events(revision), boundary.load()]);
  const events = stored.filter(({ erased }) => !erased).map((event) => rules.contentOf(event));
  const position = stored.at(-1)?.position ?? last?.position ?? null;
  return { state: held.take(), events, position, duplicate: hasId };
}
