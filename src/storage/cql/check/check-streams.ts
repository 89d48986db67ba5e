/**
 * The second pass of a check on a CQL database, which lists heads and retentions but no other keys.
 * It reads the stream index head by head.
 *
 * It does not look for surplus entries of types, tags and event ids. A deposed leader may leave
 * them, and no answer depends on them.
 */
import { limits } from '../../../domain/limits.ts';
import { checkStreamIndex, eachChunk } from '../../check/check-entries.ts';
import type { EntriesCheck } from '../../check/check-entries.ts';
import type { ProblemList } from '../../check/problem-list.ts';
import type { KeyValueEntry } from '../../key-value/key-value.ts';
import { RemovedRange } from '../../record/removed-records.ts';
import { mayLack } from '../../state/forgotten-records.ts';
import { kindRange, readStreamHeadKey, streamIndexKey } from '../../state/keys.ts';
import { itemWith } from '../../state/state-view.ts';
import type { StateView } from '../../state/state-view.ts';
import { decodeHead } from '../../state/values.ts';

const STREAMS_AT_ONCE = 256;

/** See `EntriesCheck`. */
export const checkStreams: EntriesCheck = async (view, problems, expected) => {
  const found = { heads: 0, records: 0, retentions: 0 };
  await eachChunk(view.keyValue, problems, kindRange('streamHead'), STREAMS_AT_ONCE, false, async (heads) => {
    const streamIds = heads.map(({ key }) => readStreamHeadKey(key));
    const forgotten = (await problems.guard(() => view.gapsBelow(streamIds))) ?? [];
    const counting = heads.map((head, i) =>
      problems.guard(() => countRecords(view, problems, head, forgotten[i] ?? 0)),
    );
    for (const records of await Promise.all(counting)) found.records += records ?? 0;
    found.heads += heads.length;
  });
  await eachChunk(view.keyValue, problems, kindRange('retention'), STREAMS_AT_ONCE, true, ({ length }) => {
    found.retentions += length;
  });
  const counts = [
    ['head', found.heads, expected.lastRecords, 'listed stream heads'],
    ['index', found.records, expected.records, 'stream index entries'],
    ['index', found.retentions, expected.retentions, 'listed retention settings of streams'],
  ] as const;
  for (const [kind, count, wanted, name] of counts) {
    if (count !== wanted) problems.add(kind, `found ${count} ${name}, expected ${wanted}`);
  }
  return found.heads;
};

/** Checks the stream index of one stream. A leader deletes a record's entry after the record. */
async function countRecords(
  view: StateView,
  problems: ProblemList,
  { key, value }: KeyValueEntry,
  gapsBelow: number,
): Promise<number> {
  const streamId = readStreamHeadKey(key);
  const forgets = (await view.idsKeptFrom(streamId)) !== null;
  const { streamNumber, lastRevision } = decodeHead(value);
  // A damaged revision must not make the scan endless.
  const range = {
    gte: streamIndexKey(streamNumber, 0),
    lt: streamIndexKey(
      streamNumber,
      Math.min(lastRevision + 1, view.end + Math.min(gapsBelow, limits.importedRevision)),
    ),
  };
  const { records } = await checkStreamIndex(view, problems, range, async (firstRevision, { firstPosition }) => {
    if (firstRevision >= gapsBelow && !forgets) return false;
    return (await itemWith(view, firstPosition)) instanceof RemovedRange && mayLack(view, streamId, firstRevision);
  });
  return records;
}
