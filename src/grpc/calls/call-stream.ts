/**
 * What calls may use of the connection and the stream that carry them.
 */
import { constants } from 'node:http2';
import type { RemoteEnd } from '../../runtime/net/connection-gate.ts';

/** What calls may use of their HTTP/2 session. */
export interface CallConnection {
  readonly socket: RemoteEnd;
  once(event: 'close', listener: () => void): unknown;
}

type StreamFlag = 'closed' | 'destroyed' | 'aborted' | 'readableEnded';

/** What calls may use of their HTTP/2 stream. With workers, a stand-in provides just this. */
export interface CallStream extends Readonly<Record<StreamFlag, boolean>> {
  readonly session: CallConnection | undefined;
  readonly state: { readonly remoteClose?: number | undefined };
  close(code: number): void;
  destroy(): unknown;
  once(event: 'close', listener: () => void): unknown;
}

/** Whether the client has reset the stream, or its connection has closed. */
export function isCallerGone({ closed, destroyed, aborted }: CallStream): boolean {
  return closed || destroyed || aborted;
}

/** Whether the client has not closed its side of the stream. */
export function isKeptOpen(stream: CallStream): boolean {
  return !stream.readableEnded && stream.state.remoteClose === 0;
}

/** Resets the stream because of overload, and frees it even if its client reads nothing. */
export function dropStream(stream: CallStream): void {
  stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
  stream.destroy();
}
