/**
 * The pipeline as one caller may use it. All operations of clients on streams pass through here: an
 * operation that is added to the pipeline does not compile until this file says what it needs.
 *
 * A caller without the right to a stream gets the same answer whether or not the stream exists. A
 * session must use one guarded pipeline for all its appends, which then keep their order.
 */
import type { Append, AppendCondition, AppendParts, AppendResult, Sequence, StreamAppend } from '../domain/append.ts';
import { subjectOfPart } from '../domain/removal/decide-metadata.ts';
import { isStoreError, StoreError } from '../domain/errors.ts';
import { limits } from '../domain/limits.ts';
import { EVERY_EVENT, namesFields } from '../domain/query/query.ts';
import type { Query } from '../domain/query/query.ts';
import type { StoreIdentity } from '../domain/store-identity.ts';
import { wholeStreams } from '../domain/whole-streams.ts';
import { defined, unreachable } from '../lib/assert.ts';
import type {
  AllRead,
  CallerPipeline,
  EventBatch,
  Importer,
  Loaded,
  LoadedStream,
  ReadConsistency,
  StreamDocument,
  StreamPage,
  StreamRead,
  SubscriptionMessage,
  SubscriptionTarget,
  Visibility,
} from '../pipeline/event-pipeline.ts';
import type { Selection } from '../pipeline/erase/find-targets.ts';
import { eventsIn } from '../pipeline/read/stream-reads.ts';
import { isOfMove } from '../pipeline/import/move.ts';
import type { StreamAcls } from '../pipeline/system/stream-acls.ts';
import { LOAD_BYTES_MAX } from '../pipeline/event-pipeline.ts';
import { isSystemStream, subjectOf } from '../domain/removal/stream-metadata.ts';
import {
  isAdministrator,
  mayImport,
  mayReadAcross,
  mayReadAll,
  mayTouch,
  mayTouchAll,
  mayTouchSome,
  NEEDS,
} from '../domain/access/decide.ts';
import type { Rights, StreamNeed } from '../domain/access/decide.ts';
import { viewOf } from '../domain/access/default-acl.ts';
import type { CatchUp, OpenOperations } from './open-operations.ts';
import type { AccessAction } from '../domain/access/role.ts';

/** What the guarded pipelines of all callers share. */
export interface GuardParts {
  readonly pipeline: CallerPipeline;
  readonly acls: StreamAcls;
  readonly operations: OpenOperations;
  /** Every check waits for it. */
  readonly caughtUp: CatchUp;
}

/** The caller that a pipeline is guarded for. */
export interface GuardedCaller {
  /** Counts an append. Throws OVERLOADED when the caller has reached a limit. */
  readonly spend: (append: AppendParts) => void;
  /** When its credentials expire, in microseconds since the epoch. */
  readonly expiresAt: number;
  /** What it may do now. Throws NOT_SERVING when its credentials are no longer valid. */
  readonly rights: () => Rights;
  /** Records that the caller was refused this, and returns the error of `permissionDenied`. */
  readonly refuse: (action: AccessAction, target: string, streamId?: string) => StoreError;
}

const NEEDS_FIELDS =
  'A condition on a field must also see the events that an ACL hides, so add a grant such as "match-hidden-fields on *", which lets the user test guesses about their content';
const NONE: ReadonlySet<string> = new Set();
/** A read loads this many ACLs at once, because each load waits for the thread pool. */
const ACL_LOADS_MAX = 16;

export class GuardedPipeline implements CallerPipeline {
  readonly #parts: GuardParts;
  readonly #caller: GuardedCaller;
  /** Settles when the last append that had to wait for an ACL was passed on. Null: none waits. */
  #lastWaiting: Promise<unknown> | null = null;

  constructor(parts: GuardParts, caller: GuardedCaller) {
    this.#parts = parts;
    this.#caller = caller;
  }

  get identity(): StoreIdentity | null {
    return this.#parts.pipeline.identity;
  }

