/**
 * Checks that an engine has the entries that reads need to find the given pages: the stream, type
 * and tag indexes, stream heads and retentions. Does not check the index of event ids.
 */
import type { StreamHead } from '../../domain/append.ts';
import { metadataStreamOf } from '../../domain/removal/stream-metadata.ts';
import { retentionsIn } from '../../storage/state/retentions.ts';
import { readHeads } from '../../storage/state/state-view.ts';
import { writeGroup } from '../../storage/state/write-group.ts';
import { joinGroup } from '../../storage/record/group.ts';
import type { KeyValueEntry, KeyValueReader } from '../../storage/key-value/key-value.ts';
import { keyKinds, retentionKey } from '../../storage/state/keys.ts';
import { recordsIn } from '../../storage/record/removed-records.ts';
import type { PageItem } from '../../storage/record/removed-records.ts';

export class IndexCheck {
  readonly #entries: KeyValueEntry[] = [];
  readonly #heads = new Map<string, StreamHead>();
  /** By the id of the metadata stream. */
  readonly #retentions = new Map<string, KeyValueEntry>();

  /** Takes the items of the next page. */
  expect(items: readonly PageItem[]): void {
    const put = (key: Uint8Array, value: Uint8Array): void => {
      if (key[0] !== keyKinds.page && key[0] !== keyKinds.largeRecord) this.#entries.push({ key, value });
    };
    writeGroup({ put, delete: () => undefined }, joinGroup(items), this.#heads);
    for (const [streamId, value] of retentionsIn(recordsIn(items))) {
      this.#retentions.set(metadataStreamOf(streamId), { key: retentionKey(streamId), value });
    }
  }

  /** Describes the first entry that is missing or wrong. Null: there is none. */
  async problemIn(reader: KeyValueReader): Promise<string | null> {
    if (this.#heads.size === 0) return null;
    const entries = [...this.#entries];
    const heads = await readHeads(reader, [...this.#heads.keys()]);
    for (const [i, [streamId, wanted]] of [...this.#heads].entries()) {
      const head = heads[i];
      if (head?.streamNumber !== wanted.streamNumber || head.lastRevision < wanted.lastRevision) {
        return `the head of stream "${streamId}" is missing or outdated`;
      }
      const retention = this.#retentions.get(streamId);
      if (retention !== undefined && head.lastRevision === wanted.lastRevision) entries.push(retention);
    }
    const values = await reader.getMany(entries.map(({ key }) => key));
    const wrong = entries.find(({ value }, i) => {
      const found = values[i] ?? null;
      return found === null || Buffer.compare(found, value) !== 0;
    });
    return wrong === undefined ? null : `the index entry ${Buffer.from(wrong.key).toString('hex')} is missing or wrong`;
  }
}
