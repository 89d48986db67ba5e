/**
 * The program of a worker thread; see `src/grpc/workers`. An error here ends the thread, and the
 * main thread then ends the process.
 */
import { parentPort, workerData } from 'node:worker_threads';
import type { WorkerSetup } from '../grpc/workers/protocol.ts';
import { serveInWorker } from '../grpc/workers/worker-server.ts';
import { defined } from '../lib/assert.ts';
import { systemClock } from '../lib/clock.ts';
import { collectBuffers } from './resources/collect-buffers.ts';

const setup = workerData as WorkerSetup;
collectBuffers(setup.garbageMax, systemClock);
serveInWorker(defined(parentPort, 'the port to the main thread'), setup);
