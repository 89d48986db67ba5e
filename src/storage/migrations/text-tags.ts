/**
 * Takes the keys that have the text of a tag out of the engine's files. A state of format 1 has
 * them as entries. Releases up to 0.5.0 also wrote them as tombstones, with each tag that they
 * erased or reclaimed.
 *
 * It runs beside reads and writes, and begins again after a crash. Reads look at both kinds of tag
 * entries until none with text is left.
 */
import type { Pace } from '../../lib/flow/pace.ts';
import { kindRange, positionOfKey, readTextKey, tagKey } from '../state/keys.ts';
import type { ReclaimableState } from '../state/reclaimable-state.ts';

const ENTRIES_AT_ONCE = 512;
const NOTHING = new Uint8Array(0);

/** Replaces the entries by those with a hash, clears the files, and begins the garbage note. */
export async function purgeTextTags(
  { keyValue, tagKeys, garbage }: ReclaimableState,
  pace: Pick<Pace, 'spend'>,
  signal: AbortSignal,
): Promise<void> {
  if (garbage.isNoted) return;
  for (let range = kindRange('textTag'); ;) {
    const entries = await keyValue.scan(range, { limit: ENTRIES_AT_ONCE, keysOnly: true });
    const last = entries.at(-1);
    if (last === undefined) break;
    await keyValue.write((batch) => {
      for (const { key } of entries) {
        batch.put(tagKey(readTextKey(key), positionOfKey(key)), NOTHING);
        batch.delete(key);
      }
    });
    await pace.spend(2 * entries.reduce((sum, { key }) => sum + key.length, 0), signal);
    range = { ...range, gte: last.key };
  }
  await keyValue.renew(kindRange('textTag'));
  tagKeys.haveText = false;
  await keyValue.write((batch) => garbage.begin(batch));
}
