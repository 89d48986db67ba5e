/**
 * The steps that merging, erasing and pruning share. Each writes a higher file first, and removes
 * what it covers afterwards, so it may be interrupted at any moment.
 */
import type { PageItem } from '../../storage/record/removed-records.ts';
import type { Archive } from '../archive.ts';
import { linkAt } from '../chain.ts';
import { joinGaps } from '../format/gaps.ts';
import type { RecordFile } from '../format/names.ts';
import type { Provenance } from '../format/record-file.ts';

/** Returns the provenance that a new file inherits from the files that it replaces. */
export function provenanceOf(archive: Archive, files: readonly RecordFile[]): Provenance {
  return {
    generation: 1 + Math.max(...files.map(({ generation }) => generation)),
    erasedBelow: Math.min(...files.map((file) => archive.erasedBelowIn(file))),
    consistentFrom: Math.max(...files.map(({ gapTo }) => gapTo)),
    gaps: joinGaps(files),
  };
}

/** Writes the items as a file, and removes the files that are covered then. */
export async function replace(archive: Archive, items: readonly PageItem[], provenance: Provenance): Promise<void> {
  await removeCovered(archive, [await archive.write(items, provenance)]);
}

/**
 * Removes the files that higher files cover. Reads the higher files first, unless they are
 * `trusted`: a damaged file must not displace an intact one.
 */
export async function removeCovered(archive: Archive, trusted: readonly RecordFile[] = []): Promise<void> {
  const links = [...archive.links];
  const used = new Set(links.map(({ file }) => file));
  const intact = new Set(trusted);
  for (const file of archive.files.filter((one) => !used.has(one))) {
    for (const { file: higher } of links.slice(linkAt(links, file.from), linkAt(links, file.to - 1) + 1)) {
      if (!intact.has(higher)) await archive.io.items(higher);
      intact.add(higher);
    }
    await archive.remove(file);
  }
}
