/** The checks that look at a store's files and archive, and not at its answers. */
import { cpSync } from 'node:fs';
import { basename } from 'node:path';
import { findMarkers } from '../../support/deep/find-markers.ts';
import { filesWith } from '../../support/files-with.ts';
import { runGraveyar } from '../../support/processes/server-process.ts';
import type { Knowledge } from './knowledge.ts';
import type { Store } from './store.ts';
import { Violation } from './violation.ts';

/** Runs a command that must succeed. */
export async function mustSucceed(...args: readonly string[]): Promise<void> {
  const { code, signal, stdout, stderr } = await runGraveyar(args, { timeoutMillis: 120_000 });
  if (code === 0) return;
  throw new Violation(`"graveyar ${args.join(' ')}" has exited with ${String(code ?? signal)}: ${stdout}${stderr}`);
}

/** Searches the disks for erased content as a power loss has left them, with their torn files. */
export async function checkRawFiles({ disks }: Store, knowledge: Knowledge): Promise<void> {
  const markers = knowledge.erasedMarkers();
  if (markers.length === 0) return;
  for (const { path } of disks) {
    const [found] = await filesWith(path, markers);
    if (found !== undefined) throw new Violation(`an erasure was reported as done, but its content is in ${found}`);
  }
}

/** Searches in all forms that files give to a text. That needs files which are not torn. */
export function checkDecodedFiles(directory: string, knowledge: Knowledge): void {
  const [found] = findMarkers(directory, knowledge.erasedMarkers());
  if (found === undefined) return;
  throw new Violation(`an erasure was reported as done, but ${directory} has its ${found.form} in ${found.file}`);
}

/** Searches the archive's compressed files. Its temporary ones may be torn, so it takes a copy. */
export function checkDecodedArchive({ archive }: Store, copy: string, knowledge: Knowledge): void {
  cpSync(archive, copy, { recursive: true, filter: (path) => !basename(path).startsWith('.writing-') });
  checkDecodedFiles(copy, knowledge);
}
