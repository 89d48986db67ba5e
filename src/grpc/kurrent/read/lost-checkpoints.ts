/**
 * Remembers the checkpoints of streams that a restored store has refused as beyond the end. They
 * are from the lost history. Clients subscribe again after a failure, and would skip events once
 * the stream has regrown to their checkpoint.
 *
 * A revision alone does not tell its history, so a checkpoint that was never refused here passes.
 */
import { status as Code } from '@grpc/grpc-js';
import { dropOldest } from '../../../lib/collections/drop-oldest.ts';
import type { SubscriptionStart } from '../../../pipeline/event-pipeline.ts';
import { headRevision } from '../append/run-append.ts';
import { CompatibleError } from '../../../wire/kurrent/compatible-error.ts';
import type { StoreParts } from '../parts.ts';

/** Beyond these limits, the oldest entries are forgotten. */
export const LOST_STREAMS_MAX = 4096;
export const LOST_REVISIONS_MAX = 16;

export class LostCheckpoints {
  readonly #streams = new Map<string, readonly number[]>();

  /** Notes that a subscription after this revision was refused. */
  add(streamId: string, revision: number): void {
    const others = this.#streams.get(streamId)?.filter((one) => one !== revision) ?? [];
    this.#streams.delete(streamId);
    this.#streams.set(streamId, [...others, revision].slice(-LOST_REVISIONS_MAX));
    dropOldest(this.#streams, LOST_STREAMS_MAX);
  }

  /**
   * Throws if the start is a lost checkpoint. A subscription from the beginning clears those of its
   * stream, because it reaches the same revisions anew.
   */
  admit(streamId: string, start: SubscriptionStart): void {
    if (start.kind === 'beginning') this.#streams.delete(streamId);
    if (start.kind !== 'after' || this.#streams.get(streamId)?.includes(start.value) !== true) return;
    const problem = `revision ${start.value} of stream ${JSON.stringify(streamId)} was lost when the store was restored or forked, and that revision now belongs to a different event`;
    const advice = 'subscribe from the start of the stream';
    throw new CompatibleError(Code.FAILED_PRECONDITION, `${problem}: ${advice}`, 'invalid-position', {});
  }
}

/**
 * For a restored store. A start after revision 0 of a missing stream cannot be refused, because
 * applications also subscribe that way to streams that never existed.
 */
export async function reportLostFirstEvent(
  { pipeline, warn }: StoreParts,
  streamId: string,
  start: SubscriptionStart,
  signal: AbortSignal,
): Promise<void> {
  if (start.kind !== 'after' || start.value > 0 || (await headRevision(pipeline, streamId, signal)) !== null) return;
  const problem = 'a subscription will skip the first event of a stream that this restored store lacks';
  warn(`${problem}; if its checkpoint is from before the restore, subscribe from the start`, { streamId });
}
