/**
 * Opens connections that then stay silent, and counts those that remain.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { defined } from '../../../src/lib/assert.ts';
import { parseHostPort } from '../../../src/runtime/net/host-port.ts';
import type { AbuseContext } from './abuse-case.ts';

export interface HeldConnections {
  /** Returns how many the server has not closed yet. */
  readonly open: () => number;
}

/** Opens `count` connections to `address`, 50 at a time, and sends `greeting` on each. */
export async function holdConnections(
  context: AbuseContext,
  address: string,
  count: number,
  greeting = '',
): Promise<HeldConnections> {
  const target = defined(parseHostPort(address), 'the address of the server');
  const held = new Set<Socket>();
  context.defer(() => {
    for (const socket of held) socket.destroy();
  });
  for (let at = 0; at < count; at += 50) {
    const opening = Array.from({ length: Math.min(50, count - at) }, async () => {
      const socket = connect(target);
      held.add(socket);
      socket.on('error', () => undefined);
      socket.on('close', () => held.delete(socket));
      socket.resume();
      await Promise.race([once(socket, 'connect'), once(socket, 'close')]);
      if (greeting !== '') socket.write(greeting);
    });
    await Promise.all(opening);
  }
  return { open: () => held.size };
}
