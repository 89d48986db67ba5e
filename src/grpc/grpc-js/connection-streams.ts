/**
 * Keeps finished calls out of V8's old generation. Node lists the streams of an HTTP/2 session in a
 * Map, which keeps deleted entries alive as `src/lib/collections/churning-map.ts` explains. This
 * file replaces that Map by a copy now and then. Only it knows where Node keeps the Map, and does
 * nothing if it is not there.
 */
import type { Http2Session } from 'node:http2';

/** New streams between two copies, besides {@link STREAMS_FOR_EACH_ENTRY}. */
export const STREAMS_MIN = 128;
/** Keeps the cost of copying at a fraction of the cost of the streams. */
const STREAMS_FOR_EACH_ENTRY = 2;

/** Node uses a subclass of Map. */
type Streams = Map<number, unknown> & { readonly constructor: new (entries: Streams) => Streams };

interface SessionState {
  streams: Streams;
}

const sessions = new WeakMap<Http2Session, { readonly state: SessionState | null; begun: number }>();

/** To be called for each new stream. Returns whether it has replaced the Map. */
export function streamBegun(session: Http2Session): boolean {
  const known = sessions.getOrInsertComputed(session, () => ({ state: stateOf(session), begun: 0 }));
  const { state } = known;
  if (state === null || ++known.begun < STREAMS_MIN + STREAMS_FOR_EACH_ENTRY * state.streams.size) return false;
  known.begun = 0;
  state.streams = new state.streams.constructor(state.streams);
  return true;
}

/** Returns whether this version of Node keeps the Map where this file expects it. */
export function knowsStreamsOf(session: Http2Session): boolean {
  return stateOf(session) !== null;
}

function stateOf(session: Http2Session): SessionState | null {
  const key = Object.getOwnPropertySymbols(session).find(({ description }) => description === 'state');
  const state = key === undefined ? undefined : (Reflect.get(session, key) as Partial<SessionState> | undefined);
  return typeof state?.streams?.size === 'number' ? (state as SessionState) : null;
}
