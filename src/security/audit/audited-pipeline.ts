/**
 * A caller's pipeline that records its appends and reads for the audit. Refusals are left out: the
 * guarded pipeline below has recorded them.
 */
import type { Append, AppendParts, AppendResult, Sequence } from '../../domain/append.ts';
import { subjectOfPart } from '../../domain/removal/decide-metadata.ts';
import { isStoreError } from '../../domain/errors.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import type {
  AllRead,
  CallerPipeline,
  EventBatch,
  Loaded,
  LoadedStream,
  ReadConsistency,
  StreamDocument,
  StreamPage,
  StreamRead,
  SubscriptionMessage,
  SubscriptionTarget,
} from '../../pipeline/event-pipeline.ts';
import type { Use } from './audit.ts';

/** Receives what was used, and "ok" or the code of the error. Must not throw. */
export type RecordUse = (use: Use, target: string, outcome: string) => void;

/** The target of a read of the whole store. */
export const ALL_STREAMS = 'all streams';

export class AuditedPipeline implements CallerPipeline {
  readonly #pipeline: CallerPipeline;
  readonly #record: RecordUse;
  readonly #coversUse: boolean;

  /** `coversUse` false: records only deletions and changes of metadata among the appends. */
  constructor(pipeline: CallerPipeline, coversUse: boolean, record: RecordUse) {
    this.#coversUse = coversUse;
    this.#pipeline = pipeline;
    this.#record = record;
  }

  /** The pipeline whose use is recorded. */
  get inner(): CallerPipeline {
    return this.#pipeline;
  }

  get identity(): StoreIdentity | null {
    return this.#pipeline.identity;
  }

  append(append: Append, signal: AbortSignal): Promise<readonly AppendResult[]> {
    return this.#watchAppend(append, this.#pipeline.append(append, signal));
  }

  appendSequence(sequence: Sequence, signal: AbortSignal): Promise<readonly AppendResult[]> {
    return this.#watchAppend(sequence, this.#pipeline.appendSequence(sequence, signal));
  }

  #watchAppend<T>(append: AppendParts, result: Promise<T>): Promise<T> {
    for (const part of append.streams) {
      if (part.change !== undefined) void this.#watch('change', subjectOfPart(part), result);
    }
    if (!this.#coversUse) return result;
    return this.#watch('append', [...new Set(append.streams.map(subjectOfPart))].join(' '), result);
  }

  readStream(read: StreamRead, signal: AbortSignal): AsyncIterable<EventBatch> {
    return this.#iterate(read.streamId, this.#pipeline.readStream(read, signal));
  }

  readAll(read: AllRead, signal: AbortSignal): AsyncIterable<EventBatch> {
    return this.#iterate(ALL_STREAMS, this.#pipeline.readAll(read, signal));
  }

  loadStream(read: StreamRead, signal: AbortSignal): Promise<LoadedStream | null> {
    return this.#load(read.streamId, this.#pipeline.loadStream(read, signal));
  }

  loadAll(read: AllRead, signal: AbortSignal): Promise<Loaded | null> {
    return this.#load(ALL_STREAMS, this.#pipeline.loadAll(read, signal));
  }

  subscribe(target: SubscriptionTarget, signal: AbortSignal): AsyncIterable<SubscriptionMessage> {
    const streams = target.kind === 'stream' ? target.streamId : ALL_STREAMS;
    return this.#iterate(streams, this.#pipeline.subscribe(target, signal));
  }

  listStreams(query: Parameters<CallerPipeline['listStreams']>[0], signal: AbortSignal): Promise<StreamPage> {
    return this.#watch('read', `${query.prefix}*`, this.#pipeline.listStreams(query, signal));
  }

  metadata(streamId: string, consistency: ReadConsistency, signal: AbortSignal): Promise<StreamDocument | null> {
    return this.#watch('read', streamId, this.#pipeline.metadata(streamId, consistency, signal));
  }

  #watch<T>(use: Use, target: string, result: Promise<T>): Promise<T> {
    result.then(
      () => {
        this.#record(use, target, 'ok');
      },
      (error: unknown) => {
        this.#failed(use, target, error);
      },
    );
    return result;
  }

  /** A read that does not fit into a load is recorded when it is streamed. */
  #load<T>(target: string, result: Promise<T | null>): Promise<T | null> {
    if (!this.#coversUse) return result;
    result.then(
      (loaded) => {
        if (loaded !== null) this.#record('read', target, 'ok');
      },
      (error: unknown) => {
        this.#failed('read', target, error);
      },
    );
    return result;
  }

  #iterate<T>(target: string, messages: AsyncIterable<T>): AsyncIterable<T> {
    return this.#coversUse ? this.#recorded(target, messages) : messages;
  }

  /** Recorded when the first message arrives, because subscriptions may have no end. */
  async *#recorded<T>(target: string, messages: AsyncIterable<T>): AsyncGenerator<T, void, undefined> {
    let count = 0;
    try {
      for await (const message of messages) {
        if (count === 0) this.#record('read', target, 'ok');
        count += 1;
        yield message;
      }
    } catch (error) {
      if (count === 0) this.#failed('read', target, error);
      throw error;
    }
    if (count === 0) this.#record('read', target, 'ok');
  }

  #failed(use: Use, target: string, error: unknown): void {
    const code = isStoreError(error) ? error.code : 'INTERNAL';
    if (code !== 'PERMISSION_DENIED' && code !== 'UNAUTHENTICATED') this.#record(use, target, code);
  }
}
