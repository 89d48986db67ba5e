/**
 * Ports for servers that must know theirs before they start, or that reuse it after a restart. They
 * lie below the range that the system uses for outgoing connections (ip_local_port_range), which
 * could otherwise take them first.
 */
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';

const FIRST = 12_000;
const END = 32_000;
const TRIES_MAX = 200;
/** Each worker draws from its own share, because a port looks free until its server has started. */
const WORKER = Number(process.env['VITEST_POOL_ID'] ?? 0);
const SHARES = WORKER === 0 ? 1 : 8;

const given = new Set<number>();

/**
 * Returns `count` ports on 127.0.0.1 without a listener. Never returns a port twice in one process.
 */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  for (let tries = 0; ports.length < count; tries += 1) {
    if (tries === TRIES_MAX + count)
      throw new Error(`found fewer than ${count} free ports between ${FIRST} and ${END}`);
    const port = FIRST + SHARES * randomInt((END - FIRST) / SHARES) + (WORKER % SHARES);
    if (given.has(port) || !(await isFree(port))) continue;
    given.add(port);
    ports.push(port);
  }
  return ports;
}

async function isFree(port: number): Promise<boolean> {
  const server = createServer().listen(port, '127.0.0.1');
  try {
    await once(server, 'listening');
  } catch {
    return false;
  }
  server.close();
  await once(server, 'close');
  return true;
}
