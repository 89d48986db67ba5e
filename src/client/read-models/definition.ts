/**
 * The options of a read model, and their checked form. Makes no calls.
 */
import { createHash } from 'node:crypto';
import { streamPrefixOf } from '../../domain/query/filter.ts';
import type { Filter } from '../../domain/query/filter.ts';
import { canonicalQuery } from '../../domain/query/query.ts';
import { isNotice } from '../../domain/removal/removal-notice.ts';
import type { NoticeData } from '../../domain/removal/removal-notice.ts';
import { checkFunction, checkKeys, checkObject, checkText, checkWhole, invalid } from '../arguments.ts';
import { checkFilter, filterMessage } from '../read/read-requests.ts';
import type { FilterInput } from '../read/request-fields.ts';
import type { RecordedEvent } from '../read/recorded-event.ts';
import type { StreamsAndTypes } from '../read/search.ts';
import type { DomainEvent, TypedEvent } from '../typed/typed-event.ts';
import type { ReadModelDatabase } from './database.ts';

/** Events of one stream that were erased or deleted. Both revisions are inclusive. */
export interface Removal extends Pick<NoticeData, 'kind' | 'streamId' | 'fields'> {
  readonly fromRevision: number;
  readonly toRevision: number;
  /** The place of the removal itself in the store. For an expiry, it is the checkpoint. */
  readonly position: number;
}

/** The options that do not depend on the kind of handler. */
interface SharedOptions<Tx> {
  /** Names the read model's checkpoint. Instances with the same name and database take turns. */
  readonly name: string;
  /**
   * Versions count from 1. Raise the version with each change of the filter or of what the handlers
   * write. A higher version takes over and rebuilds, and a lower one stands by. Having no version
   * counts as lower than every version.
   */
  readonly version?: number;
  readonly database: ReadModelDatabase<Tx>;
  /**
   * Selects the events. By default, the read model gets all events except those of system streams.
   */
  readonly filter?: FilterInput | StreamsAndTypes;
  /** Makes the read model empty, or creates it. Runs before the first event, and for a rebuild. */
  readonly reset: (tx: NoInfer<Tx>) => unknown;
  /**
   * Applies an erasure, deletion or truncation, in order with the events. It may name events that
   * the read model never had, or has removed already. With `fields`, the events stay, and have lost
   * only those. It is called once for each range of an
   * erasure, and `eraseStream` causes two calls: `deleted`, then `erased`. With a filter on types
   * or tags, it gets the removals of all streams. If it fails, the read model stops.
   */
  readonly handleRemoval?: (removal: Removal, tx: NoInfer<Tx>) => unknown;
  /**
   * The pause between two checks for events that have expired by a maximum age or count. Each check
   * reads one event of each stream that has the filter's prefix, or else of every stream. It calls
   * `handleRemoval` even for events that an earlier check has reported. The first check comes at
   * the start, and `until` and `lag` do not wait for a check. By default, there are no checks.
   */
  readonly expiryCheckMillis?: number;
  /**
   * Skips events that are unreadable, or at which the handler fails twice. It runs in their place
   * to record them, and may throw to stop instead. Without this function, the read model stops at
   * such an event.
   */
  readonly skip?: (failure: { readonly event: RecordedEvent; readonly error: Error }, tx: NoInfer<Tx>) => unknown;
  /** After this many skips in a row, the next bad event stops the read model. Default: no limit. */
  readonly skipsInARowMax?: number;
  /** The most events in a transaction, which also ends after one second. Default: 500. */
  readonly batchSize?: number;
  /**
   * Another instance takes over within this time of the active one's death. A standby checks five
   * times in this period, and takes over from a stopped instance at its next check. Default: 5,000.
   */
  readonly takeOverMillis?: number;
}

/** Options of `TypedClient.readModel`, with a handler for each event. */
export interface ReadModelOptions<E extends DomainEvent, Tx> extends SharedOptions<Tx> {
  /** Applies an event. Only what it writes with `tx` takes effect exactly once. */
  readonly handle: (event: TypedEvent<E>, tx: NoInfer<Tx>) => unknown;
  readonly handleBatch?: undefined;
}

/** Options of `TypedClient.readModel`, with a handler for many events. */
export interface BatchReadModelOptions<E extends DomainEvent, Tx> extends SharedOptions<Tx> {
  /**
   * Applies 1 to `batchSize` events, which are in order and have no removal between them. Only what
   * it writes with `tx` takes effect exactly once. If it fails, that is rolled back, and it gets
   * the same events one by one.
   */
  readonly handleBatch: (events: readonly TypedEvent<E>[], tx: NoInfer<Tx>) => unknown;
  readonly handle?: undefined;
}

/** A read model has one of the two handlers. */
export type AnyReadModelOptions<E extends DomainEvent, Tx> = ReadModelOptions<E, Tx> | BatchReadModelOptions<E, Tx>;

/** Consecutive events that one call of a handler applies. */
export interface Run {
  readonly count: number;
  readonly apply: (tx: unknown) => unknown;
}

/** Hashes that tell read models with the same name apart. */
export interface DefinitionFingerprint {
  readonly filter: string;
  readonly code: string;
}

