/**
 * Deciders: an application's rules as pure functions, and how the SDK calls them. Makes no calls.
 */
import { checkFunction, checkObject, invalid } from '../arguments.ts';
import type { NewEvent } from '../new-event.ts';
import type { RecordedEvent } from '../read/recorded-event.ts';
import type { EventCodec } from '../typed/event-codec.ts';
import type { DomainEvent, NewTypedEvent } from '../typed/typed-event.ts';
import { UnreadableEventError } from '../typed/unreadable-event.ts';
import { hold } from './held-state.ts';

/** An event that a decider returns. It gets its id from the command. */
export type DecidedEvent<E extends DomainEvent> = NewTypedEvent<E> & { readonly id?: never };

/**
 * The rules of one kind of stream. The functions are synchronous, have no effects besides changing
 * the state that they are given, and may run several times for one command.
 */
export interface Decider<State, Command, E extends DomainEvent> {
  /** The state without events. */
  readonly initialState: () => State;
  /** The state after an event. */
  readonly evolve: (state: State, event: E) => State;
  /** The events that a command causes: none, one or several. Throws to reject the command. */
  readonly decide: (command: Command, state: State) => DecidedEvent<E> | readonly DecidedEvent<E>[];
  /**
   * The state after an erased event, of which only the type is left. Default: the load fails with
   * UnreadableEventError, because a state that lacks an event may be wrong.
   */
  readonly evolveErased?: (state: State, type: string) => State;
}

/** A decider with the codec of its events. */
export class Rules<State, Command, E extends DomainEvent> {
  readonly #codec: EventCodec<E>;
  readonly #decider: Decider<State, Command, E>;

  /** Throws InvalidArgumentError. */
  constructor(decider: Decider<State, Command, E>, codec: EventCodec<E>) {
    checkObject(decider, 'decider');
    for (const name of ['initialState', 'evolve', 'decide'] as const) checkFunction(decider[name], `decider.${name}`);
    if (decider.evolveErased !== undefined) checkFunction(decider.evolveErased, 'decider.evolveErased');
    this.#decider = decider;
    this.#codec = codec;
  }

  /** A copy, because the decider may return the same object each time, and change it later. */
  initial(): State {
    return hold(this.#decider.initialState()).take();
  }

  /** An event without its place and time, which a cached state cannot know of its own events. */
  contentOf(recorded: RecordedEvent): E {
    const { type, data, metadata } = this.#codec.decode(recorded);
    return { type, data, metadata } as E;
  }

  /** The state after stored events. May change `state`. */
  afterStored(state: State, events: readonly RecordedEvent[]): State {
    return events.reduce((before, recorded) => {
      if (!recorded.erased) return this.#decider.evolve(before, this.contentOf(recorded));
      if (this.#decider.evolveErased !== undefined) return this.#decider.evolveErased(before, recorded.type);
      throw new UnreadableEventError(recorded, 'was erased: give the decider evolveErased, or delete the stream');
    }, state);
  }

  /** The state that a load will give after these events are stored. May change `state`. */
  afterNew(state: State, events: readonly NewEvent[]): State {
    return events.reduce((before, event) => this.#decider.evolve(before, this.#codec.readBack(event)), state);
  }

  /** The events of a command, as decided and as encoded. Throws what the decider throws. */
  decide(command: Command, state: State): { events: readonly DecidedEvent<E>[]; encoded: NewEvent[] } {
    const decided: unknown = this.#decider.decide(command, state);
    if (decided instanceof Promise) {
      decided.catch(() => undefined);
      throw invalid('decider.decide', 'returned a promise', 'events; fetch what it needs into the command');
    }
    const events = (Array.isArray(decided) ? decided : [decided]) as readonly DecidedEvent<E>[];
    const encoded = events.map((event, at) => {
      const one = this.#codec.encode(event, `events[${at}]`);
      if (one.id !== null) throw invalid(`events[${at}].id`, 'is set by the decider', 'none; pass commandId instead');
      return one;
    });
    return { events, encoded };
  }
}
