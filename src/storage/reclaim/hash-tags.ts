/**
 * Replaces the tag index entries of format 1, whose keys have the text of a tag, by entries with
 * its hash. Runs beside reads and writes, in small steps that may be interrupted: reads look at
 * both kinds of entries until none of the old ones is left.
 */
import type { KeyValue } from '../key-value/key-value.ts';
import { kindRange, positionOfKey, readTextKey, tagKey } from '../state/keys.ts';

const ENTRIES_AT_ONCE = 512;
const NOTHING = new Uint8Array(0);

/** Replaces some entries. Returns the bytes of their keys; 0 when none is left. */
export async function hashSomeTags(keyValue: KeyValue): Promise<number> {
  const entries = await keyValue.scan(kindRange('textTag'), { limit: ENTRIES_AT_ONCE, keysOnly: true });
  if (entries.length === 0) return 0;
  await keyValue.write((batch) => {
    for (const { key } of entries) {
      batch.put(tagKey(readTextKey(key), positionOfKey(key)), NOTHING);
      batch.delete(key);
    }
  });
  return entries.reduce((sum, { key }) => sum + key.length, 0);
}
