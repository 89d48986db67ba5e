/**
 * The server that a case attacks: a real process on free loopback ports, with its own data
 * directory. Both are removed when the case ends.
 */
import { startServerProcess } from '../../support/processes/server-process.ts';
import type { ServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { AbuseContext } from './abuse-case.ts';
import { memoryGroup, peakOf } from './memory-group.ts';

export interface VictimOptions {
  /** Default: a temporary directory. */
  readonly dataDirectory?: string;
  readonly flags?: readonly string[];
  /** How many files the process may have open (`ulimit -n`). Default: as many as this process. */
  readonly openFiles?: number;
  /** The process runs in a memory cgroup of this size. */
  readonly memoryMiB?: number;
}

/** A server under attack. */
export interface Victim extends ServerProcess {
  /** Whether the kernel enforces its memory limit. */
  readonly hasCgroup: boolean;
  /** Peak resident memory so far, in MiB. */
  readonly peakMiB: () => number;
}

/** Starts the server. */
export async function startVictim(context: AbuseContext, options: VictimOptions = {}): Promise<Victim> {
  const { flags = [], openFiles, memoryMiB } = options;
  const dataDirectory = options.dataDirectory ?? (await newDirectory(context));
  const group = memoryMiB === undefined ? null : memoryGroup(context, memoryMiB);
  const server = await startServerProcess({
    dataDirectory,
    flags: [...flags, ...(group?.flags ?? [])],
    wrapper: [
      ...(openFiles === undefined ? [] : ['sh', '-c', `ulimit -n ${openFiles} && exec "$@"`, 'sh']),
      ...(group?.wrapper ?? []),
    ],
  });
  context.defer(async () => {
    server.kill('SIGKILL');
    await server.exited;
  });
  return { ...server, hasCgroup: group !== null && group.wrapper.length > 0, peakMiB: () => peakOf(server.pid) };
}

async function newDirectory(context: AbuseContext): Promise<string> {
  const directory = await temporaryDirectory();
  context.defer(directory.remove);
  return directory.path;
}
