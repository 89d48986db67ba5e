/**
 * Stores that run consumer groups and server projections, and serve clients over gRPC.
 */
import { GraveyarClient } from '../../../src/client/index.ts';
import type { ClusterAdmin, LeaderHint } from '../../../src/storage/ports/cluster-admin.ts';
import { ConsumerGroups } from '../../../src/jobs/consumer-groups/consumer-groups.ts';
import { Projections } from '../../../src/jobs/projections/projections.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import type { Leadership } from '../../../src/jobs/leader-job.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import type { Store } from '../../../src/storage/ports/store.ts';
import { MemoryCluster } from '../cluster/memory-cluster.ts';
import { startService } from '../grpc/grpc-service.ts';
import type { GroupsSubject } from '../../contract/consumer-groups.contract.ts';

/** A process that leads, except while the test says that it does not. */
export class InterruptedLeadership implements Leadership {
  #self = true;
  #wake: () => void = () => undefined;

  leader(): ReturnType<Leadership['leader']> {
    return { leaderId: null, endpoint: null, self: this.#self };
  }

  async *watch(signal: AbortSignal): AsyncGenerator<null> {
    signal.addEventListener('abort', () => this.#wake(), { once: true });
    for (; !signal.aborted; yield null) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  /** Lets the process learn that it does not lead, and lead again. */
  async interrupt(): Promise<void> {
    this.#self = false;
    this.#wake();
    await new Promise((resolve) => setImmediate(resolve));
    this.#self = true;
  }
}

/** What projections need in a server without authentication. */
export const UNSECURED = {
  access: { actingFor: () => null, accounts: { declarerOf: () => '' } },
  clock: systemClock,
  logger: silentLogger,
};

/** One server over a store. */
export async function singleServer(store: Store): Promise<GroupsSubject> {
  const pipeline = createPipeline(store);
  const leadership = new InterruptedLeadership();
  const groups = new ConsumerGroups({ pipeline, store, leadership });
  const projections = new Projections({ ...UNSECURED, pipeline, store, leadership });
  const service = await startService({ pipeline, groups, projections });
  return {
    client: () => service.client(),
    changeLeader: () => leadership.interrupt(),
    close: async () => {
      await groups.stop();
      await projections.close();
      await service.stop();
      await pipeline.stop();
      await store.close();
    },
  };
}

const NAMES = ['a', 'b', 'c'] as const;

/**
 * A server for each of three members. Clients know all of them, and do not redirect to leaders by
 * themselves: members forward their calls.
 */
export async function clusterOfThree(): Promise<GroupsSubject> {
  const cluster = await MemoryCluster.start(NAMES);
  /** By the client address that members report. */
  const addresses = new Map<string, string>();
  const servers = await Promise.all(
    NAMES.map(async (name) => {
      const { node } = cluster.member(name);
      const pipeline = createPipeline(node.store);
      const admin = withAddresses(node.admin, addresses);
      const groups = new ConsumerGroups({ pipeline, store: node.store, leadership: admin });
      const projections = new Projections({ ...UNSECURED, pipeline, store: node.store, leadership: admin });
      const service = await startService({ pipeline, groups, projections, cluster: { admin, forwardTls: null } });
      addresses.set(`${name}:client`, service.address);
      return { service, groups, projections, pipeline };
    }),
  );
  const clients: GraveyarClient[] = [];
  return {
    client: () => {
      const client = new GraveyarClient([...addresses.values()], { discover: false });
      clients.push(client);
      return client;
    },
    changeLeader: async () => {
      const { node } = await cluster.leader();
      await node.transferLeadership(5_000);
    },
    close: async () => {
      for (const client of clients) client.close();
      await Promise.all(servers.flatMap(({ groups, projections }) => [groups.stop(), projections.close()]));
      await Promise.all(servers.map(({ service }) => service.stop()));
      await Promise.all(servers.map(({ pipeline }) => pipeline.stop()));
      await cluster.stop();
    },
  };
}

/** Replaces the client addresses of leaders by those where the servers of the test listen. */
function withAddresses(admin: ClusterAdmin, addresses: ReadonlyMap<string, string>): ClusterAdmin {
  const known = (hint: LeaderHint): LeaderHint => {
    return { ...hint, endpoint: addresses.get(hint.endpoint ?? '') ?? null };
  };
  return new Proxy(admin, {
    get(target, name) {
      if (name === 'leader') return () => known(target.leader());
      if (name === 'waitForLeader') return async (signal: AbortSignal) => known(await target.waitForLeader(signal));
      const value: unknown = Reflect.get(target, name, target);
      return typeof value === 'function' ? (value.bind(target) as unknown) : value;
    },
  });
}
