/**
 * Runs the file operations of directory targets in a child process.
 *
 * A call to a network file system may hang for ever. In this process it would hold one of the
 * threads that the log and RocksDB need too. In a worker thread it would keep the process from
 * exiting. A child can be killed, or left behind.
 *
 * Invariant: there is at most one child, even if the kernel cannot end a killed one.
 */
import { fork } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { extname } from 'node:path';
import { unlessAborted } from '../../lib/flow/deadline.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import { BackupError } from '../backup-error.ts';
import type { FileAnswer, FileOperations, FileRequest } from './file-process-main.ts';
import type { TargetOptions } from './target.ts';

const ANSWER_MILLIS = 300_000;

let running: FileProcess | null = null;

/**
 * Rejects with the system's error, with the signal's reason, and with UNAVAILABLE if this or
 * another operation hangs. The operation may still take effect then.
 */
export function inFileProcess<Name extends keyof FileOperations>(
  options: TargetOptions,
  name: Name,
  ...args: Parameters<FileOperations[Name]>
): ReturnType<FileOperations[Name]> {
  running ??= new FileProcess();
  return running.call(options, name, args) as ReturnType<FileOperations[Name]>;
}

class FileProcess {
  readonly #child: ChildProcess;
  /** The unanswered calls, including the aborted ones, whose deadlines keep running. */
  readonly #calls = new Map<number, PromiseWithResolvers<unknown>>();
  #lastId = 0;
  #callers = 0;
  #failure: BackupError | null = null;

  constructor() {
    const entry = new URL(`file-process-main${extname(import.meta.filename)}`, import.meta.url);
    // The child must not inherit this process's debugger, agents or heap size.
    const env = { ...process.env, NODE_OPTIONS: '' };
    const child = fork(entry, { execArgv: [], env, serialization: 'advanced', stdio: 'ignore' });
    this.#child = child;
    const ended = (why: string): void => {
      this.#fail(`the child process that accesses the files of the target has ended: ${why}`);
      if (running === this) running = null;
    };
    child.on('exit', (code, signal) => ended(signal ?? `exit code ${code}`));
    child.on('error', ({ message }) => (child.pid === undefined ? ended(message) : this.#fail(message)));
    child.on('message', ({ id, result, error }: FileAnswer) => {
      if (error === undefined) this.#calls.get(id)?.resolve(result);
      else this.#calls.get(id)?.reject(Object.assign(new Error(error.message), error));
    });
  }

  /** Keeps this process alive only while a caller waits. */
  async call(options: TargetOptions, name: FileRequest['name'], args: FileRequest['args']): Promise<unknown> {
    this.#callers += 1;
    this.#child.ref();
    try {
      return await unlessAborted(options.signal, () => this.#send(options, { id: (this.#lastId += 1), name, args }));
    } finally {
      this.#callers -= 1;
      this.#child.channel?.unref();
      if (this.#callers === 0) this.#child.unref();
    }
  }

  async #send({ clock, requestMillis = ANSWER_MILLIS }: TargetOptions, request: FileRequest): Promise<unknown> {
    if (this.#failure !== null) throw this.#failure;
    const answer = Promise.withResolvers<unknown>();
    this.#calls.set(request.id, answer);
    const cancel = clock.setTimer(requestMillis, () => {
      this.#fail(`the file system gave no answer in ${describeDuration(requestMillis)}; check its mount`);
    });
    try {
      // A child without a connection has failed to start or has ended. Its pending event fails the
      // call.
      if (this.#child.connected) this.#child.send(request);
      return await answer.promise;
    } finally {
      cancel();
      this.#calls.delete(request.id);
    }
  }

  #fail(why: string): void {
    if (this.#failure !== null) return;
    this.#failure = new BackupError('UNAVAILABLE', why);
    for (const { reject } of this.#calls.values()) reject(this.#failure);
    this.#child.kill('SIGKILL');
  }
}
