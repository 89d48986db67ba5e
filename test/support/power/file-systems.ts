/** The file systems that a disk can have, and what a machine needs to cut their power. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { canCompile } from '../../stress/chaos/native/compile.ts';
import { installPackages } from '../../tooling/kubernetes/debian-packages.ts';

/** The options only save time and memory, except that ext4 must not carry on after an error. */
export const FILE_SYSTEMS = {
  ext4: {
    debianPackage: 'e2fsprogs',
    format: ['-q', '-m0', '-b4096', '-E', 'nodiscard,lazy_itable_init=1,lazy_journal_init=1'],
    mount: 'noinit_itable,errors=remount-ro',
    sectorBytes: [512, 4096],
  },
  // XFS may fail to mount after one of its own directory blocks was torn.
  xfs: { debianPackage: 'xfsprogs', format: ['-q', '-K'], mount: 'defaults', sectorBytes: [4096] },
} as const;

export type FileSystem = keyof typeof FILE_SYSTEMS;

/** Whether this is Linux with a C compiler, FUSE, loop devices and the right to mount. */
export function canCutPower(): boolean {
  const hasDevices = existsSync('/dev/fuse') && existsSync('/dev/loop-control');
  return hasDevices && canCompile() && spawnSync('unshare', ['--mount', 'true']).status === 0;
}

/** Installs what formats a disk, if it is missing. That needs the machine's own network. */
export function ensureFileSystem(name: FileSystem): void {
  if (!existsSync(`/sbin/mkfs.${name}`)) installPackages(`a disk with ${name}`, [FILE_SYSTEMS[name].debianPackage]);
}
