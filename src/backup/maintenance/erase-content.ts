/**
 * Carries out the erasures that an archive has among its events: in its own files, and in the
 * lineages that were retired in its favour.
 *
 * Invariant: the `erased` mark is written last, and lists the files that it speaks of. So a file
 * that a deposed leader writes later makes the erasures pending again.
 */
import type { Archive } from '../archive.ts';
import { originalsOf } from '../erased-originals.ts';
import { digestOf } from '../format/names.ts';
import { erasedFrom } from '../read-archive.ts';
import { eraseIn } from './erase-files.ts';
import type { ErasureReport } from './erase-files.ts';
import { eraseElsewhere } from './related-lineages.ts';

/** Resolves when the erasures below `archive.end` are carried out. Does no I/O if they are. */
export async function carryOutErasures(archive: Archive): Promise<ErasureReport> {
  if (archive.erasedBelow >= archive.end) return { rewritten: 0, warnings: [] };
  await archive.refresh();
  const { end, erasedBelow } = archive;
  const elsewhere = await eraseElsewhere(archive);
  if (erasedBelow >= end) return elsewhere;
  const erased = await erasedFrom(archive, erasedBelow);
  const originals = await originalsOf(erased, archive);
  // A file that was written after the erasure counts as clean, but may have originals.
  const earlier = originals.additions === 0 ? 0 : (await eraseIn(archive, originals, end, null)).rewritten;
  const own = await eraseIn(archive, erased, end, { from: erasedBelow, to: end });
  const time = (archive.mark('erased')?.time ?? 0) + 1;
  await archive.setMark({ kind: 'erased', position: end, time }, own.clean.map(digestOf));
  return { ...elsewhere, rewritten: elsewhere.rewritten + earlier + own.rewritten };
}
