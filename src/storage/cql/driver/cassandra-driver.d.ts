/**
 * The part of `cassandra-driver` that we use. Its own types are `any` where it matters: in rows and
 * parameters.
 */
declare module 'cassandra-driver' {
  import type { ConnectionOptions } from 'node:tls';

  namespace policies {
    namespace retry {
      const FallthroughRetryPolicy: new () => object;
    }
    namespace speculativeExecution {
      const ConstantSpeculativeExecutionPolicy: new (delay: number, most: number) => object;
    }
    namespace loadBalancing {
      class DefaultLoadBalancingPolicy {
        init(client: unknown, hosts: unknown, done: (error?: Error) => void): void;
        newQueryPlan(keyspace: unknown, options: ExecutionOptions | null, done: PlanCallback): void;
      }
    }
    namespace reconnection {
      const ExponentialReconnectionPolicy: new (first: number, longest: number, startsAtOnce: boolean) => object;
    }
  }

  namespace types {
    const consistencies: Readonly<
      Record<'all' | 'one' | 'localOne' | 'quorum' | 'localQuorum' | 'serial' | 'localSerial', number>
    >;

    interface ResultSet {
      readonly rows?: readonly Readonly<Record<string, unknown>>[];
      readonly pageState?: string | null;
      readonly info: {
        readonly isSchemaInAgreement: boolean;
        /** The address of the node that answered. */
        readonly queriedHost: string;
        /** The keys are addresses, in the order of the attempts. */
        readonly triedHosts: object;
      };
      wasApplied(): boolean;
    }
  }

  interface ExecutionOptions {
    isIdempotent(): boolean;
  }

  type PlanCallback = (error: Error | null, plan: Iterable<Host>) => void;

  interface QueryOptions {
    readonly prepare?: boolean;
    readonly consistency?: number;
    readonly serialConsistency?: number;
    readonly isIdempotent?: boolean;
    readonly fetchSize?: number;
    readonly logged?: boolean;
    readonly readTimeout?: number;
    readonly host?: Host;
  }

  interface ClientOptions {
    readonly contactPoints: readonly string[];
    readonly localDataCenter: string;
    readonly keyspace?: string;
    readonly credentials?: { readonly username: string; readonly password: string };
    readonly sslOptions?: ConnectionOptions;
    readonly protocolOptions: { readonly port: number; readonly maxSchemaAgreementWaitSeconds?: number };
    readonly encoding?: { readonly useBigIntAsLong: boolean };
    readonly queryOptions: QueryOptions;
    readonly socketOptions: { readonly readTimeout: number; readonly connectTimeout: number };
    readonly policies: {
      readonly loadBalancing?: object;
      readonly retry?: object;
      readonly reconnection: object;
      readonly speculativeExecution?: object;
    };
    readonly prepareOnAllHosts?: boolean;
    readonly pooling?: { readonly heartBeatInterval: number };
  }

  interface Host {
    readonly address: string;
    readonly datacenter: string | null;
    readonly cassandraVersion: string;
  }

  class Client {
    constructor(options: ClientOptions);
    readonly hosts: { values(): readonly Host[] } | null;
    /** Private: see `serial-refresh.ts`. */
    readonly controlConnection: { _refresh(hosts?: unknown): Promise<void> };
    connect(): Promise<void>;
    execute(query: string, parameters: readonly unknown[], options?: QueryOptions): Promise<types.ResultSet>;
    batch(
      queries: readonly { readonly query: string; readonly params: readonly unknown[] }[],
      options: QueryOptions,
    ): Promise<types.ResultSet>;
    shutdown(): Promise<void>;
  }
}
