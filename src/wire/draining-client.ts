/**
 * A gRPC client that reports when it needs its socket no more. grpc-js only ends its own side of a
 * socket. After a refused certificate or on a dead link, the descriptor would stay open for good.
 */
import { Client } from '@grpc/grpc-js';
import type { ChannelCredentials, ChannelOptions } from '@grpc/grpc-js';
import { paceCalls } from './paced-calls.ts';

/** Calls `drained` once it is closed, and all its calls have ended. Close it only once. */
export class DrainingClient extends Client {
  readonly #release: () => void;

  constructor(target: string, credentials: ChannelCredentials, options: ChannelOptions, drained: () => void) {
    // The client itself counts as a user until it is closed.
    let users = 1;
    const release = (): void => {
      users -= 1;
      if (users === 0) drained();
    };
    const inTurn = paceCalls();
    super(target, credentials, {
      ...options,
      callInvocationTransformer(properties) {
        users += 1;
        properties.call.once('status', release);
        return inTurn(properties);
      },
    });
    this.#release = release;
  }

  override close(): void {
    super.close();
    this.#release();
  }
}
