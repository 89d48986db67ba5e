/**
 * Measures what processes and their descendants use, by sampling Linux's /proc. It misses at most
 * the last tenth of a second of a process that ends.
 */
import { readFileSync } from 'node:fs';
import { childrenOf } from '../child-usage.ts';

/** The bytes are those of system calls, so they include sockets and the page cache. */
export type Usage = Record<(typeof SUMS)[number] | 'peakMiB', number>;

interface Watched {
  readonly role: string;
  before: Usage;
  now: Usage;
}

const SUMS = ['cpuSeconds', 'readMB', 'writtenMB'] as const;
const NOTHING: Usage = { cpuSeconds: 0, readMB: 0, writtenMB: 0, peakMiB: 0 };
const SAMPLE_MILLIS = 100;
const TICKS_A_SECOND = 100;

/** Adds up the processes of each role. */
export class Meter {
  readonly #running = new Map<number, Watched>();
  #ended: Watched[] = [];

  constructor() {
    setInterval(() => this.#sample(), SAMPLE_MILLIS).unref();
  }

  /** Counts a process that has just started, until `exited` resolves. */
  watch(role: string, pid: number, exited: Promise<unknown>): void {
    const watched = { role, before: NOTHING, now: NOTHING };
    this.#running.set(pid, watched);
    void exited.then(() => {
      this.#running.delete(pid);
      this.#ended.push(watched);
    });
  }

  /** Returns what each role has used since the previous call. */
  take(): Record<string, Usage> {
    this.#sample();
    const roles: Record<string, Usage> = {};
    for (const watched of [...this.#ended, ...this.#running.values()]) {
      const { role, before, now } = watched;
      const sum = (roles[role] ??= { ...NOTHING });
      for (const key of SUMS) sum[key] += now[key] - before[key];
      sum.peakMiB = Math.max(sum.peakMiB, now.peakMiB);
      watched.before = now;
      watched.now = { ...now, peakMiB: 0 };
    }
    this.#ended = [];
    return roles;
  }

  #sample(): void {
    for (const [pid, watched] of this.#running) {
      try {
        const usage = usageOfTree(pid);
        watched.now = { ...usage, peakMiB: Math.max(usage.peakMiB, watched.now.peakMiB) };
      } catch {
        // A process has just ended, so the previous sample stays.
      }
    }
  }
}

function usageOfTree(pid: number): Usage {
  const read = (name: string): string => readFileSync(`/proc/${pid}/${name}`, 'utf8');
  const text = read('io') + read('status');
  const field = (name: string): number => Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(text)?.[1] ?? 0);
  const stat = read('stat');
  // These are the user and system times of the process, and of its children that have ended.
  const ticks = stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .slice(11, 15);
  const usage = {
    cpuSeconds: ticks.reduce((sum, each) => sum + Number(each), 0) / TICKS_A_SECOND,
    readMB: field('rchar') / 1e6,
    writtenMB: field('wchar') / 1e6,
    peakMiB: field('VmRSS') / 1024,
  };
  for (const child of childrenOf(pid).map(usageOfTree)) {
    for (const key of [...SUMS, 'peakMiB'] as const) usage[key] += child[key];
  }
  return usage;
}
