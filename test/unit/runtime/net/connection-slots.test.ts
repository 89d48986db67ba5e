// Which connections are accepted, and which are closed to make room, on both sides of the limits.
import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { describe, expect, it } from 'vitest';
import { ConnectionSlots } from '../../../../src/runtime/net/connection-slots.ts';

/** The relevant part of a socket. Like a real one, it closes a moment after it is destroyed. */
class TestSocket extends EventEmitter {
  destroyed = false;
  remoteAddress: string | undefined;
  bytesRead = 0;

  constructor(address: string) {
    super();
    this.remoteAddress = address;
  }

  destroy(): void {
    this.destroyed = true;
    this.remoteAddress = undefined;
    queueMicrotask(() => this.emit('close'));
  }
}

const socket = (address: string): TestSocket & Socket => new TestSocket(address) as unknown as TestSocket & Socket;

function connect(slots: ConnectionSlots, address: string, busy: boolean): TestSocket & Socket {
  const connected = socket(address);
  if (slots.take(connected) && busy) slots.busy(connected);
  return connected;
}

describe('connection slots', () => {
  it('allow one address 8 of 9 slots, and leave the rest to others', () => {
    const slots = new ConnectionSlots(90);
    const many = Array.from({ length: 100 }, () => connect(slots, 'a', true));
    expect(many.filter(({ destroyed }) => !destroyed)).toHaveLength(80);
    const others = Array.from({ length: 11 }, (_, index) => connect(slots, `b-${index}`, true));
    expect(others.map(({ destroyed }) => destroyed)).toEqual([...Array.from({ length: 10 }, () => false), true]);
    expect(slots.count).toBe(90);
  });

  it('are freed by the longest idle connection of the same address, if it has used its share', () => {
    const slots = new ConnectionSlots(9);
    const [first, second] = Array.from({ length: 8 }, () => connect(slots, 'a', false));
    const other = connect(slots, 'b', false);
    expect(connect(slots, 'a', false).destroyed).toBe(false);
    expect([first?.destroyed, second?.destroyed, other.destroyed]).toEqual([true, false, false]);
  });

  it('are freed by the address with the most idle connections, if none are left', () => {
    const slots = new ConnectionSlots(9);
    const silent = Array.from({ length: 8 }, () => connect(slots, 'a', false));
    const other = connect(slots, 'b', false);
    const next = connect(slots, 'c', false);
    expect([next.destroyed, other.destroyed, silent.map(({ destroyed }) => destroyed).indexOf(true)]).toEqual([
      false,
      false,
      0,
    ]);
    expect(slots.count).toBe(9);
  });

  it('are not freed by busy connections, until these are idle or closed', async () => {
    const slots = new ConnectionSlots(1);
    const only = connect(slots, 'a', true);
    expect(connect(slots, 'b', false).destroyed).toBe(true);
    slots.idle(only);
    const next = connect(slots, 'b', true);
    expect([only.destroyed, next.destroyed]).toEqual([true, false]);
    next.destroy();
    await Promise.resolve();
    expect(slots.count).toBe(0);
    expect(connect(slots, 'c', true).destroyed).toBe(false);
  });

  it('close only idle connections that stay silent', () => {
    const slots = new ConnectionSlots(10);
    const silent = connect(slots, 'a', false);
    const idle = connect(slots, 'a', false);
    idle.bytesRead = 30;
    const busy = connect(slots, 'a', true);
    slots.closeIdle(({ bytesRead }) => bytesRead < 24);
    expect([silent.destroyed, idle.destroyed, busy.destroyed]).toEqual([true, false, false]);
  });
});
