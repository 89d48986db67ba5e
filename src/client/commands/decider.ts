/**
 * Deciders: an application's rules as pure functions, and how the SDK calls them. Makes no calls.
 */
import { hash } from 'node:crypto';
import { isPromise } from 'node:util/types';
import type { Query } from '../../domain/query/query.ts';
import { asArray, checkFunction, checkObject, invalid } from '../arguments.ts';
import type { NewEvent } from '../new-event.ts';
import type { RecordedEvent } from '../read/recorded-event.ts';
import type { EventCodec } from '../typed/event-codec.ts';
import { checkJson } from '../typed/exact-value.ts';
import type { DomainEvent, NewTypedEvent } from '../typed/typed-event.ts';
import { UnreadableEventError } from '../typed/unreadable-event.ts';
import { merged } from './command-metadata.ts';
import type { Constants } from './state/constants.ts';
import type { HeldState } from './state/held-state.ts';
import { DeciderInitialState } from './state/initial-state.ts';

/** An event that a decider returns. It gets its id from the command. */
export type DecidedEvent<E extends DomainEvent> = NewTypedEvent<E> & { readonly id?: never };

/**
 * The rules of one kind of stream. The functions are synchronous, have no effects besides changing
 * the state that they are given, and may run several times for one command. `Input` are the events
 * as their schemas accept them, if that differs from what the schemas return.
 */
export interface Decider<State, Command, E extends DomainEvent, Input extends DomainEvent = E> {
  /**
   * Returns the state without events. It may be a shared constant of plain data, which the handler
   * keeps unchanged, so a decider may test `state === EMPTY`. Freeze constants that have more than
   * 256 properties and elements, or the decider gets copies. A snapshot cannot store a constant of
   * the program that is not part of this state.
   */
  readonly initialState: () => State;
  /** Returns the state after an event. */
  readonly evolve: (state: State, event: E) => State;
  /**
   * Returns the events that a command causes: none, one or several. Throws to reject the command.
   */
  readonly decide: (command: Command, state: State) => DecidedEvent<Input> | readonly DecidedEvent<Input>[];
  /**
   * Returns the state after an erased event, of which only the type is left. Without this function,
   * the load fails with UnreadableEventError, because a state that lacks an event may be wrong.
   */
  readonly evolveErased?: (state: State, type: string) => State;
}

/** A decider with the codec of its events. */
export class DeciderRunner<State, Command, E extends DomainEvent> {
  /** A digest of the former names by which events are decoded, if there are any. */
  readonly formerly: string | undefined;
  readonly #codec: EventCodec<E>;
  readonly #decider: Decider<State, Command, E, DomainEvent>;
  readonly #warn: ((message: string) => void) | undefined;
  #knownInitial: DeciderInitialState<State> | null = null;

  /** Throws InvalidArgumentError. */
  constructor(
    decider: Decider<State, Command, E, DomainEvent>,
    codec: EventCodec<E>,
    warn?: (message: string) => void,
  ) {
    checkObject(decider, 'decider');
    for (const name of ['initialState', 'evolve', 'decide'] as const) checkFunction(decider[name], `decider.${name}`);
    if (decider.evolveErased !== undefined) checkFunction(decider.evolveErased, 'decider.evolveErased');
    this.#decider = decider;
    this.#codec = codec;
    const { all } = codec.names;
    this.formerly = all.length === 0 ? undefined : hash('sha256', JSON.stringify(all), 'base64url').slice(0, 16);
    this.#warn = warn;
  }

  get #initial(): DeciderInitialState<State> {
    return (this.#knownInitial ??= new DeciderInitialState(() => this.#decider.initialState(), this.#warn));
  }

  /** The objects that the decider puts into several states. */
  get constants(): Constants {
    return this.#initial.constants;
  }

  /** Returns the state without events. */
  initial(): HeldState<State> {
    return this.#initial.held();
  }

  /** Returns the state for the caller to keep and change. */
  take(held: HeldState<State>): State {
    return this.#initial.take(held);
  }

