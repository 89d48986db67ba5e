/**
 * A real server on a free port, with a real pipeline on an in-memory store, for tests that call it
 * over the network.
 */
import { Client, Metadata, credentials } from '@grpc/grpc-js';
import type { ServiceError } from '@grpc/grpc-js';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { ClientOptions } from '../../../src/client/index.ts';
import { createGrpcServer } from '../../../src/grpc/grpc-server.ts';
import type { GrpcServer, GrpcServerOptions } from '../../../src/grpc/grpc-server.ts';
import { ErrorInfo } from '../../../src/wire/gen/graveyar/v1/errors.ts';
import { Status } from '../../../src/wire/gen/google/rpc/status.ts';
import { defined } from '../../../src/lib/assert.ts';
import type { InvariantViolation } from '../../../src/lib/assert.ts';
import { ConsumerGroups } from '../../../src/jobs/consumer-groups/consumer-groups.ts';
import { Projections } from '../../../src/jobs/projections/projections.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import type { EventPipeline } from '../../../src/pipeline/event-pipeline.ts';
import { IndexCatalog } from '../../../src/pipeline/system/index-catalog.ts';
import { planWorkers } from '../../../src/server/worker-plan.ts';
import { TEST_WORKERS } from '../workers.ts';
import { MemoryStore } from '../store/memory-store.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import type { Logger, LogFields } from '../../../src/runtime/telemetry/logger.ts';

/** An error that the server logged. */
export interface LoggedError {
  readonly message: string;
  readonly fields: LogFields;
}

/** A running server with its parts. */
export interface GrpcService {
  readonly server: GrpcServer;
  readonly pipeline: EventPipeline;
  /** `host:port`. */
  readonly address: string;
  readonly port: number;
  readonly errors: LoggedError[];
  readonly fatal: InvariantViolation[];
  /** Creates an SDK client, which `stop` closes. */
  readonly client: (options?: ClientOptions) => GraveyarClient;
  /** Creates a client that sends raw bytes, which `stop` closes. */
  readonly raw: () => RawClient;
  readonly stop: () => Promise<void>;
}

const ALWAYS_LEADS = {
  leader: () => ({ leaderId: 1, endpoint: null, self: true }),
  async *watch() {
    // The leader never changes.
  },
};

/** Starts a server. `options` override the defaults. */
export async function startService(options: Partial<GrpcServerOptions> = {}): Promise<GrpcService> {
  const store = await MemoryStore.open();
  const own = options.pipeline === undefined ? createPipeline(store) : null;
  const pipeline = defined(options.pipeline ?? own, 'a pipeline');
  const groups = own === null ? {} : { groups: new ConsumerGroups({ pipeline: own, store }) };
  const errors: LoggedError[] = [];
  const fatal: InvariantViolation[] = [];
  const logger: Logger = {
    ...silentLogger,
    error: (message, fields = {}) => {
      errors.push({ message, fields });
    },
  };
  const job = {
    pipeline,
    store,
    leadership: ALWAYS_LEADS,
    access: { actingFor: () => null, accounts: { declarerOf: () => '' } },
    clock: systemClock,
    logger,
  };
  const projections = own === null ? null : new Projections(job);
  const server = createGrpcServer({
    pipeline,
    logger,
    clock: systemClock,
    host: '127.0.0.1',
    port: 0,
    onFatal: (error) => {
      fatal.push(error);
    },
    workers: planWorkers({ workers: TEST_WORKERS, garbage: 256 * 1024 * 1024 }),
    ...groups,
    ...(own && { indexes: new IndexCatalog(store, own) }),
    ...(projections && { projections }),
    ...options,
  });
  const { port } = await server.start();
  const address = `127.0.0.1:${port}`;
  const close: (() => void)[] = [];
  return {
    server,
    pipeline,
    address,
    port,
    errors,
    fatal,
    client(clientOptions) {
      const client = new GraveyarClient(address, clientOptions);
      close.push(() => client.close());
      return client;
    },
    raw() {
      const client = new RawClient(address);
      close.push(() => client.close());
      return client;
    },
    async stop() {
      for (const each of close) each();
      await server.stop(2_000);
      await projections?.close();
      if (options.pipeline === undefined) await pipeline.stop();
    },
  };
}

const identity = (bytes: Buffer): Buffer => bytes;

/** A failed call as a third-party client sees it. */
export interface RawFailure {
  readonly code: number;
  readonly details: string;
  /** The typed details of the status; null when there are none. */
  readonly info: ErrorInfo | null;
}

/** Sends and receives raw message bytes, valid or not, with plain grpc-js. */
export class RawClient {
  readonly client: Client;

  constructor(address: string, options: Readonly<Record<string, number>> = {}) {
    this.client = new Client(address, credentials.createInsecure(), {
      ...options,
      'grpc.max_receive_message_length': -1,
      'grpc.max_send_message_length': -1,
      'grpc.enable_retries': 0,
    });
  }

  /** Returns the response bytes, or the failure. `method` is for example "AppendEvent". */
  unary(method: string, request: Uint8Array, options: { deadline?: number } = {}): Promise<Buffer | RawFailure> {
    return new Promise((resolve) => {
      const bytes = Buffer.from(request);
      this.client.makeUnaryRequest(
        path(method),
        identity,
        identity,
        bytes,
        new Metadata(),
        options,
        (error, answer) => {
          resolve(error === null ? (answer ?? Buffer.alloc(0)) : failure(error));
        },
      );
    });
  }

  /** Returns the failure of a call. Throws if the call succeeds. */
  async failure(method: string, request: Uint8Array): Promise<RawFailure> {
    const answer = await this.unary(method, request);
    if (Buffer.isBuffer(answer)) throw new Error(`${method} was expected to fail`);
    return answer;
  }

  /** Returns the messages of a streaming call, or its failure. */
  streaming(method: string, request: Uint8Array): Promise<Buffer[] | RawFailure> {
    return new Promise((resolve) => {
      const answers: Buffer[] = [];
      const call = this.client.makeServerStreamRequest(path(method), identity, identity, Buffer.from(request));
      call.on('data', (answer: Buffer) => answers.push(answer));
      call.on('error', (error: ServiceError) => resolve(failure(error)));
      call.on('end', () => resolve(answers));
    });
  }

  close(): void {
    this.client.close();
  }
}

function path(method: string): string {
  return method.includes('/') ? `/${method}` : `/graveyar.v1.EventStore/${method}`;
}

/** Converts an error of grpc-js. */
export function failure(error: ServiceError): RawFailure {
  const [bytes] = error.metadata.get('grpc-status-details-bin');
  const value = bytes instanceof Buffer ? Status.decode(bytes).details[0]?.value : undefined;
  return { code: error.code, details: error.details, info: value === undefined ? null : ErrorInfo.decode(value) };
}
