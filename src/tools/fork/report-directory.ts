/**
 * Describes a volume for the operator, which chooses among copies that no single process can mount.
 *
 * Invariant: the data is not changed, and a directory counts as empty only if it surely is.
 */
import { errorMessage } from '../../lib/error-message.ts';
import { refuseContent } from '../../storage/files/directory/create-directory.ts';
import { IDENTITY_FILE } from '../../storage/files/directory/identity-file.ts';
import { nodeFileSystem as files } from '../../storage/files/node-file-system.ts';
import { assertForkable, refuseOldData, summariseDirectory } from './fork-directory.ts';
import type { DirectorySummary } from './fork-directory.ts';

/** Operators of other versions read this report, so fields may only be added. */
export type DirectoryReport =
  | { readonly clusterId: null }
  | (Pick<DirectorySummary, 'memberId' | 'term' | 'lastIndex' | 'voters'> & {
      readonly clusterId: string;
      /** Whether the directory may lack entries that its member has acknowledged. */
      readonly quarantined: boolean;
      /** Why the directory cannot be forked, or null if it can. */
      readonly defect: string | null;
    });

/**
 * Describes the directory. Rejects as {@link summariseDirectory} does, and also if the directory's
 * content is unknown.
 */
export async function reportDirectory(path: string): Promise<DirectoryReport> {
  if (!(await files.exists(`${path}/${IDENTITY_FILE}`))) {
    await refuseContent(files, path);
    return { clusterId: null };
  }
  const summary = await summariseDirectory(path);
  const { clusterId, memberId, term, lastIndex, voters, damage } = summary;
  if (clusterId === null) {
    await refuseOldData(path);
    return { clusterId };
  }
  return {
    clusterId,
    memberId,
    term,
    lastIndex,
    voters,
    quarantined: damage !== null,
    defect: defectOf(path, summary),
  };
}

function defectOf(path: string, summary: DirectorySummary): string | null {
  try {
    assertForkable(path, summary);
    return null;
  } catch (error) {
    return errorMessage(error);
  }
}
