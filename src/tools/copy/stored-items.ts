/**
 * Reads what a store has for each position, including what its readers no longer see.
 */
import { forksIn, LINEAGE_STREAM } from '../../domain/store-identity.ts';
import type { ForkPoint } from '../../domain/store-identity.ts';
import { readStreamForwards } from '../../storage/state/read/read-stream.ts';
import { readHeads } from '../../storage/state/state-view.ts';
import { Erasures } from '../../storage/state/erasures.ts';
import { readRecords } from '../../storage/state/read/read-records.ts';
import type { StateView } from '../../storage/state/state-view.ts';
import type { KeyValueReader } from '../../storage/key-value/key-value.ts';
import { recordSource } from '../../storage/ports/record-source.ts';
import type { RecordSource } from '../../storage/ports/record-source.ts';
import type { CopySource } from './ports.ts';

/** A view of the pages below `end` that hides nothing. */
export function storedView(keyValue: KeyValueReader, end: number): StateView {
  return {
    keyValue,
    end,
    tagKeys: { haveText: false },
    visible: (appends) => Promise.resolve(appends),
    gapsBelow: (streamIds) => Promise.resolve(streamIds.map(() => 0)),
    idsKeptFrom: () => Promise.resolve(null),
  };
}

/** Returns the forks that led to the source, oldest first. */
export async function forksOf({ reader, end }: CopySource): Promise<readonly ForkPoint[]> {
  const [head = null] = await readHeads(reader, [LINEAGE_STREAM]);
  return head === null
    ? []
    : forksIn(readStreamForwards(storedView(reader, end), { streamId: LINEAGE_STREAM, head }, 0));
}

/**
 * Returns the records of the source. Erased content is left out, even if it is still on disk. See
 * `ArchiveSource` for `consistentFrom`.
 */
export function recordsOf({ reader, end, rewrittenAt }: CopySource): RecordSource & { consistentFrom(): number } {
  // Reclaiming in a source whose servers run may leave gaps in a plain read of all pages.
  const source = recordSource(async function* (from) {
    yield* readRecords(storedView(reader, end), from, (await Erasures.open(reader)).forRead());
  }, end);
  return { ...source, consistentFrom: () => rewrittenAt?.() ?? 0 };
}
