/**
 * Puts the streams of an extract back into the running store. Revisions only grow, so a stream is
 * deleted, and gets its old and newer events again.
 *
 * Invariants:
 * - Every write expects a version. A stream that refuses one gets no further event, and is named.
 * - A stream counts as rebuilt only after a read has shown it whole.
 * - The erasures since the extract, or since an earlier fork, are looked up before the first
 *   append, and after the last.
 * - A stream gets no copy while its ACL admits a reader whom it has refused since the moment.
 * - All streams carry an undo's mark before the first is deleted or gets a copy.
 */
import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import {
  GraveyarError,
  PermissionDeniedError,
  StreamTombstonedError,
  WrongExpectedVersionError,
} from '../../../client/index.ts';
import type { GraveyarClient, StreamAcl, StreamMetadata } from '../../../client/index.ts';
import type { ProposedEvent } from '../../../domain/event.ts';
import { limits } from '../../../domain/limits.ts';
import { relinked, targetOf } from '../../../domain/query/relink.ts';
import { hasLists, isWider } from '../../../domain/removal/acl-lists.ts';
import { FIELD_NAMES, METADATA_FIELDS } from '../../../domain/removal/metadata-fields.ts';
import { isNotice } from '../../../domain/removal/removal-notice.ts';
import type { NoticeData } from '../../../domain/removal/removal-notice.ts';
import { undoMarkId } from '../../../domain/removal/undo-mark.ts';
import type { StoreIdentity } from '../../../domain/store-identity.ts';
import { stopIfInterrupted } from '../../../runtime/exit/failure.ts';
import { defined } from '../../../lib/assert.ts';
import { AT_ONCE, forEachConcurrently } from '../../../lib/flow/for-each-concurrently.ts';
import { parseExactJson } from '../../../lib/text/exact-json.ts';
import { isTemporary, OrderedWriter } from '../ordered-writer.ts';
import type { ImportedEvent, Stored } from '../ordered-writer.ts';
import { probe } from '../probes.ts';
import { CHANGED, examineStream } from './examine-stream.ts';
import type { FileEvent, FileStream, RebuildFile } from './rebuild-file.ts';
import { NOTICES } from './shared-history.ts';
import type { SharedHistory } from './shared-history.ts';

type Copy = FileEvent & ImportedEvent;

interface Options {
  readonly interrupted: AbortSignal;
  readonly allowWiderAcls: boolean;
}

const TOMBSTONED =
  'is tombstoned, and accepts no events; extract it under a new name with --as, and import that file without --rebuild';
const ERASED = 'has an erasure that is newer than the extract; repeat the extract and the import';
const ERASED_MEANWHILE =
  'was erased during the import, and the erasure may have missed re-imported events; repeat that erasure';
const REASON = 'the original of this copy was erased';
const FORKED =
  "has changed since the restore or fork, in this store or in the earlier lineage; if this store's own archive lacks its events, back the store up, extract the stream from the earlier lineage with --as, and import that file without --rebuild";

export class Rebuild {
  readonly #client: GraveyarClient;
  readonly #file: RebuildFile;
  readonly #end: number;
  readonly #interrupted: AbortSignal;
  readonly #store: StoreIdentity;
  readonly #allowWiderAcls: boolean;

  constructor(
    client: GraveyarClient,
    file: RebuildFile,
    shared: SharedHistory,
    { interrupted, allowWiderAcls }: Options,
  ) {
    this.#allowWiderAcls = allowWiderAcls;
    this.#client = client;
    this.#file = file;
    this.#store = shared.store;
    this.#end = shared.end;
    this.#interrupted = interrupted;
  }