  append(asked: Append, signal: AbortSignal): Promise<readonly AppendResult[]> {
    return asked.condition === null ? this.#append(asked, signal) : this.#appendIf(asked.condition, asked, signal);
  }

  appendSequence(sequence: Sequence, signal: AbortSignal): Promise<readonly AppendResult[]> {
    const send = (importer?: Importer): Promise<readonly AppendResult[]> =>
      this.#inTurn(sequence, signal, () => this.#parts.pipeline.appendSequence(sequence, signal, importer));
    return sequence.streams.some(mayJump) || isOfMove(sequence) ? this.#importer(sequence, signal).then(send) : send();
  }

  /** Only the leader's decision shows whether a jump removes events, so it needs these rights. */
  async #importer(sequence: Sequence, signal: AbortSignal): Promise<Importer | undefined> {
    if (this.identity !== null) await this.#parts.caughtUp(signal);
    const rights = this.#caller.rights();
    if (isAdministrator(rights)) return undefined;
    if (isOfMove(sequence) && !mayImport(rights)) throw this.#caller.refuse('append', 'the record of the move');
    const deletable = new Set<string>();
    const check = async ({ streamId }: StreamAppend): Promise<void> => {
      if (await this.#may(NEEDS.delete, streamId)) deletable.add(streamId);
    };
    await Promise.all(sequence.streams.filter(mayJump).map(check));
    return {
      user: rights.user,
      refusalOfRemoval: (streamId) =>
        deletable.has(streamId) ? null : this.#caller.refuse('delete', `stream ${JSON.stringify(streamId)}`, streamId),
    };
  }

