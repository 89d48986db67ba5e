/**
 * Starts the thread on demand, passes it one request at a time, and replaces it when it is stuck
 * or holds too much memory. Nothing is lost with a thread, because each request is complete.
 */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { notServing } from '../../../domain/errors.ts';
import { systemClock } from '../../../lib/clock.ts';
import { ConcurrencyLimit } from '../../../lib/flow/concurrency-limit.ts';
import type { Answer, Request, ThreadData, Yields } from './messages.ts';
import { scriptLimits } from './script.ts';

/** The time limit is counted in ticks, so a process that was frozen loses only one of them. */
const TICKS = 20;
/** The thread's heap has this size, or more if its scripts need more than a third of it. */
const HEAP_MIB = 96;
/** An instance of QuickJS takes about 250 KiB of the heap, mostly for its table of functions. */
const INSTANCE_MIB = 0.3;
const SLOW_TRIAL = `the script takes longer than ${scriptLimits.contendedSeconds} seconds, which is the limit of a trial while server projections are waiting to run`;

/** The thread that runs all scripts of a sandbox. */
export class ScriptThread {
  readonly #turns = new ConcurrencyLimit(1);
  readonly #current = new Int32Array(new SharedArrayBuffer(4));
  readonly #closing = new AbortController();
  readonly #seconds: number;
  readonly #heapMiB: number;
  #worker: Worker | null = null;

  /** `seconds`: the time limit for one event. `scriptsMax` sizes the heap. */
  constructor(seconds: number, scriptsMax: number) {
    this.#heapMiB = Math.max(HEAP_MIB, Math.ceil((2 * HEAP_MIB) / 3 + scriptsMax * INSTANCE_MIB));
    this.#seconds = seconds;
  }

  /** Answers requests in their order. Rejects if the thread cannot run, or is closed. */
  ask<Task extends keyof Yields>(request: Request<Task>): Promise<Answer<Task>> {
    return this.#turns.run(async () => {
      try {
        return (await this.#answer(request)) as Answer<Task>;
      } catch (error) {
        await this.#end();
        throw this.#closing.signal.aborted ? notServing('the sandbox for scripts is closed') : error;
      }
    });
  }

  /** Frees a script's memory, and ends the thread if `isIdle` then says that no script is left. */
  forget(scriptId: number, isIdle: () => boolean): void {
    void this.#turns.run(async () => {
      if (isIdle()) await this.#end();
      else this.#worker?.postMessage(scriptId);
    });
  }

  /** Ends the thread for good, without waiting for a script. */
  close(): Promise<void> {
    this.#closing.abort();
    return this.#turns.run(() => this.#end());
  }

  async #answer(request: Request): Promise<Answer> {
    const answer = await this.#exchange(request);
    if (typeof answer === 'string' || answer.needsRestart) await this.#end();
    if (typeof answer !== 'string') return answer;
    // The outcome of the events before the fatal one has gone with the thread.
    const events = request.events.slice(0, Atomics.load(this.#current, 0));
    const before =
      events.length > 0 ? await this.#answer({ ...request, events }) : { values: [], fault: null, needsRestart: false };
    return before.values.length < events.length ? before : { ...before, fault: { message: answer, line: null } };
  }

  /** Returns the answer, or the limit of the thread that the script has exceeded. */
  async #exchange(request: Request): Promise<Answer | string> {
    const { signal } = this.#closing;
    signal.throwIfAborted();
    const worker = this.#worker ?? (await this.#start());
    const late = Promise.withResolvers<[string]>();
    let cancelTick = (): void => undefined;
    const tick = (left: number): void => {
      const isSlowTrial = request.isTrial && ((TICKS - left) * this.#seconds) / TICKS >= scriptLimits.contendedSeconds;
      if (left === 0) late.resolve([`the script takes longer than ${this.#seconds} seconds`]);
      else if (isSlowTrial && this.#turns.isAwaited) late.resolve([SLOW_TRIAL]);
      else cancelTick = systemClock.setTimer((this.#seconds * 1000) / TICKS, () => tick(left - 1));
    };
    tick(TICKS);
    signal.addEventListener('abort', late.reject);
    try {
      Atomics.store(this.#current, 0, 0);
      worker.postMessage(request);
      return (await Promise.race([once(worker, 'message'), late.promise]))[0] as Answer | string;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ERR_WORKER_OUT_OF_MEMORY')
        return 'the script produces too much data';
      throw error;
    } finally {
      cancelTick();
      signal.removeEventListener('abort', late.reject);
    }
  }

  async #start(): Promise<Worker> {
    const { entry, wasm } = await import('./thread-files.ts');
    const worker = new Worker(entry, {
      name: 'scripts',
      eval: typeof entry === 'string',
      workerData: { wasm, current: this.#current } satisfies ThreadData,
      env: {},
      // Node calls its parser of TypeScript, and `measureMemory`, experimental.
      execArgv: ['--disable-warning=ExperimentalWarning'],
      resourceLimits: { maxYoungGenerationSizeMb: 6, maxOldGenerationSizeMb: this.#heapMiB },
    });
    this.#worker = worker;
    // A waiting request gets the error too. The next request starts a new thread.
    worker.on('error', () => {
      if (this.#worker === worker) this.#worker = null;
    });
    await once(worker, 'message', { signal: this.#closing.signal });
    return worker;
  }

  async #end(): Promise<void> {
    const worker = this.#worker;
    this.#worker = null;
    await worker?.terminate();
  }
}
