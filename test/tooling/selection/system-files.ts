/**
 * The files of `npm run test:system`, what each adds to the time of a run, and equal parts of them.
 */
import { PROJECTS } from '../../vitest.config.ts';
import { SYSTEM_PROJECTS, SYSTEM_WORKERS } from '../scripts/commands.ts';
import { TIMES } from './times.ts';

/** What a file is assumed to take until the table has it. */
const NEW_FILE_SECONDS = 30;

export interface SystemFile {
  readonly path: string;
  /** How much longer a run takes with this file. Files that share the machine overlap. */
  readonly seconds: number;
  /** Whether the table of times lacks it. */
  readonly isNew: boolean;
}

function listSystemFiles(): SystemFile[] {
  const files = new Map<string, SystemFile>();
  for (const { include, fileParallelism } of PROJECTS.filter(({ name }) => SYSTEM_PROJECTS.includes(name))) {
    const workers = fileParallelism === false ? 1 : SYSTEM_WORKERS;
    for (const path of include) {
      files.set(path, { path, seconds: (TIMES[path] ?? NEW_FILE_SECONDS) / workers, isNew: !(path in TIMES) });
    }
  }
  return [...files.values()].sort((a, b) => (a.path < b.path ? -1 : 1));
}

/** Each file once, sorted by path. */
export const SYSTEM_FILES: readonly SystemFile[] = listSystemFiles();

/** How long a run of these files takes. */
export function secondsOf(files: readonly SystemFile[]): number {
  return files.reduce((sum, { seconds }) => sum + seconds, 0);
}

/** Divides files into parts of about equal time. The first also has `otherSeconds` of work. */
export function divide(files: readonly SystemFile[], count: number, otherSeconds: number): SystemFile[][] {
  const parts = Array.from({ length: count }, (_, at) => ({
    files: [] as SystemFile[],
    seconds: at === 0 ? otherSeconds : 0,
  }));
  for (const file of files.toSorted((a, b) => b.seconds - a.seconds)) {
    const shortest = parts.reduce((best, part) => (part.seconds < best.seconds ? part : best));
    shortest.files.push(file);
    shortest.seconds += file.seconds;
  }
  return parts.map((part) => part.files);
}