  /**
   * An ACL turns off no rule, so hidden events count, and the error does not show them. A match by
   * a field reveals content, so it counts only in the streams of a grant.
   */
  async #appendIf(condition: AppendCondition, asked: Append, signal: AbortSignal): Promise<readonly AppendResult[]> {
    if (this.identity !== null) await this.#parts.caughtUp(signal);
    const own = this.#caller.rights();
    if (isAdministrator(own)) return this.#append(asked, signal);
    // Otherwise a tenant could test guesses about the tags of all other tenants.
    if (!mayReadAll(own)) throw this.#caller.refuse('read', 'all streams, because the append has a condition');
    if (condition.query.items.some(namesFields) && !mayTouchSome(own, 'match-hidden-fields')) {
      const { code, message, details } = this.#caller.refuse(
        'match-hidden-fields',
        'the streams that the condition must check',
      );
      throw new StoreError(code, `${message}. ${NEEDS_FIELDS}`, details);
    }
    const afterPosition = await this.#beforeHiddenMatches(condition, signal);
    // A search stops at the first match that counts, so a failure is about the latest stream.
    let hiddenStream = '';
    const ignores = async (streamId: string, isByField: boolean): Promise<boolean> => {
      hiddenStream = (await this.#hides(streamId)) ? streamId : '';
      return hiddenStream !== '' && !this.#countsHidden(streamId, isByField);
    };
    try {
      return await this.#append({ ...asked, condition: { ...condition, afterPosition, ignores } }, signal);
    } catch (error) {
      if (hiddenStream === '' || !isStoreError(error) || !error.is('APPEND_CONDITION_FAILED')) throw error;
      // Only the audit gets the name.
      this.#caller.refuse('read', `stream ${JSON.stringify(hiddenStream)}, which has failed a condition`);
      throw hiddenMatch(condition, error.details.streamId);
    }
  }

  #countsHidden(streamId: string, isByField: boolean): boolean {
    return isByField
      ? mayTouch(this.#caller.rights(), NEEDS.matchHiddenFields, streamId, null)
      : !isSystemStream(streamId);
  }

  /**
   * The position after which the condition is checked. The caller's read has left out hidden
   * events, so those before its position count too.
   */
  async #beforeHiddenMatches({ query, afterPosition }: AppendCondition, signal: AbortSignal): Promise<number | null> {
    const hidesNothing = this.#parts.acls.isEmpty && this.#caller.rights().defaults === undefined;
    // A condition on every event asks only whether something was appended since.
    if (afterPosition === null || hidesNothing || query === EVERY_EVENT) return afterPosition;
    let after = afterPosition;
    for (const [isByField, items] of Map.groupBy(query.items, namesFields)) {
      after = Math.min(after, (await this.#firstHiddenMatch({ items }, isByField, signal)) - 1);
    }
    return after < 0 ? null : after;
  }

  /** The position of the first hidden match that counts, or Infinity. */
  async #firstHiddenMatch(query: Query, isByField: boolean, signal: AbortSignal): Promise<number> {
    const visibility: Visibility = {
      hidden: async (streamIds) => {
        const all = [...streamIds()];
        const hidden = await this.visibility.hidden(() => all);
        return new Set(all.filter((id) => !hidden.has(id) || !this.#countsHidden(id, isByField)));
      },
    };
    const read: AllRead = {
      direction: 'forwards',
      from: null,
      limit: 1,
      filter: { kind: 'query', query },
      consistency: { kind: 'linearizable' },
      visibility,
    };
    for await (const { position } of eventsIn(this.#parts.pipeline.readAll(read, signal))) return position;
    return Infinity;
  }

  #append(append: Append, signal: AbortSignal): Promise<readonly AppendResult[]> {
    return this.#inTurn(append, signal, () => this.#parts.pipeline.append(append, signal));
  }

  /** Calls `send` once the request is allowed, and all earlier ones have been passed on. */
  #inTurn<T>(request: AppendParts, signal: AbortSignal, send: () => Promise<T>): Promise<T> {
    const { pipeline } = this.#parts;
    let allowed: Promise<unknown> | null;
    try {
      const caughtUp = pipeline.identity === null ? null : this.#parts.caughtUp(signal);
      allowed = caughtUp === null ? this.#checkAppend(request) : caughtUp.then(() => this.#checkAppend(request));
    } catch (error) {
      return Promise.reject(error instanceof Error ? error : new Error(String(error)));
    }
    if (allowed === null && this.#lastWaiting === null) return send();
    const turn = Promise.all([allowed, this.#lastWaiting]);
    const result = turn.then(send);
    // A refusal settles `turn` early, but later appends must still wait for the earlier ones.
    const passedOn = Promise.allSettled([turn, this.#lastWaiting]).then(() => {
      if (this.#lastWaiting === passedOn) this.#lastWaiting = null;
    });
    this.#lastWaiting = passedOn;
    return result;
  }

  readStream(read: StreamRead, signal: AbortSignal): AsyncIterable<EventBatch> {
    const { operations, pipeline } = this.#parts;
    const { expiresAt } = this.#caller;
    const check = (): Promise<void> => this.#check(NEEDS.read, read.streamId);
    return operations.run({ check, expiresAt }, signal, (own) => pipeline.readStream(read, own));
  }

  readAll(read: AllRead, signal: AbortSignal): AsyncIterable<EventBatch> {
    const { operations, pipeline } = this.#parts;
    const { visibility } = this;
    const guard = { check: () => this.#checkAcross(read.filter), expiresAt: this.#caller.expiresAt };
    return operations.run(guard, signal, (own) => pipeline.readAll({ ...read, visibility }, own));
  }

  /** Checks before and after the load, which may wait for a change of rights to be applied. */
  async loadStream(read: StreamRead, signal: AbortSignal): Promise<LoadedStream | null> {
    await this.#parts.caughtUp(signal);
    await this.#check(NEEDS.read, read.streamId);
    try {
      return await this.#parts.pipeline.loadStream(read, signal);
    } finally {
      await this.#check(NEEDS.read, read.streamId);
    }
  }

  async loadAll(read: AllRead, signal: AbortSignal): Promise<Loaded | null> {
    await this.#parts.caughtUp(signal);
    this.#checkAcross(read.filter);
    const loaded = await this.#parts.pipeline.loadAll({ ...read, visibility: this.visibility }, signal);
    this.#checkAcross(read.filter);
    if (loaded !== null || read.filter?.kind !== 'query' || isAdministrator(this.#caller.rights())) return loaded;
    // Only visible events may decide whether the result fits. Returning null would reveal that
    // hidden events match.
    let batch: EventBatch | null = null;
    for await (const next of this.readAll(read, signal)) {
      if (batch !== null || next.wire.length > LOAD_BYTES_MAX) return null;
      batch = next;
    }
    return { batch };
  }

  subscribe(target: SubscriptionTarget, signal: AbortSignal): AsyncIterable<SubscriptionMessage> {
    const { operations, pipeline } = this.#parts;
    const { expiresAt } = this.#caller;
    if (target.kind === 'stream') {
      const check = (): Promise<void> => this.#check(NEEDS.read, target.streamId);
      return operations.run({ check, expiresAt }, signal, (own) => pipeline.subscribe(target, own));
    }
    const { visibility } = this;
    return operations.run({ check: () => this.#checkAcross(target.filter), expiresAt }, signal, (own) =>
      pipeline.subscribe({ ...target, visibility }, own),
    );
  }

  async listStreams(query: Parameters<CallerPipeline['listStreams']>[0], signal: AbortSignal): Promise<StreamPage> {
    await this.#parts.caughtUp(signal);
    this.#checkAcross(null);
    const found: StreamPage['streams'][number][] = [];
    let { after, consistency } = query;
    for (let limit = Math.min(query.limit + 1, limits.pageSize); ; limit = limits.pageSize) {
      const wider = { ...query, after, consistency, limit };
      const page = await this.#parts.pipeline.listStreams(wider, signal);
      const hidden = await this.visibility.hidden(() => page.streams.map(({ streamId }) => streamId));
      found.push(...page.streams.filter(({ streamId }) => !hidden.has(streamId)));
      // The token of the next page must not reveal a stream that the caller may not see.
      if (found.length > query.limit) {
        const streams = found.slice(0, query.limit);
        return { streams, next: defined(streams.at(-1), 'a page with streams').streamId };
      }
      if (page.next === null) return { streams: found, next: null };
      if (page.streams.length < limit) {
        // The page has run out of time among deleted streams. Their names are secret too.
        const next = (await this.#hides(subjectOf(page.next) ?? page.next)) ? found.at(-1)?.streamId : page.next;
        if (next !== undefined) return { streams: found, next };
      }
      after = page.next;
      consistency = { kind: 'local' };
    }
  }

  async metadata(streamId: string, consistency: ReadConsistency, signal: AbortSignal): Promise<StreamDocument | null> {
    await this.#parts.caughtUp(signal);
    await this.#check(NEEDS.readMetadata, streamId);
    return this.#parts.pipeline.metadata(streamId, consistency, signal);
  }

  /** Rejects with PERMISSION_DENIED unless the caller may do this to the stream. */
  checkStream(need: StreamNeed, streamId: string): Promise<void> {
    return this.#check(need, streamId);
  }

  /**
   * Rejects unless the caller may erase every stream that the selection could match. A search must
   * also look into streams that an ACL hides, and only the action `backup` allows that.
   */
  async checkSelection({ prefix, condition }: Selection, signal: AbortSignal): Promise<Visibility> {
    await this.#parts.caughtUp(signal);
    const rights = this.#caller.rights();
    const scope = prefix === '' ? 'all streams' : `all streams that begin with ${JSON.stringify(prefix)}`;
    if (!mayTouchAll(rights, 'erase', prefix)) throw this.#caller.refuse('erase', scope);
    if (condition !== null && !mayTouchAll(rights, 'backup', prefix)) {
      throw this.#caller.refuse('backup', `${scope}, because the search must ignore ACLs`);
    }
    return this.visibility;
  }

  /** The streams that the caller may read, at each moment. */
  readonly visibility: Visibility = {
    hidden: async (streamIds) => {
      if (isAdministrator(this.#caller.rights())) return NONE;
      const hidden = new Set<string>();
      const loads: Promise<unknown>[] = [];
      try {
        for (const streamId of streamIds()) {
          const isVisible = this.#may(NEEDS.read, streamId);
          if (isVisible === false) hidden.add(streamId);
          else if (isVisible !== true) loads.push(isVisible.then((may) => may || hidden.add(streamId)));
          if (loads.length === ACL_LOADS_MAX) await Promise.all(loads.splice(0));
        }
      } finally {
        if (loads.length > 0) await Promise.all(loads);
      }
      return hidden;
    },
  };

  readonly #hides = async (streamId: string): Promise<boolean> => !(await this.#may(NEEDS.read, streamId));

  /** Answers at once unless the stream's ACL must be loaded. */
  #may(need: StreamNeed, streamId: string): boolean | Promise<boolean> {
    const rights = this.#caller.rights();
    if (isAdministrator(rights)) return true;
    // No ACL applies to a system stream, and each partition of a projection has two such streams.
    const acl = isSystemStream(streamId) ? null : this.#parts.acls.of(streamId);
    if (acl instanceof Promise) return acl.then((loaded) => mayTouch(rights, need, streamId, loaded));
    return mayTouch(rights, need, streamId, acl);
  }

  async #check(need: StreamNeed, streamId: string): Promise<void> {
    if (!(await this.#may(need, streamId))) throw this.#refusal(need, streamId);
  }

  /** Allows reads of all streams, which then show only what the caller may read. */
  #checkAcross(filter: AllRead['filter']): void {
    const rights = this.#caller.rights();
    if (mayReadAcross(rights, filter)) return;
    throw this.#caller.refuse('read', rights.defaults === undefined ? 'any stream' : viewOf(filter));
  }

  /** Throws or rejects unless the caller may make the append. Null: it may. */
  #checkAppend(append: AppendParts): Promise<unknown> | null {
    const rights = this.#caller.rights();
    this.#caller.spend(append);
    if (isAdministrator(rights)) return null;
    const streams = wholeStreams(append.streams);
    const needs = streams.map((part): [StreamNeed, string] => [needOf(part), subjectOfPart(part)]);
    for (const { streamId } of append.checks ?? []) {
      // A failed check reveals the last revision, which writers of the stream learn anyway.
      if (!streams.some((part) => part.streamId === streamId)) needs.push([NEEDS.read, streamId]);
    }
    // No check may begin before a refusal is thrown: its rejection would be unhandled.
    const open = needs.filter(([need, streamId]) => {
      const allowed = this.#may(need, streamId);
      if (allowed === false) throw this.#refusal(need, streamId);
      return allowed !== true;
    });
    return open.length === 0 ? null : Promise.all(open.map(([need, streamId]) => this.#check(need, streamId)));
  }

  #refusal(need: StreamNeed, streamId: string): StoreError {
    const target = `stream ${JSON.stringify(streamId)}`;
    const denied = this.#caller.refuse(need.action, target, streamId);
    const rights = this.#caller.rights();
    if (!mayTouch(rights, need, streamId, null)) return denied;
    // The roles allow it, so another grant would not help.
    const message = `the ACL of ${target} does not give user "${rights.user}" the action "${need.action}"`;
    return new StoreError(denied.code, `${message}; nothing was done`, denied.details);
  }
}

function mayJump({ firstRevision = 0 }: StreamAppend): boolean {
  return firstRevision > 0;
}

function hiddenMatch({ afterPosition }: AppendCondition, streamId = ''): StoreError {
  const message = 'the condition failed: an event that you may not read matches its query';
  return new StoreError('APPEND_CONDITION_FAILED', message, { position: 0, afterPosition, hidden: true, streamId });
}

function needOf({ erasure, change }: StreamAppend): StreamNeed {
  if (erasure !== undefined) return NEEDS.erase;
  switch (change) {
    case undefined:
      return NEEDS.append;
    case 'set':
      return NEEDS.changeMetadata;
    case 'delete':
    case 'tombstone':
      return NEEDS.delete;
    default:
      return unreachable(change, 'metadata change');
  }
}
