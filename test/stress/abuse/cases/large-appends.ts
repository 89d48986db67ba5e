/**
 * Ordinary clients that append large events: not an attack, but it takes as much memory.
 */
import { GraveyarClient } from '../../../../src/client/index.ts';
import { memoryCase, repeat } from '../memory-case.ts';
import type { Attack } from '../memory-case.ts';

const CLIENTS = 16;
const EVENT_BYTES = 15 * 1024 * 1024;

/** Appends from many clients, each one event after the other. */
export const appendLarge: Attack = async (context, address, millis) => {
  const data = Buffer.alloc(EVENT_BYTES, 'x');
  const clients = Array.from({ length: CLIENTS }, () => new GraveyarClient(address, { deadlineMillis: 60_000 }));
  context.defer(() => {
    for (const client of clients) client.close();
  });
  let failed = 0;
  const appends = await repeat(CLIENTS, millis, async (lane) => {
    const event = { type: 'large', data, contentType: 'application/octet-stream' };
    await clients[lane]?.append(`large-${lane}`, [event]).catch(() => failed++);
  });
  for (const client of clients) client.close();
  return `${appends} appends of 15 MiB, ${failed} of them failed`;
};

export default memoryCase('large-appends', `${CLIENTS} clients that append events of 15 MiB.`, appendLarge);
