/**
 * Copies the states of a projection, and the newest event of each of its result streams. It holds
 * two steps at a time, however many partitions there are. A dry run only reads.
 */
import { IMPORT_STEP } from '../../../../domain/server-projection.ts';
import type { ServerProjectionImport } from '../../../../domain/server-projection.ts';
import { importedBytes } from '../../../../jobs/projections/imported-states.ts';
import { scriptLimits } from '../../../../jobs/projections/sandbox/script.ts';
import { allEnded } from '../../../../lib/flow/all-ended.ts';
import { forEachConcurrently } from '../../../../lib/flow/for-each-concurrently.ts';
import type { TakeOverContext } from './context.ts';
import { noteOutput } from './projection-places.ts';
import type { SourceProgress } from './projection-places.ts';
import { NotPortable, partitionStreams, readState, tagOf, textOf } from './projection-records.ts';
import type { SourceProjection } from './projection-records.ts';

/** Notes the results in `progress`. Rejects with {@link NotPortable}. */
export async function copyStates(
  context: TakeOverContext,
  projection: SourceProjection,
  progress: SourceProgress,
  isPerStream: boolean,
): Promise<void> {
  let step: ServerProjectionImport = { states: [], results: [] };
  let bytes = 0;
  let sending = Promise.resolve();
  // The source is read while the newest step is stored, so reads wait only for the steps before it.
  let earlier = sending;
  const send = async (): Promise<void> => {
    const imported = step;
    step = { states: [], results: [] };
    bytes = 0;
    if (!context.dryRun) await context.client.serverProjections.update(projection.name, { imported });
  };
  const add = (item: ServerProjectionImport['states' | 'results'][number], stream: string): Promise<void> => {
    context.progress();
    if (Object.values(item).some((value) => Buffer.byteLength(String(value)) > scriptLimits.stateBytes)) {
      throw new NotPortable(`"${stream}" has a state of more than ${scriptLimits.stateBytes} bytes`);
    }
    const size = importedBytes(item);
    if (step.states.length + step.results.length === IMPORT_STEP.itemsMax || bytes + size > IMPORT_STEP.bytesMax) {
      earlier = sending;
      sending = allEnded([earlier, send()]);
      // The failure is thrown when the next step is full, or at the end.
      sending.catch(() => undefined);
    }
    bytes += size;
    if ('state' in item) step.states.push(item);
    else step.results.push(item);
    return earlier;
  };
  try {
    await forEachConcurrently(
      partitionStreams(context, projection, '-checkpoint', isPerStream),
      async ([partition, stream]) => {
        await add({ partition, ...(await readState(context, projection, stream, progress.checkpoint)) }, stream);
      },
    );
    await forEachConcurrently(
      partitionStreams(context, projection, '-result', isPerStream),
      async ([partition, stream]) => {
        const event = await context.source.last(stream);
        const tag = event && tagOf(projection, event);
        if (event === null || tag === null) return;
        noteOutput(progress, tag);
        // A result under another name would lack its ACL.
        if (context.streamName(stream) !== stream) return;
        await context.copyMetadata(event);
        await add({ partition, revision: event.revision, type: event.type, text: textOf(event.data) }, stream);
      },
    );
  } finally {
    await sending;
  }
  await send();
}
