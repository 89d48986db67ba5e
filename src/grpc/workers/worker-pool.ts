/**
 * The workers of a server. A new connection goes to the worker that has the fewest.
 */
import type { Socket } from 'node:net';
import { defined } from '../../lib/assert.ts';
import type { WorkerConnection } from '../../runtime/net/connection-gate.ts';
import type { TlsSource } from '../../runtime/net/tls/tls-source.ts';
import type { TransportSettings } from '../grpc-js/call-transport.ts';
import { readsAtOnce } from './relayed-calls.ts';
import { cloneTls } from './relayed-tls.ts';
import { BudgetLender } from './shared-budget.ts';
import { WorkerThread } from './worker-thread.ts';
import type { ThreadOptions } from './worker-thread.ts';

/** How many workers a server has, and what each gets. Sizes in bytes. */
export interface WorkerPlan extends Pick<ThreadOptions, 'entry' | 'youngBytes'> {
  /** At least 1. */
  readonly count: number;
  /** Unused buffers that have not been collected yet. */
  readonly garbageMax: number;
}

export interface WorkerPoolOptions extends Omit<ThreadOptions, 'entry' | 'youngBytes' | 'setup' | 'lender'> {
  readonly settings: TransportSettings;
  readonly tls: TlsSource | null;
}

/** The calls that may wait for their turn are divided, but one client's burst must still fit. */
const WAITING_CALLS_MIN = 1_200;

export class WorkerPool {
  readonly #plan: WorkerPlan;
  readonly #options: WorkerPoolOptions;
  #threads: readonly WorkerThread[] = [];
  readonly #stops: (() => void)[] = [];

  constructor(plan: WorkerPlan, options: WorkerPoolOptions) {
    this.#plan = plan;
    this.#options = options;
  }

  /** Resolves when all workers can take connections. Call {@link stop} even if it rejects. */
  async start(): Promise<void> {
    const { context, methods, settings, tls } = this.#options;
    const { count, garbageMax, entry, youngBytes } = this.#plan;
    const { requests, callsMax } = defined(context.memory, 'the memory accounts of calls');
    const lender = new BudgetLender(requests);
    const setup = {
      ...settings,
      uploadWindowBytes: settings.uploadWindowBytes / count,
      methods: methods.map(({ path, requestStream, responseStream }) => ({ path, requestStream, responseStream })),
      tls: tls === null ? null : cloneTls(tls),
      readsAtOnce: readsAtOnce(this.#options),
      waitingCallsMax: Math.min(callsMax, Math.max(WAITING_CALLS_MIN, Math.ceil(callsMax / count))),
      garbageMax,
      budget: lender.shared,
    };
    const options = { ...this.#options, entry, youngBytes, setup, lender };
    this.#threads = Array.from({ length: count }, (_, index) => new WorkerThread(`worker-${index + 1}`, options));
    this.#stops.push(lender.close);
    if (tls !== null) {
      const renew = (): void => {
        for (const { link } of this.#threads) link.call('tls', cloneTls(tls));
      };
      this.#stops.push(tls.onChange(renew));
    }
    await Promise.all(this.#threads.map(({ started }) => started));
  }

  /** See `ConnectionGateOptions.assignToWorker`. */
  readonly assignToWorker = (socket: Socket): WorkerConnection =>
    this.#threads.reduce((best, each) => (each.connections < best.connections ? each : best)).assignToWorker(socket);

  /** Lets the health check over HTTP pass. */
  goLive(): void {
    for (const { link } of this.#threads) link.call('goLive');
  }

  /** Tells clients to start no more calls. */
  shutDown(): void {
    for (const { link } of this.#threads) link.call('shutDown');
  }

  /** Ends the threads. */
  async stop(): Promise<void> {
    await Promise.all(this.#threads.map((thread) => thread.stop()));
    for (const stop of this.#stops.splice(0)) stop();
  }
}
