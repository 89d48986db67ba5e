/**
 * Appends the events of an import in their order, in batches. The caller fills the next batch while
 * the server stores the previous one.
 *
 * Invariant: one call is in flight, and the server ends it at the first refused event. So after any
 * failure, the store has all events up to some point, and no later one.
 */
import { isDeepStrictEqual } from 'node:util';
import { InvalidArgumentError } from '../../client/index.ts';
import type { AppendResult, GraveyarClient } from '../../client/index.ts';
import { hasContent } from '../../domain/event.ts';
import type { ProposedEvent } from '../../domain/event.ts';
import { limits } from '../../domain/limits.ts';
import { hasSubcode } from '../../domain/subcode.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure, stopIfInterrupted } from '../../runtime/exit/failure.ts';
import { defined } from '../../lib/assert.ts';
import { yieldToEventLoop } from '../../lib/clock.ts';
import { NeedsNewStore } from './event-times.ts';

/** An event on its way into the store. */
export interface ImportedEvent {
  readonly stream: string;
  readonly event: ProposedEvent;
  /** Microseconds since the epoch. Undefined: the event gets the current time. */
  readonly createdAt: number | undefined;
  /** The revision that the event must get. Undefined: it gets the next one of its stream. */
  readonly firstRevision?: number | undefined;
  /** The last revision that its stream must have. Those of a stream's events are consecutive. */
  readonly expectedVersion?: number;
}

/** The place of an event in the store. */
export interface Stored {
  readonly revision: number;
  readonly position: number;
  readonly duplicate: boolean;
}

/** What a writer asks and tells its owner. If a method throws, the writer fails. */
export interface WriterHooks<T> {
  /** Stops the writer before its next call. */
  readonly interrupted: AbortSignal;
  /** Returns those events of a batch that must be appended. */
  select(batch: readonly T[]): Promise<readonly T[]>;
  /** Divides the selected events into parts. Each part is stored before the next is made. */
  divide?(items: readonly T[]): AsyncIterable<readonly T[]>;
  stored(item: T, place: Stored): void;
  /** Returns the events to append in place of a refused one, or null if the import must stop. */
  replace?(item: T, cause: unknown): readonly T[] | null;
  /**
   * Returns the error for an event that the server has refused. With null, the writer goes on
   * without the rest of that stream's events in the batch.
   */
  refused(item: T, cause: unknown): Error | null;
}

/** Consecutive events of one stream and time, which have all lost the same. */
interface Part {
  readonly streamId: string;
  readonly events: ProposedEvent[];
  readonly createdAt: number | undefined;
  readonly firstRevision: number | undefined;
  readonly expectedVersion: number | 'any';
  readonly erased: boolean;
  readonly erasedFields: ProposedEvent['erasedFields'];
}

/** The store has given out a position for the second time. */
export class StoreReplaced extends CommandFailure {
  constructor() {
    super(
      'the store was restored or replaced during the import, and now has later events of the import while earlier ones are missing; import into a new store',
      EXIT.conflict,
    );
  }
}

/** A batch of this size meets its deadline over a slow link too. A larger event goes alone. */
const BATCH_BYTES = 1024 * 1024;
/** The call in flight advances only when the event loop turns, which parsing alone prevents. */
const EVENTS_PER_TURN = 100;

export class OrderedWriter<T extends ImportedEvent> {
  readonly #client: GraveyarClient;
  readonly #hooks: WriterHooks<T>;
  #batch: T[] = [];
  #bytes = 0;
  #sending: Promise<void> = Promise.resolve();
  #highestPosition = -1;

  constructor(client: GraveyarClient, hooks: WriterHooks<T>) {
    this.#client = client;
    this.#hooks = hooks;
  }

