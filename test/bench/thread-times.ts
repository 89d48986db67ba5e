/**
 * The processor time that the threads of a server have used so far, according to Linux.
 */
import { readdirSync, readFileSync } from 'node:fs';

/** In microseconds. */
export interface ThreadTimes {
  /** The main thread: calls, pipeline, Raft, log and applying. */
  core: number;
  /** All workers: TLS, HTTP/2 and grpc-js. */
  workers: number;
  /** V8's threads, which collect garbage and compile. */
  v8: number;
  /** The threads of libuv and RocksDB. */
  storage: number;
}

function stageOf(name: string, isMain: boolean): keyof ThreadTimes {
  if (isMain) return 'core';
  if (/^worker-\d/.test(name)) return 'workers';
  return name.startsWith('V8') ? 'v8' : 'storage';
}

/** Throws without /proc. */
export function threadTimes(pid: number): ThreadTimes {
  const times = { core: 0, workers: 0, v8: 0, storage: 0 };
  for (const task of readdirSync(`/proc/${pid}/task`)) {
    const read = (file: string): string => readFileSync(`/proc/${pid}/task/${task}/${file}`, 'utf8');
    times[stageOf(read('comm'), Number(task) === pid)] += Number.parseInt(read('schedstat')) / 1000;
  }
  return times;
}
