/**
 * Closes the sockets that grpc-js opens to an HTTP proxy. Its CONNECT request takes neither a
 * signal nor an agent, so only Node's diagnostics channel shows the socket.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe } from 'node:diagnostics_channel';
import type { ClientRequest } from 'node:http';
import { onAbort } from '../lib/flow/abort.ts';

/**
 * grpc-js repeats a failed attempt even after its channel was closed. The proxy gets this time to
 * answer, because grpc-js prints an error for a request that is cut off.
 */
const LATE_MILLIS = 1_000;

const tunnels = new AsyncLocalStorage<{ readonly target: string; readonly signal: AbortSignal }>();
let isSubscribed = false;

/** Runs `connect`. The signal closes each tunnel to `target` that it opens, now or in a retry. */
export function withTunnels<T>(target: string, signal: AbortSignal, connect: () => T): T {
  if (!isSubscribed) subscribe('http.client.request.start', closeOnAbort);
  isSubscribed = true;
  return tunnels.run({ target, signal }, connect);
}

function closeOnAbort(message: unknown): void {
  const { method, path, socket } = (message as { request: ClientRequest }).request;
  const tunnel = tunnels.getStore();
  if (method !== 'CONNECT' || path !== tunnel?.target) return;
  onAbort(tunnel.signal.aborted ? AbortSignal.timeout(LATE_MILLIS) : tunnel.signal, () => socket?.destroy());
}
