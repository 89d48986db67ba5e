/**
 * Servers that consider one of them the leader. The test chooses which.
 */
import { onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { ClusterAdmin, LeaderHint } from '../../../src/storage/ports/cluster-admin.ts';
import type { GrpcServerOptions } from '../../../src/grpc/grpc-server.ts';
import type { EventPipeline } from '../../../src/pipeline/event-pipeline.ts';
import { startService } from './grpc-service.ts';
import type { GrpcService } from './grpc-service.ts';
import { resultAt, scriptedPipeline } from '../pipeline/scripted-pipeline.ts';

/** A server that considers `hint` the current leader. It counts the appends that it decides. */
export interface Server extends GrpcService {
  hint: LeaderHint;
  appends: number;
  refusal: Error | null;
  /** Called when the server learns of a leader. */
  readonly waiting: ((hint: LeaderHint) => void)[];
}

/**
 * Starts a server, which stops with the test. Its appends go to `given`, if set. `options` are
 * further ones of the server.
 */
export async function server(given?: EventPipeline, options: Partial<GrpcServerOptions> = {}): Promise<Server> {
  const state: Pick<Server, 'hint' | 'appends' | 'refusal' | 'waiting'> = {
    waiting: [],
    hint: { leaderId: null, endpoint: null, self: false },
    appends: 0,
    refusal: null,
  };
  const notExpected = (): never => {
    throw new Error('not expected by the test');
  };
  const admin: ClusterAdmin = {
    status: notExpected,
    leader: () => state.hint,
    waitForLeader: (signal) =>
      state.hint.leaderId !== null
        ? Promise.resolve(state.hint)
        : new Promise((resolve, reject) => {
            state.waiting.push(resolve);
            signal.addEventListener('abort', () => reject(signal.reason as Error), { once: true });
          }),
    bootstrap: notExpected,
    discard: notExpected,
    rotateKey: notExpected,
    heal: notExpected,
    addLearner: notExpected,
    invite: notExpected,
    promote: () => (state.refusal === null ? Promise.resolve() : Promise.reject(state.refusal)),
    remove: notExpected,
    replace: notExpected,
    reclaim: () => undefined,
    setPriority: () => undefined,
    transferLeadership: notExpected,
    erasure: notExpected,
    watch: notExpected,
  };
  const decide = (): Promise<ReturnType<typeof resultAt>[]> => {
    if (state.refusal !== null) return Promise.reject(state.refusal);
    return Promise.resolve([resultAt(state.appends++)]);
  };
  const pipeline = given ?? scriptedPipeline({ append: decide });
  const service = await startService({ pipeline, cluster: { admin, forwardTls: null }, ...options });
  onTestFinished(() => service.stop());
  return Object.assign(state, service);
}

/** Makes `leader` the leader in the view of all these servers. */
export function elect(leader: Server, ...others: Server[]): void {
  leader.hint = { leaderId: 1, endpoint: leader.address, self: true };
  for (const other of others) other.hint = { ...leader.hint, self: false };
  for (const one of [leader, ...others]) for (const tell of one.waiting.splice(0)) tell(one.hint);
}

/** A client of these servers, which closes with the test. */
export function sdk(options: { deadlineMillis?: number }, ...servers: { readonly address: string }[]): GraveyarClient {
  const addresses = servers.map(({ address }) => address);
  const client = new GraveyarClient(addresses, options);
  onTestFinished(() => client.close());
  return client;
}
