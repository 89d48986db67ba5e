/**
 * Counts what a task reads of an archive in memory.
 */
import type { Archive } from '../../../src/backup/archive.ts';
import { openArchive } from '../../../src/backup/open-archive.ts';
import { memoryTarget } from './memory-target.ts';
import type { TargetFiles } from './memory-target.ts';

/** Bytes of whole files of records, of their stream indexes alone, and of all other files. */
export type BytesRead = Record<'records' | 'indexes' | 'others', number>;

/** Opens the archive as a new process would, and runs the task on it. */
export async function bytesReadBy(
  files: TargetFiles,
  task: (archive: Archive) => Promise<unknown>,
  key: Buffer | null = null,
): Promise<BytesRead> {
  const target = memoryTarget(files);
  const bytes = { records: 0, indexes: 0, others: 0 };
  const read = async (path: string, length?: number): Promise<Buffer | null> => {
    const content = await target.read(path, length);
    const part = length === undefined ? 'records' : 'indexes';
    bytes[path.includes('/records/') ? part : 'others'] += content?.length ?? 0;
    return content;
  };
  await task(await openArchive({ ...target, read }, { lineage: null, key }));
  return bytes;
}
