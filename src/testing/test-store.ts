/**
 * A store for the tests of applications, with a client that is connected to it.
 */
import { GraveyarClient } from '../client/index.ts';

/** A running store. Leaving the scope of `await using` stops it. */
export interface TestStore extends AsyncDisposable {
  /** `127.0.0.1:port`, for further clients. They need neither TLS nor credentials. */
  readonly address: string;
  readonly client: GraveyarClient;
  /** Closes {@link client}, ends all calls and discards the events. Idempotent. */
  readonly stop: () => Promise<void>;
}

/**
 * Starts an empty store in this process: the real server, in memory, on a free port. Stores share
 * nothing, and keep the process alive only until they are stopped.
 */
export async function startTestStore(): Promise<TestStore> {
  // Tests that import this package only for deciders need not load the server.
  const { startMemoryServer } = await import('./memory-server.ts');
  const server = await startMemoryServer();
  const client = new GraveyarClient(server.address, { discover: false });
  let stopped: Promise<void> | null = null;
  const stop = (): Promise<void> => {
    client.close();
    return (stopped ??= server.stop());
  };
  return { address: server.address, client, stop, [Symbol.asyncDispose]: stop };
}