/** A read model whose options are checked and complete. */
export interface ReadModelDefinition {
  readonly name: string;
  /** The name of the read model in messages. */
  readonly title: string;
  /** The version is 0 if the read model declares none. */
  readonly version: number;
  readonly fingerprint: DefinitionFingerprint;
  /** What the read model reads from the store. */
  readonly source: { readonly filter?: Filter; readonly includeRemovals: boolean };
  readonly database: ReadModelDatabase<unknown>;
  readonly reset: (tx: unknown) => unknown;
  /** Decodes an event or notice, and returns what applies it. Throws UnreadableEventError. */
  readonly prepare: (event: RecordedEvent) => (tx: unknown) => unknown;
  /**
   * Decodes events up to the first that is unreadable, a notice, or refused by `joins`. Returns
   * null if those are fewer than two, or if the handler takes single events.
   */
  readonly prepareRun: (
    events: readonly RecordedEvent[],
    from: number,
    joins: (event: RecordedEvent) => boolean,
  ) => Run | null;
  readonly skip: SharedOptions<unknown>['skip'];
  readonly skipsInARowMax: number;
  readonly remove: (removal: Removal, tx: unknown) => Promise<void>;
  readonly expiryCheckMillis: number | null;
  readonly batchSize: number;
  readonly takeOverMillis: number;
}

const KEYS = [
  'name',
  'version',
  'database',
  'filter',
  'reset',
  'handle',
  'handleBatch',
  'handleRemoval',
  'expiryCheckMillis',
  'skip',
  'skipsInARowMax',
  'batchSize',
  'takeOverMillis',
] as const;

/** Checks the options. Throws InvalidArgumentError. */
export function defineReadModel<E extends DomainEvent, Tx>(
  options: AnyReadModelOptions<E, Tx>,
  decode: (event: RecordedEvent) => TypedEvent<E>,
): ReadModelDefinition {
  checkKeys(options, KEYS, 'options');
  const filter = (options.filter ?? null) === null ? undefined : checkFilter(options.filter as FilterInput);
  const { name, version, database, reset, handle, handleBatch, handleRemoval, skip } = options;
  const { batchSize = 500, takeOverMillis = 5_000, skipsInARowMax } = options;
  checkObject(database, 'options.database');
  checkFunction(Reflect.get(database, 'checkpoint'), 'options.database.checkpoint');
  checkFunction(reset, 'options.reset');
  if (handleBatch === undefined) checkFunction(handle, 'options.handle');
  else checkFunction(handleBatch, 'options.handleBatch');
  if ([handle, handleBatch].every(Boolean)) {
    throw invalid('options.handleBatch', 'is given together with options.handle', 'only one of them');
  }
  if (handleRemoval !== undefined) checkFunction(handleRemoval, 'options.handleRemoval');
  if (skip !== undefined) checkFunction(skip, 'options.skip');
  const remove = async (removal: Removal, tx: unknown): Promise<void> => {
    await handleRemoval?.(removal, tx as Tx);
    database.checkTransaction?.(tx as Tx);
  };
  const applyNotice = async (notice: RecordedEvent, tx: unknown): Promise<void> => {
    const { ranges, ...what } = notice.json() as NoticeData;
    for (const [fromRevision, toRevision] of ranges) {
      await remove({ ...what, fromRevision, toRevision, position: notice.position }, tx);
    }
    if (what.kind === 'erased') await database.requestPurgeErased?.(tx as Tx);
  };
  return {
    name: checkText(name, 'options.name'),
    title: `the read model ${JSON.stringify(name)}`,
    version: version === undefined ? 0 : checkWhole(version, 'options.version', 1),
    fingerprint: {
      filter: hashOf(filterText(filter)),
      code: hashOf([reset, handle ?? handleBatch, handleRemoval].map(String).join().replaceAll(/\s/gu, '')),
    },
    source: { ...(filter === undefined ? {} : { filter }), includeRemovals: handleRemoval !== undefined },
    database,
    reset: (tx) => reset(tx as Tx),
    prepare(event) {
      if (isNotice(event)) return (tx) => applyNotice(event, tx);
      const decoded = decode(event);
      return (tx) => (handleBatch === undefined ? handle(decoded, tx as Tx) : handleBatch([decoded], tx as Tx));
    },
    prepareRun(events, from, joins) {
      if (handleBatch === undefined) return null;
      const decoded: TypedEvent<E>[] = [];
      for (let event = events[from]; event && !isNotice(event) && joins(event); event = events[from + decoded.length]) {
        try {
          decoded.push(decode(event));
        } catch {
          // `prepare` reports the error when this event has its turn.
          break;
        }
      }
      return decoded.length < 2 ? null : { count: decoded.length, apply: (tx) => handleBatch(decoded, tx as Tx) };
    },
    skip: skip && ((failure, tx) => skip(failure, tx as Tx)),
    skipsInARowMax: skipsInARowMax === undefined ? Infinity : checkWhole(skipsInARowMax, 'options.skipsInARowMax'),
    remove,
    expiryCheckMillis: checkExpiry(options),
    batchSize: checkWhole(batchSize, 'options.batchSize', 1),
    takeOverMillis: checkWhole(takeOverMillis, 'options.takeOverMillis', 1),
  };
}

function checkExpiry<Tx>(options: SharedOptions<Tx>): number | null {
  const { expiryCheckMillis, handleRemoval, filter } = options;
  const field = 'options.expiryCheckMillis';
  if (expiryCheckMillis === undefined) return null;
  checkFunction(handleRemoval, 'options.handleRemoval');
  // Only the server can test a pattern, and it lists streams by prefix.
  if (filter?.kind === 'stream-regex') throw invalid(field, 'cannot follow a stream-regex', 'any other filter');
  return checkWhole(expiryCheckMillis, field, 1);
}

/** Checkpoints keep the hash of this text, so it must be the same in every release. */
function filterText(filter: Filter | undefined): string {
  if (filter?.kind === 'query') return canonicalQuery(filter.query) + streamPrefixOf(filter);
  return JSON.stringify(filterMessage(filter)?.kind ?? null);
}

function hashOf(text: string): string {
  return createHash('sha256').update(text).digest('base64url').slice(0, 8);
}
