/**
 * Given, when, then for deciders. Needs no server and no test framework: a failed expectation
 * throws an AssertionError. Events pass through JSON, as they do through the store.
 */
import assert from 'node:assert/strict';
import { inspect } from 'node:util';
import { EventCodec } from '../client/typed/event-codec.ts';
import type { DomainEvent, NewTypedEvent, TypedOptions } from '../client/typed/typed-event.ts';
import { DeciderRunner } from '../client/commands/decider.ts';
import type { Decider } from '../client/commands/decider.ts';
import type { HeldState } from '../client/commands/state/held-state.ts';

/** What a command is expected to do. */
export interface Outcome<E extends DomainEvent> {
  /**
   * Expects that the command causes exactly these events, with these tags and metadata, and
   * `evolve` accepts them.
   */
  readonly thenEvents: (expected: readonly NewTypedEvent<E>[]) => void;
  /** Expects that the command is rejected with an error of this class, or whose text matches. */
  readonly thenThrows: (expected: RegExp | (new (...all: never) => Error)) => void;
}

/**
 * Begins a test of a decider with the events that have happened. With `schemas`, events are
 * validated, and `evolve` gets the schemas' output.
 */
export function given<State, Command, E extends DomainEvent, Input extends DomainEvent = E>(
  decider: Decider<State, Command, E, Input>,
  events: readonly NoInfer<NewTypedEvent<E | Input>>[] = [],
  options: NoInfer<Pick<TypedOptions<E>, 'schemas' | 'formerly'>> = {},
): { readonly when: (command: Command) => Outcome<E | Input> } {
  const codec = new EventCodec<E>(options);
  const runner = new DeciderRunner(decider, codec);
  const past = events.map((event, at) => codec.encode(event, `given[${at}]`));
  const state = (): HeldState<State> => runner.evolveNew(runner.initial(), past);
  const stored = (all: unknown): unknown => JSON.parse(JSON.stringify(all));
  return {
    when: (command) => ({
      thenEvents(expected) {
        const decision = runner.decide(command, state(), null);
        for (const [at, event] of expected.entries()) codec.encode(event, `expected[${at}]`);
        assert.deepEqual(stored(decision.events), stored(expected));
        runner.evolveNew(state(), decision.encoded);
      },
      thenThrows(expected) {
        const before = state();
        assert.throws(
          () => runner.withDecision(command, before, () => undefined),
          expected,
          `the command is not rejected with ${inspect(expected)}`,
        );
      },
    }),
  };
}
