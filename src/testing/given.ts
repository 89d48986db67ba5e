/**
 * Given, when, then for deciders. Needs no server and no test framework: a failed expectation
 * throws an AssertionError. Events pass through JSON, as they do through the store.
 */
import assert from 'node:assert/strict';
import { inspect } from 'node:util';
import { EventCodec } from '../client/typed/event-codec.ts';
import type { DomainEvent, NewTypedEvent } from '../client/typed/typed-event.ts';
import { Rules } from '../client/commands/decider.ts';
import type { Decider } from '../client/commands/decider.ts';

/** What a command is expected to do. */
export interface Outcome<E extends DomainEvent> {
  /** It causes exactly these events, with these tags and metadata, and `evolve` accepts them. */
  readonly thenEvents: (expected: readonly NewTypedEvent<E>[]) => void;
  /** It is rejected with an error of this class, or whose text matches. */
  readonly thenThrows: (expected: RegExp | (new (...all: never) => Error)) => void;
}

/** Begins a test of a decider with the events that have happened. */
export function given<State, Command, E extends DomainEvent>(
  decider: Decider<State, Command, E>,
  events: readonly NoInfer<NewTypedEvent<E>>[] = [],
): { readonly when: (command: Command) => Outcome<E> } {
  const codec = new EventCodec<E>({});
  const rules = new Rules(decider, codec);
  const past = events.map((event, at) => codec.encode(event, `given[${at}]`));
  const state = (): State => rules.afterNew(rules.initial(), past);
  const stored = (all: unknown): unknown => JSON.parse(JSON.stringify(all));
  return {
    when: (command) => ({
      thenEvents(expected) {
        const decision = rules.decide(command, state());
        for (const [at, event] of expected.entries()) codec.encode(event, `expected[${at}]`);
        assert.deepEqual(stored(decision.events), stored(expected));
        rules.afterNew(state(), decision.encoded);
      },
      thenThrows(expected) {
        const before = state();
        assert.throws(
          () => decider.decide(command, before),
          expected,
          `the command is not rejected with ${inspect(expected)}`,
        );
      },
    }),
  };
}
