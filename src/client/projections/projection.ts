/**
 * A projection as applications use it. Only `run` applies events; the other methods work in any
 * process that reaches the store and the database.
 */
import type { Filter } from '../../domain/query/filter.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { Backoff } from '../../lib/flow/backoff.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import { checkFunction, checkKeys, checkObject, checkOptions, checkText, checkWhole } from '../arguments.ts';
import type { CallOptions } from '../client-options.ts';
import { pause, waitFor } from '../connection/pause.ts';
import { DeadlineExceededError } from '../errors.ts';
import { filterMessage } from '../read/read-requests.ts';
import type { RecordedEvent } from '../read/recorded-event.ts';
import type { DomainEvent, TypedEvent } from '../typed/typed-event.ts';
import type { ClientParts } from '../typed/untyped-client.ts';
import type { Checkpoint, ReadModelDatabase } from './database.ts';
import { BEGINNING, Projector } from './projector.ts';
import type { Definition } from './projector.ts';

/** Options of `TypedClient.projection`. */
export interface ProjectionOptions<E extends DomainEvent, Tx> {
  /** Names its checkpoint. Instances with the same name and database take turns. */
  readonly name: string;
  readonly database: ReadModelDatabase<Tx>;
  /** Default: all events, except those of system streams. Rebuild after changing it. */
  readonly filter?: Filter;
  /** Makes the read model empty, or creates it. Runs before the first event, and for a rebuild. */
  readonly reset: (tx: NoInfer<Tx>) => unknown;
  /** Applies an event. Only what it writes with `tx` takes effect exactly once. */
  readonly handle: (event: TypedEvent<E>, tx: NoInfer<Tx>) => unknown;
  /** The most events in a transaction. Default: 500. */
  readonly batchSize?: number;
  /** Another instance takes over when the active one was silent for this long. Default: 5,000. */
  readonly takeOverMillis?: number;
}

/** How far a read model is behind the store. Both are 0 when it has all its events. */
export interface ProjectionLag {
  /** From the first event that it lacks to the store's last one, matching or not. */
  readonly positions: number;
  /** The age of the first event that it lacks, by this machine's clock. */
  readonly millis: number;
}

const KEYS = ['name', 'database', 'filter', 'reset', 'handle', 'batchSize', 'takeOverMillis'];
const POLL_MILLIS = { first: 2, longest: 100 };

/** Checks the options. Throws InvalidArgumentError. */
export function defineProjection<E extends DomainEvent, Tx>(
  options: ProjectionOptions<E, Tx>,
  decode: (event: RecordedEvent) => TypedEvent<E>,
): Definition {
  checkKeys(options, KEYS, 'options');
  const { name, database, filter, reset, handle, batchSize = 500, takeOverMillis = 5_000 } = options;
  checkObject(database, 'options.database');
  checkFunction(Reflect.get(database, 'checkpoint'), 'options.database.checkpoint');
  checkFunction(reset, 'options.reset');
  checkFunction(handle, 'options.handle');
  filterMessage(filter);
  return {
    name: checkText(name, 'options.name'),
    database,
    filter: filter === undefined ? {} : { filter },
    reset: (tx) => reset(tx as Tx),
    apply: (event, tx) => handle(decode(event), tx as Tx),
    batchSize: checkWhole(batchSize, 'options.batchSize', 1),
    takeOverMillis: checkWhole(takeOverMillis, 'options.takeOverMillis', 1),
  };
}

/** Made by `TypedClient.projection`. */
export class Projection {
  readonly #parts: ClientParts;
  readonly #definition: Definition;

  constructor(parts: ClientParts, definition: Definition) {
    this.#parts = parts;
    this.#definition = definition;
  }

  /**
   * Applies existing events and then new ones, while no other instance does. When the signal is
   * aborted, it commits the current batch and resolves. Rejects with PROJECTION_FAILED when the
   * handler throws, with the errors of the database, and with those that end a subscription.
   */
  async run(options: Pick<CallOptions, 'signal'> = {}): Promise<void> {
    checkKeys(options, ['signal'], 'options');
    checkOptions(options, 'options');
    await new Projector(this.#parts, this.#definition).run(options.signal ?? new AbortController().signal);
  }

  /** Empties the read model. The running instance notices it, and begins anew. */
  rebuild(): Promise<void> {
    const { name, database, reset } = this.#definition;
    return database.transaction(name, async (_, tx) => {
      await reset(tx);
      return BEGINNING;
    });
  }

  /**
   * Resolves when the read model has all its events up to the position, such as that of an append.
   * Rejects with DeadlineExceededError after the client's `deadlineMillis`, or the one given here.
   * Null, the position of a command that found and caused no events, is always reached.
   */
  async until(position: number | null, options: CallOptions = {}): Promise<void> {
    if (position === null) return;
    checkWhole(position, 'position');
    const { name, database } = this.#definition;
    const backoff = new Backoff(POLL_MILLIS);
    await this.#within(options, `the wait for position ${position} in`, async (signal) => {
      for (let looks = 0, lacks = -1; ; looks += 1) {
        if (looks > 0) await pause(this.#parts.clock, backoff.next(), signal);
        const saved = await database.checkpoint(name);
        const reached = saved?.position ?? -1;
        if (reached >= position) return;
        if (saved === null || reached < lacks) continue;
        // The checkpoint passes events that do not match only now and then.
        lacks = (await this.#firstAfter(saved, signal))?.position ?? Infinity;
        if (lacks > position) return;
      }
    });
  }

  /** How far the read model is behind. */
  lag(options: CallOptions = {}): Promise<ProjectionLag> {
    const { client, clock } = this.#parts;
    return this.#within(options, 'measuring the lag of', async (signal) => {
      const saved = await this.#definition.database.checkpoint(this.#definition.name);
      const first = await this.#firstAfter(saved ?? BEGINNING, signal);
      if (first === undefined) return { positions: 0, millis: 0 };
      const [last = first] = await client.readAll({ signal, direction: 'backwards', limit: 1 }).toArray();
      const millis = Math.max(0, Math.round((clock.nowMicros() - first.createdAt) / 1000));
      return { positions: last.position - first.position + 1, millis };
    });
  }

  /** Ends at the deadline or the abort, even while the database does not answer. */
  async #within<T>(options: CallOptions, what: string, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    checkOptions(options, 'options');
    const { signal, deadlineMillis = this.#parts.deadlineMillis } = options;
    const subject = `${what} the projection ${JSON.stringify(this.#definition.name)}`;
    const late = (): Error =>
      new DeadlineExceededError(`${subject} did not end within its deadline of ${describeDuration(deadlineMillis)}`);
    return waitFor(work, this.#parts.clock, deadlineMillis, signal, late);
  }

  async #firstAfter({ position, store }: Checkpoint, signal: AbortSignal): Promise<RecordedEvent | undefined> {
    const within = store === null ? {} : { store: JSON.parse(store) as StoreIdentity };
    const read = { signal, ...this.#definition.filter, ...within, from: (position ?? -1) + 1, limit: 1 };
    return (await this.#parts.client.readAll(read).toArray())[0];
  }
}