  /**
   * Returns an event without its place and time, because a cached state cannot know these for the
   * events that it has appended itself.
   */
  contentOf(recorded: RecordedEvent): E {
    const { type, data, metadata } = this.#codec.decode(recorded);
    return { type, data, metadata } as E;
  }

  /** Returns the state after stored events. */
  evolveStored(held: HeldState<State>, events: readonly RecordedEvent[]): HeldState<State> {
    return this.#after(held, events, (before, recorded) => {
      if (!recorded.erased) return this.#decider.evolve(before, this.contentOf(recorded));
      const [type] = this.#codec.names.namesOf(recorded.type);
      if (this.#decider.evolveErased !== undefined) return this.#decider.evolveErased(before, type);
      throw new UnreadableEventError(
        recorded,
        'was erased: add the function evolveErased to the decider, or delete the stream',
      );
    });
  }

  /** Returns the state that a load will give after these events are stored. */
  evolveNew(held: HeldState<State>, events: readonly NewEvent[]): HeldState<State> {
    return this.#after(held, events, (before, event) => this.#decider.evolve(before, this.#codec.readBack(event)));
  }

  /** Passes what the decider returns to `use`, before its changes to the state are discarded. */
  withDecision<T>(command: Command, held: HeldState<State>, use: (decided: unknown) => T): T {
    return held.lend((state) => this.#initial.guard(() => use(this.#decider.decide(command, state))));
  }

  /**
   * Returns the events of a command, as decided and as encoded, each with `metadata` unless that is
   * null. They share no object with the state. Throws what the decider throws.
   */
  decide(
    command: Command,
    held: HeldState<State>,
    metadata: object | null,
    condition?: Query,
  ): { events: DomainEvent[]; encoded: NewEvent[] } {
    return this.withDecision(command, held, (decided) => {
      if (isPromise(decided)) {
        decided.catch(() => undefined);
        throw invalid(
          'decider.decide',
          'returned a promise',
          'events, returned synchronously; fetch the data that decide needs beforehand, and pass it in the command',
        );
      }
      const all = (Array.isArray(decided) ? decided : [decided]) as readonly DecidedEvent<DomainEvent>[];
      const events = all.map((event, at) => {
        checkObject(event, `events[${at}]`);
        const own = metadata === null ? event.metadata : merged(metadata, event.metadata, `events[${at}].metadata`);
        return detached(event, own, `events[${at}]`);
      });
      return { events, encoded: events.map((event, at) => this.#codec.encode(event, `events[${at}]`, condition)) };
    });
  }

  /** Returns a decided event with the data that its schema returns. */
  outputOf(event: DomainEvent, encoded: NewEvent): E {
    return this.#codec.outputOf(event, encoded);
  }

  /** Returns a query that also finds former names. Throws InvalidArgumentError. */
  storedQuery(query: unknown, field: string): Query {
    return this.#codec.queries.query(query, field);
  }

  #after<Event>(
    held: HeldState<State>,
    events: readonly Event[],
    evolve: (state: State, event: Event) => State,
  ): HeldState<State> {
    return events.length === 0 ? held : held.after((state) => this.#initial.fold(state, events, evolve));
  }
}

/**
 * Returns a copy of the event, of its class and with this metadata. Throws InvalidArgumentError.
 */
function detached(event: NewTypedEvent<DomainEvent>, metadata: unknown, field: string): NewTypedEvent<DomainEvent> {
  const { type, data, tags, id = null } = event;
  if (id !== null) throw invalid(`${field}.id`, 'is set by the decider', 'none; pass commandId instead');
  const copy = Object.create(Reflect.getPrototypeOf(event)) as NewTypedEvent<DomainEvent>;
  const members: Record<string, unknown> = { ...event, type };
  for (const [name, value] of Object.entries({ data, metadata, tags: asArray(tags) })) {
    if (value === undefined) continue;
    checkJson(value, `${field}.${name}`);
    members[name] = JSON.parse(JSON.stringify(value));
  }
  return Object.defineProperties(copy, Object.getOwnPropertyDescriptors(members));
}
