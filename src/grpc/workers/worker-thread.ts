/**
 * One worker, as the main thread sees it: starts the thread, hands connections over, and reports a
 * worker that dies or hangs. Its calls cannot be recovered then, so the process must end.
 */
import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { Worker } from 'node:worker_threads';
import { InvariantViolation } from '../../lib/assert.ts';
import { afterMicrotasks } from '../../lib/clock.ts';
import type { CancelTimer, Clock } from '../../lib/clock.ts';
import { MiB } from '../../lib/sizes.ts';
import type { ClosedConnection, WorkerConnection } from '../../runtime/net/connection-gate.ts';
import { WorkerBacklog } from './backlog.ts';
import { deliver, WorkerLink } from './link.ts';
import type { MessageBatch } from './link.ts';
import type { ToMain, ToWorker, WorkerSetup } from './protocol.ts';
import { relayedCalls } from './relayed-calls.ts';
import type { CallHandlers } from '../calls/start-call.ts';
import type { BudgetLender } from './shared-budget.ts';

/** What all workers of a server have in common. */
export interface ThreadOptions extends CallHandlers {
  /** The program of the thread. It must call `serveInWorker`. */
  readonly entry: URL;
  /** The size of V8's young generation, in bytes. */
  readonly youngBytes: number;
  readonly setup: Omit<WorkerSetup, 'backlog'>;
  readonly lender: BudgetLender;
  readonly clock: Clock;
  readonly handshakeRefused: (address: string, reason: string) => void;
  readonly closed: ClosedConnection;
  readonly onFatal: (error: InvariantViolation) => void;
}

export const PING_MILLIS = 5_000;
/** Pings are counted instead of time, so that a process that was suspended does not end. */
export const UNANSWERED_PINGS_MAX = 12;

export class WorkerThread {
  /** Resolves when the worker can take connections. Rejects if it fails before. */
  readonly started: Promise<void>;
  readonly link: WorkerLink<ToWorker>;
  readonly #thread: Worker;
  readonly #closeCalls: () => void;
  readonly #connections = new Map<number, EventEmitter>();
  #newestConnection = 0;
  #unansweredPings = 0;
  #cancelPing: CancelTimer;
  #fail: (error: InvariantViolation) => void;

  /** `name` is what the system calls the thread. */
  constructor(name: string, options: ThreadOptions) {
    const backlog = new WorkerBacklog();
    const workerData: WorkerSetup = { ...options.setup, backlog: backlog.cell };
    const resourceLimits = { maxYoungGenerationSizeMb: options.youngBytes / MiB };
    const thread = new Worker(options.entry, { name, workerData, resourceLimits });
    this.#thread = thread;
    this.link = new WorkerLink((batch, moved) => thread.postMessage(batch, moved), afterMicrotasks);
    const { promise, resolve, reject } = Promise.withResolvers<undefined>();
    this.started = promise;
    this.#fail = reject;
    const [calls, closeCalls] = relayedCalls(this.link, options);
    this.#closeCalls = closeCalls;
    const receiver: ToMain = {
      ...calls,
      ...options.lender.lendTo(this.link),
      alive: () => {
        this.#unansweredPings = 0;
        if (this.#fail === reject) this.#fail = options.onFatal;
        resolve(undefined);
      },
      connectionClosed: (id) => {
        const connection = this.#connections.get(id);
        this.#connections.delete(id);
        connection?.emit('close');
      },
      closing: options.closed,
      handshakeRefused: options.handshakeRefused,
    };
    const fail = (what: string, cause?: unknown): void => {
      this.#fail(new InvariantViolation(`the thread ${name} ${what}`, { cause }));
      this.#fail = () => undefined;
      // The thread will never report them, and a stop waits for them.
      for (const id of [...this.#connections.keys()]) receiver.connectionClosed(id);
    };
    thread.on('message', (batch: MessageBatch) => {
      backlog.done(batch.weight);
      deliver(batch, receiver);
    });
    thread.on('messageerror', (error) => fail('sent a message that cannot be read', error));
    thread.on('error', (error) => fail(`has failed: ${String(error)}`, error));
    thread.on('exit', (code) => fail(`has exited with code ${code}`));
    const ping = (): void => {
      if (this.#unansweredPings++ === UNANSWERED_PINGS_MAX) fail('does not respond');
      this.link.call('ping');
      this.#cancelPing = options.clock.setTimer(PING_MILLIS, ping);
    };
    this.#cancelPing = options.clock.setTimer(PING_MILLIS, ping);
  }

  /** The number of open connections. */
  get connections(): number {
    return this.#connections.size;
  }

  /** Stands in for a socket that has not been read, which this worker is to get. */
  assignToWorker(socket: Socket): WorkerConnection {
    const id = ++this.#newestConnection;
    const connection = Object.assign(new EventEmitter(), {
      remoteAddress: socket.remoteAddress,
      remotePort: socket.remotePort,
      // The worker closes silent connections.
      bytesRead: Infinity,
      handOver: () => {
        this.#connections.set(id, connection);
        this.link.call('adopt', id, socket);
      },
      destroy: () => {
        if (this.#connections.has(id)) this.link.call('closeConnection', id);
        else socket.destroy();
      },
    });
    return connection;
  }

  /** Ends the thread, and all calls that it still has. */
  async stop(): Promise<void> {
    this.#fail = () => undefined;
    this.#cancelPing();
    await this.#thread.terminate();
    this.#closeCalls();
  }
}
