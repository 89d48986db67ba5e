/**
 * Interrupts a command at each of its operations in turn: those that change a data directory or its
 * RocksDB, and those that the test adds. It patches both, so only one command may run at a time.
 */
import { existsSync } from 'node:fs';
import { onTestFinished, vi } from 'vitest';
import { StoreError } from '../../../src/domain/errors.ts';
import { nodeFileSystem } from '../../../src/storage/files/node-file-system.ts';
import { RaftLogStore } from '../../../src/storage/log/raft-log/raft-log-store.ts';
import { RocksKeyValue } from '../../../src/storage/rocks/rocks-key-value.ts';

/** Call it before an operation. It throws `error` if that operation is to fail. */
export type Step = (name: string, error?: Error) => void;

/** One run of a command, on fresh data. */
export interface Trial {
  readonly run: (step: Step) => Promise<unknown>;
  /** Judges what the run has left. `succeeded`: the command reported no error. */
  readonly judge: (succeeded: boolean) => Promise<void>;
}

const IO_ERROR = new StoreError('STORAGE_IO', 'interrupted', { path: '', reason: 'interrupted' });

/** Lets every operation pass. */
export const UNDISTURBED: Step = () => undefined;

/**
 * Fails each operation alone. If the command does more after that, it also fails all later ones, as
 * a kill does. Resolves with the number of operations.
 */
export async function interruptEach(prepare: () => Trial | Promise<Trial>): Promise<number> {
  let current = UNDISTURBED;
  patchDisk((name) => current(name));
  const judged = new Set<string>();
  const interrupt = async (at: number, how: 'failed' | 'killed'): Promise<number> => {
    const { run, judge } = await prepare();
    const names: string[] = [];
    const changes: string[] = [];
    current = (name, error = IO_ERROR) => {
      const count = names.push(name);
      if (count === at || (how === 'killed' && count > at)) throw error;
      if (!/^(syncDirectory|datasync|read|list)/.test(name)) changes.push(name);
    };
    const [result] = await Promise.allSettled([run(current)]);
    current = UNDISTURBED;
    if (names.length < at && result.status === 'rejected') throw result.reason;
    // Runs that have made the same changes leave the same data.
    const outcome = `${result.status} ${changes.join()}`;
    if (judged.has(outcome)) return names.length;
    judged.add(outcome);
    await judge(result.status === 'fulfilled').catch((cause: unknown) => {
      throw new Error(`${how} at operation ${at}: ${names.slice(0, at).slice(-3).join(', ')}`, { cause });
    });
    return names.length;
  };
  for (let at = 1; ; at += 1) {
    const operations = await interrupt(at, 'failed');
    if (operations < at) return operations;
    if (operations > at) await interrupt(at, 'killed');
  }
}

function patchDisk(step: Step): void {
  onTestFinished(() => void vi.restoreAllMocks());
  const guard = (owner: object, names: readonly string[]): void => {
    const methods = owner as Record<string, (...args: unknown[]) => Promise<unknown>>;
    for (const name of names) {
      const original = methods[name];
      vi.spyOn(methods, name).mockImplementation(async function (this: unknown, ...args) {
        const path = typeof args[0] === 'string' ? args[0] : '';
        const changesNothing = name === (existsSync(path) ? 'makeDirectory' : 'unlink');
        if (!changesNothing) step(`${name} ${path}`);
        return original?.apply(this, args);
      });
    }
  };
  guard(nodeFileSystem, ['makeDirectory', 'rename', 'unlink', 'syncDirectory']);
  guard(RocksKeyValue.prototype, ['write', 'flush']);
  // The zeros of full segments would take most of the time.
  const openLog = RaftLogStore.open.bind(RaftLogStore);
  vi.spyOn(RaftLogStore, 'open').mockImplementation((options) => openLog({ ...options, segmentBytes: 64 * 1024 }));
  const open = nodeFileSystem.open.bind(nodeFileSystem);
  vi.spyOn(nodeFileSystem, 'open').mockImplementation(async (path, mode) => {
    if (mode === 'create') step(`create ${path}`);
    const file = await open(path, mode);
    guard(file, ['write', 'truncate', 'datasync']);
    return file;
  });
}
