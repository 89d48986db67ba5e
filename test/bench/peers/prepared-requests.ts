/**
 * The requests of the comparison, serialized in advance: 256 bytes of payload, with 1,000 keys or
 * streams in turn.
 */
import { AppendEventRequest, EventStoreService } from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import type { PreparedCall } from './raw-http2.ts';

/** The data of each event. */
export const PAYLOAD = Buffer.alloc(256, 'x');
/** Streams or keys that are written in turn. */
export const KEYS = 1000;

/** etcd's Put. Each key repeats after 1,000 calls. */
export function etcdPut(): PreparedCall {
  const value = Buffer.concat([Buffer.from([0x12, 0x80, 0x02]), PAYLOAD]);
  const bodies = Array.from({ length: KEYS }, (_, key) => {
    const name = Buffer.from(`bench-${key}`);
    return Buffer.concat([Buffer.from([0x0a, name.length]), name, value]);
  });
  return { path: '/etcdserverpb.KV/Put', body: (n) => bodies[n % KEYS] ?? PAYLOAD };
}

/**
 * Our append of one event. Every call patches a new id into the prepared body, even if a load
 * starts again at request 0, because a repeated id would be answered without a write. Each run has
 * its own range of ids.
 */
export function ourAppend(run: number): PreparedCall {
  const prefix = `${run.toString(16).padStart(8, '0')}-0000-4000-8000-`;
  const bodies = Array.from({ length: KEYS }, (_, key) => {
    const event = {
      id: `${prefix}000000000000`,
      type: 'bench',
      data: PAYLOAD,
      contentType: '',
      metadata: Buffer.alloc(0),
      tags: [],
    };
    const request = { streamId: `bench-${key}`, events: [event], expectedVersion: undefined };
    const bytes = Buffer.from(AppendEventRequest.encode(request).finish());
    return { bytes, at: bytes.indexOf(prefix) + prefix.length };
  });
  let made = 0;
  return {
    path: EventStoreService.appendEvent.path,
    body: () => {
      const n = made++;
      const body = bodies[n % KEYS];
      if (body === undefined) throw new Error('no body');
      body.bytes.write(n.toString(16).padStart(12, '0'), body.at, 'latin1');
      return body.bytes;
    },
  };
}