  /** Gives each stream of the file its plan or problem. */
  async plan(): Promise<void> {
    await this.#followErasures(ERASED);
    await this.#forEach(this.#file.streams.values(), async (stream) => {
      if (stream.problem !== undefined) return undefined;
      if (stream.lastPosition >= this.#end) return CHANGED;
      const { problem, unerased, ...found } = await examineStream(this.#client, this.#file, stream);
      if (found.plan !== undefined) await this.#checkRights(stream, found.plan.deletes);
      const present = found.plan && (await this.#client.streamMetadata(stream.stream)).metadata;
      const widened = present && this.#widened(stream, present);
      if (widened !== undefined) return widened;
      const limitChanges = present === undefined ? [] : changesOf(stream, present);
      this.#file.streams.set(stream.stream, { ...stream, ...found, limitChanges, erases: unerased.length > 0 });
      return problem;
    });
  }

  /** Yields the events that the plans append, in the order of the file. */
  *copies(): Generator<Copy> {
    for (const { stream, index, event, original } of this.#file.events()) {
      const { plan } = this.#stream(stream);
      if (plan === undefined || index < plan.from) continue;
      const expectedVersion = plan.after + index - plan.from;
      yield { stream, index, event: this.#relinked(event), original, createdAt: undefined, expectedVersion };
    }
  }

  /** Carries the plans out. A stream for which that fails gets a problem. */
  async run(stored: (copy: FileEvent, place: Stored) => void): Promise<void> {
    await this.#forEach(this.#file.streams.values(), async (stream) => {
      return stream.plan && this.#begin(stream);
    });
    const writer = new OrderedWriter<Copy>(this.#client, {
      interrupted: this.#interrupted,
      select: (batch) => Promise.resolve(batch),
      divide: (batch) => this.#prepare(batch),
      stored,
      refused: ({ stream }, cause) => {
        this.#leave(stream, problemOf(cause));
        return null;
      },
    });
    for (const copy of this.copies()) await writer.write(copy);
    await writer.drain();
    await this.#followErasures(ERASED_MEANWHILE);
    await this.#forEach(this.#file.streams.values(), (stream) => this.#finish(stream));
  }

  /**
   * Yields the batch in parts that begin only a few streams. So one round of calls deletes these,
   * and the next call appends their first copies.
   */
  async *#prepare(batch: readonly Copy[]): AsyncGenerator<readonly Copy[]> {
    const isSound = ({ stream }: { readonly stream: string }): boolean => this.#stream(stream).problem === undefined;
    const starts = batch.flatMap(({ stream, index }, at) => {
      const found = this.#stream(stream);
      return found.plan?.from === index ? [{ at, found }] : [];
    });
    for (let [done, at] = [0, 0]; at < batch.length; done += AT_ONCE) {
      const streams = starts.slice(done, done + AT_ONCE).map(({ found }) => found);
      await this.#forEach(streams.filter(isSound), async (stream) => {
        const { deletes, after } = defined(stream.plan, 'a plan');
        const options = { expectedVersion: after, store: this.#store, metadataEventId: markOf(stream) };
        if (deletes) await this.#client.deleteStream(stream.stream, options);
        return undefined;
      });
      const end = starts[done + AT_ONCE]?.at ?? batch.length;
      yield batch.slice(at, end).filter(isSound);
      at = end;
    }
  }

  /** Sets the old limits, and leaves the mark. May return a problem. */
  async #begin(stream: FileStream): Promise<string | undefined> {
    const { metadata, revision } = await this.#client.streamMetadata(stream.stream);
    const widened = this.#widened(stream, metadata);
    if (widened !== undefined) return widened;
    const { custom, truncateBefore } = metadata;
    const { acl: _lists, ...old } = parseExactJson(stream.metadata) as StreamMetadata;
    const acl = aclAfter(stream, metadata);
    const wanted = { ...old, ...(acl && { acl }), ...(custom && { custom }) };
    const isSame = isDeepStrictEqual({ ...wanted, truncateBefore }, { ...metadata, truncateBefore });
    // An interrupted import has left the mark before its first copy.
    if (isSame && stream.plan?.deletes === false && stream.hasReadable === true) return undefined;
    const options = { expectedVersion: revision ?? 'no-stream', store: this.#store, id: markOf(stream) } as const;
    await this.#client.setStreamMetadata(stream.stream, wanted, options).catch((error: unknown) => {
      // The mark alone is not worth a refusal.
      if (!isSame || !(error instanceof PermissionDeniedError)) throw error;
    });
    if (isDeepStrictEqual(acl, metadata.acl)) return undefined;
    // An ACL that has returned may refuse the rest.
    await examineStream(this.#client, this.#file, stream);
    await this.#checkRights(stream, false);
    return undefined;
  }

  /** Returns a problem if the copies would reach readers who could not read the originals. */
  #widened(stream: FileStream, present: StreamMetadata): string | undefined {
    const read = aclAfter(stream, present)?.read;
    if (this.#allowWiderAcls || !isWider(read, stream.readers)) return undefined;
    const now = read === undefined ? 'every user with a grant' : JSON.stringify(read);
    return `would show its lost events to ${now}, but only ${JSON.stringify(stream.readers)} had read access the whole time; narrow the ACL, or pass --allow-wider-acls`;
  }

  async #finish(stream: FileStream): Promise<string | undefined> {
    const { plan, problem, unerased } = await examineStream(this.#client, this.#file, stream);
    while (unerased.length > 0) {
      const options = { reason: REASON, store: this.#store };
      await this.#client.eraseEvents(stream.stream, unerased.splice(0, limits.erasureRanges), options);
    }
    return plan === undefined ? problem : CHANGED;
  }

  /** A stream gets the problem if the file does not tell which of its events were erased. */
  async #followErasures(problem: string): Promise<void> {
    const read = this.#client.readAll({ ...NOTICES, from: this.#end, store: this.#store, signal: this.#interrupted });
    for await (const event of read) {
      const stream = isNotice(event) ? this.#file.streams.get(event.streamId) : undefined;
      if (stream === undefined) continue;
      const { kind, ranges, fields } = event.json() as NoticeData;
      if (fields !== undefined) {
        this.#leave(stream.stream, problem);
        continue;
      }
      if (kind !== 'erased') this.#file.streams.set(stream.stream, { ...stream, removedTo: ranges[0]?.[1] ?? 0 });
      for (const [from, to] of kind === 'erased' ? ranges : []) {
        const covered = Math.min(to, stream.lastRevision) + 1 - Math.max(from, stream.firstRevision);
        // Only the archive knows the ids of earlier copies, and whether a stream was erased whole.
        const isUnclear = this.#file.erase(stream.stream, [from, to], event.position) < covered;
        if (isUnclear || (from === 0 && to >= stream.lastRevision)) this.#leave(stream.stream, problem);
      }
    }
  }

  /** Rejects if a right is missing. Each write expects a version that no stream has. */
  async #checkRights({ stream }: FileStream, deletes: boolean): Promise<void> {
    const { refusal } = await probe(this.#client, stream, [randomUUID()]);
    if (refusal instanceof Error) throw refusal;
    const never = { expectedVersion: Number.MAX_SAFE_INTEGER };
    if (deletes) await this.#client.deleteStream(stream, never).catch(unlessWrongVersion);
    if (this.#file.erasedFrom(stream, 0) === 0) return;
    await this.#client.eraseEvents(stream, [0], { ...never, reason: REASON }).catch(unlessWrongVersion);
  }

  #relinked(event: ProposedEvent): ProposedEvent {
    const target = targetOf(event);
    if (target === null) return event;
    const index = this.#file.indexOf(target.streamId, target.revision);
    const offset = this.#file.streams.get(target.streamId)?.offset;
    return index === undefined || offset === undefined ? event : relinked(event, target, index + offset);
  }

  /** The work on a stream may return a problem. */
  #forEach(streams: Iterable<FileStream>, work: (stream: FileStream) => Promise<string | undefined>): Promise<void> {
    return forEachConcurrently(streams, async (stream) => {
      stopIfInterrupted(this.#interrupted);
      const problem = await work(stream).catch(problemOf);
      if (problem !== undefined) this.#leave(stream.stream, problem);
    });
  }

  /** A stream keeps its first problem. */
  #leave(stream: string, problem: string): void {
    const found = this.#stream(stream);
    // No new extract of the earlier lineage would know more.
    const isForked = this.#store.lineage !== found.lineage && (problem === CHANGED || problem === ERASED);
    this.#file.streams.set(stream, { problem: isForked ? FORKED : problem, ...found });
  }

  #stream(stream: string): FileStream {
    return defined(this.#file.streams.get(stream), 'a stream of the file');
  }
}

