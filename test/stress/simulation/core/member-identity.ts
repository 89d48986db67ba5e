/**
 * The identity on a simulated disk, in the product's own format. A process that finds none although
 * it has run before, or that finds another member's, must not take part.
 *
 * Invariant: the file exists completely and durably, or not at all.
 */
import type { FileSystem } from '../../../../src/storage/files/file-system.ts';
import { decodeIdentity, encodeIdentity, newMember } from '../../../../src/storage/files/directory/identity.ts';

const DIRECTORY = 'identity';
const FILE = `${DIRECTORY}/member.json`;

/** The disk does not hold the identity of this member. */
export class IdentityRefused extends Error {
  override readonly name = 'IdentityRefused';
}

/**
 * Checks that the disk belongs to `member`. Writes the identity on an empty disk, unless the member
 * `hasRunBefore`. Throws {@link IdentityRefused}.
 */
export async function identify(fileSystem: FileSystem, member: number, hasRunBefore: boolean): Promise<void> {
  await fileSystem.makeDirectory(DIRECTORY);
  if (await fileSystem.exists(FILE)) {
    const { memberId } = decodeIdentity(await readText(fileSystem, FILE), FILE);
    if (memberId !== member) throw new IdentityRefused(`the disk belongs to member ${memberId}`);
  } else {
    if (hasRunBefore) throw new IdentityRefused('the disk does not belong to this member');
    await writeText(
      fileSystem,
      FILE,
      encodeIdentity(newMember({ memberId: member, clusterId: 'simulated', logId: member })),
    );
  }
  // A process that was killed may have renamed the file without syncing the directory.
  await fileSystem.syncDirectory(DIRECTORY);
}

async function readText(fileSystem: FileSystem, path: string): Promise<string> {
  const file = await fileSystem.open(path, 'read');
  const bytes = new Uint8Array(await file.size());
  await file.read(bytes, 0);
  await file.close();
  return new TextDecoder().decode(bytes);
}

/** Writes a file atomically: it exists completely or not at all. */
async function writeText(fileSystem: FileSystem, path: string, text: string): Promise<void> {
  const draft = `${path}.new`;
  await fileSystem.unlink(draft);
  const file = await fileSystem.open(draft, 'create');
  await file.write([new TextEncoder().encode(text)], 0);
  await file.datasync();
  await file.close();
  await fileSystem.rename(draft, path);
}