  /** Takes the next event. Rejects if an earlier one has failed. */
  async write(item: T): Promise<void> {
    const bytes = item.event.data.length + item.event.metadata.length;
    if (this.#batch.length === limits.appendsPerSequence || this.#bytes + bytes > BATCH_BYTES) await this.#flush();
    this.#bytes += bytes;
    if (this.#batch.push(item) % EVENTS_PER_TURN === 1) await yieldToEventLoop();
  }

  /** Forgets the events that are not sent yet. */
  discard(): void {
    this.#batch = [];
    this.#bytes = 0;
  }

  /** Resolves when all events are stored. Rejects with the first failure, at every call. */
  async drain(): Promise<void> {
    await this.#flush();
    await this.#sending;
  }

  async #flush(): Promise<void> {
    await this.#sending;
    this.#sending = this.#send(this.#batch);
    // The next flush reports the failure.
    this.#sending.catch(() => undefined);
    this.discard();
  }

  async #send(batch: readonly T[]): Promise<void> {
    const selected = await this.#hooks.select(batch);
    for await (const items of this.#hooks.divide?.(selected) ?? [selected]) await this.#store(items);
  }

  /**
   * Stores a batch. After a refusal, it tries half as many events. Halving finds the refused event,
   * and separates existing events from new ones.
   */
  async #store(given: readonly T[]): Promise<void> {
    const items = [...given];
    let size = items.length;
    for (let at = 0; at < items.length;) {
      stopIfInterrupted(this.#hooks.interrupted);
      const sent = items.slice(at, at + size);
      const results = await this.#append(partsOf(sent)).catch((error: unknown) => {
        if (isTemporary(error)) throw error;
        if (sent.length > 1 && !(error instanceof CommandFailure)) return [];
        items.push(...this.#afterRefusal(items.splice(at), error));
        return [];
      });
      size = results.length === 0 ? Math.ceil(sent.length / 2) : sent.length * 2;
      for (const { firstRevision, lastRevision, firstPosition, duplicate } of results) {
        for (let revision = firstRevision; revision <= lastRevision; revision++) {
          const position = firstPosition + revision - firstRevision;
          if (!duplicate && position <= this.#highestPosition) throw new StoreReplaced();
          this.#highestPosition = Math.max(this.#highestPosition, position);
          this.#hooks.stored(defined(items[at++], 'an event for each revision'), { revision, position, duplicate });
        }
      }
    }
  }

  /** Returns the events to append after the first of these was refused. */
  #afterRefusal([first, ...rest]: readonly T[], cause: unknown): readonly T[] {
    const item = defined(first, 'an event');
    const others = this.#hooks.replace?.(item, cause) ?? null;
    if (others !== null) return [...others, ...rest];
    const failure = this.#hooks.refused(item, cause);
    if (failure !== null) throw failure;
    return rest.filter(({ stream }) => stream !== item.stream);
  }

  /** Appends some of the first parts, and resolves with their results. */
  async #append(parts: readonly Part[]): Promise<readonly AppendResult[]> {
    try {
      return await this.#client.transaction(parts, { sequence: true });
    } catch (error) {
      if (!(error instanceof InvalidArgumentError) || error.field !== 'created_at') throw error;
      throw hasSubcode(error, 'TIME_BEFORE_NEWEST')
        ? new NeedsNewStore(error.message)
        : new CommandFailure(error.message);
    }
  }
}

function partsOf(items: readonly ImportedEvent[]): Part[] {
  const parts: Part[] = [];
  for (const { stream, event, createdAt, firstRevision, expectedVersion = 'any' as const } of items) {
    const last = parts.at(-1);
    const next = last?.firstRevision === undefined ? undefined : last.firstRevision + last.events.length;
    // No import destroys, so a line that has content keeps it.
    const erased = 'erased' in event && event.erased === true && !hasContent(event);
    const isAlike = last?.streamId === stream && last.createdAt === createdAt && last.erased === erased;
    const { erasedFields } = event;
    if (isAlike && firstRevision === next && isDeepStrictEqual(last.erasedFields, erasedFields))
      last.events.push(event);
    else
      parts.push({
        streamId: stream,
        events: [event],
        createdAt,
        firstRevision,
        expectedVersion,
        erased,
        erasedFields,
      });
  }
  return parts;
}

/** Whether the error concerns no event, but the server or the connection. */
export function isTemporary(error: unknown): boolean {
  const { code, retryable } = error as { code?: unknown; retryable?: unknown };
  return retryable === true || code === 'DEADLINE_EXCEEDED' || code === 'CLOSED' || code === 'UNAUTHENTICATED';
}