/** The present lists stay, and a list that the stream has lost returns. */
function aclAfter({ metadata }: FileStream, { acl }: StreamMetadata): StreamAcl | undefined {
  const old = (parseExactJson(metadata) as StreamMetadata).acl;
  return hasLists(old) ? { ...old, ...acl } : acl;
}

/** Describes how a rebuild changes the limits and the ACL. */
function changesOf(stream: FileStream, present: StreamMetadata): string[] {
  const old = parseExactJson(stream.metadata) as StreamMetadata;
  const changed = FIELD_NAMES.filter((name) => METADATA_FIELDS[name].isExported && present[name] !== old[name]);
  return [
    ...changed.map((name) => `${name} changes from ${present[name] ?? 'none'} to ${old[name] ?? 'none'}`),
    ...(isDeepStrictEqual(aclAfter(stream, present), present.acl)
      ? []
      : ['the old ACL, which may deny you access, is restored']),
  ];
}

/** A file of a release before 0.8.0 does not say how far back it reaches. */
function markOf({ end, since = end, firstRevision }: FileStream): string {
  return undoMarkId({ since, from: firstRevision }, randomUUID());
}

function unlessWrongVersion(error: unknown): void {
  if (!(error instanceof WrongExpectedVersionError)) throw error;
}

/** Throws an error that concerns more than one stream, so that no further stream is deleted. */
function problemOf(error: unknown): string {
  if (error instanceof StreamTombstonedError) return TOMBSTONED;
  if (error instanceof WrongExpectedVersionError) return CHANGED;
  if (!(error instanceof GraveyarError) || isTemporary(error)) throw error;
  if (error.code === 'EVENT_ID_CONFLICT') return CHANGED;
  if (error.code !== 'PERMISSION_DENIED') throw error;
  return `cannot be rebuilt by this user: ${error.message.replace('; nothing was done', '')}`;
}
