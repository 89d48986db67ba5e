// The connection gate on real sockets: which ones it accepts, and which ones it closes.
import { once } from 'node:events';
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import { ConnectionGate } from '../../../src/runtime/net/connection-gate.ts';
import { eventually } from '../../support/eventually.ts';
import { ManualClock } from '../../support/manual-clock.ts';

const opened: Socket[] = [];
let gate: ConnectionGate | null = null;
afterEach(async () => {
  for (const socket of opened.splice(0)) socket.destroy();
  await gate?.close();
  gate = null;
});

async function start(max: number, clock = new ManualClock()) {
  const accepted: Socket[] = [];
  let refused = 0;
  gate = new ConnectionGate({
    max,
    clock,
    accepted: (socket) => {
      accepted.push(socket.resume());
    },
    refused: () => {
      refused++;
    },
  });
  const { port } = await gate.listen('127.0.0.1', 0);
  const open = async (localPort = 0): Promise<Socket> => {
    // Binding first reserves the local port. Otherwise, connections of other tests may share it.
    const socket = connect({ port, host: '127.0.0.1', localAddress: '127.0.0.1', localPort });
    opened.push(socket);
    await once(socket, 'connect');
    return socket.resume();
  };
  return { gate, accepted, open, refused: () => refused };
}

describe('a connection gate', () => {
  it('passes on connections once they send data, and closes those that stay silent for ten seconds', async () => {
    const clock = new ManualClock();
    const { gate: gated, open, accepted } = await start(10, clock);
    const [silent, short, greeted] = [await open(), await open(), await open()];
    short.write('x'.repeat(23));
    greeted.write('x'.repeat(24));
    await eventually('the greetings', () => accepted.reduce((sum, { bytesRead }) => sum + bytesRead, 0) === 47);
    expect([accepted.length, gated.connections]).toEqual([2, 3]);
    const closed = Promise.all([once(silent, 'close'), once(short, 'close')]);
    clock.advance(9_999);
    expect(accepted.map(({ destroyed }) => destroyed)).toEqual([false, false]);
    clock.advance(2_501);
    await closed;
    expect(accepted.map(({ bytesRead, destroyed }) => [bytesRead, destroyed]).sort()).toEqual([
      [23, true],
      [24, false],
    ]);
  });

  it('recognizes a busy connection by its remote end, and closes an idle one to make room', async () => {
    const { gate: gated, open, refused } = await start(2);
    const used = await open();
    const idle = await open();
    await eventually('both', () => gated.connections === 2);
    gated.busy({ remoteAddress: used.localAddress, remotePort: used.localPort });
    const closed = once(idle, 'close');
    await open();
    await closed;
    expect(refused()).toBe(1);
    expect(gated.connections).toBe(2);
    expect(used.destroyed).toBe(false);
  });

  it('recognizes a busy connection whose remote end replaced an earlier one', async () => {
    const { gate: gated, open, accepted } = await start(2);
    const earlier = await open();
    await eventually('the first', () => gated.connections === 1);
    const { localPort = 0 } = earlier;
    // Both reach the gate in the same turn, so the earlier connection closes after the new one.
    earlier.resetAndDestroy();
    const used = await open(localPort);
    used.write('x');
    await eventually('the second', () => accepted.length === 1);
    gated.busy({ remoteAddress: used.localAddress, remotePort: localPort });
    const idle = await open();
    const closed = Promise.race([once(idle, 'close'), once(used, 'close')]);
    await open();
    await closed;
    expect([used.destroyed, idle.destroyed]).toEqual([false, true]);
  });
});
