/**
 * The benchmark's clients: our SDK, the Go clients of other systems, and prepared gRPC frames.
 * Each writes 256 bytes per event, to 1,000 streams or keys in turn.
 */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { NewEvent } from '../../../src/client/index.ts';
import { pause } from '../../support/within.ts';
import { buildPrograms } from '../../tooling/kubernetes/go-programs.ts';
import type { GoModule } from '../../tooling/kubernetes/go-programs.ts';
import type { Calls, Load, Shape, Timing, Window } from './measure.ts';
import { KEYS, PAYLOAD } from './prepared-requests.ts';
import { measureCalls } from './raw-http2.ts';
import type { PreparedCall } from './raw-http2.ts';

/** Generates load on etcd and NATS through their Go clients. */
export const SDK_LOAD: GoModule = {
  name: 'sdk-load',
  version: '2',
  packages: '.',
  programs: ['sdk-load'],
  ldflags: '-s -w',
};

/** Calls per connection. A proxy in front of clients would use a similar limit. */
const CALLS_EACH_CONNECTION = 128;

/** Repeats a call of a client in this process. `call` gets the name of a stream. */
export async function repeatCall(
  call: (stream: string) => Promise<unknown>,
  { inFlight, perSecond, warmUpMillis, millis }: Shape & Timing,
  window: Window,
): Promise<Calls> {
  let latencies: number[] = [];
  let made = 0;
  let isOver = false;
  const once = async (): Promise<void> => {
    const started = performance.now();
    await call(`bench-${made++ % KEYS}`);
    if (!isOver) latencies.push(performance.now() - started);
  };
  const repeat = async (): Promise<void> => {
    while (!isOver) await once();
  };
  const pace = async (rate: number): Promise<void> => {
    const [started, calls] = [performance.now(), [] as Promise<void>[]];
    while (!isOver) {
      while (made < ((performance.now() - started) * rate) / 1000) calls.push(once());
      await pause(1);
    }
    await Promise.all(calls);
  };
  const time = async (): Promise<void> => {
    await pause(warmUpMillis);
    latencies = [];
    window.begin();
    await pause(millis);
    isOver = true;
    window.end();
  };
  await Promise.all([
    time(),
    ...(perSecond === undefined ? Array.from({ length: inFlight }, repeat) : [pace(perSecond)]),
  ]);
  const sorted = Float64Array.from(latencies).sort();
  const at = (share: number): number => sorted[Math.floor(sorted.length * share)] ?? 0;
  return { calls: sorted.length, p50Millis: at(0.5), p99Millis: at(0.99) };
}

/** Our SDK: concurrent calls of `client.append`, or a session. */
export function ourSdk(way: 'append' | 'session'): Load {
  return async (address, shape, window) => {
    const client = new GraveyarClient(address);
    const session = way === 'session' ? client.session({ window: shape.inFlight }) : null;
    const events = (): NewEvent[] => Array.from({ length: shape.eventsEach }, () => ({ type: 'bench', data: PAYLOAD }));
    try {
      return await repeatCall((stream) => (session ?? client).append(stream, events()), shape, window);
    } finally {
      await session?.close();
      client.close();
    }
  };
}

/** Goroutines that share one client of etcd or NATS. */
export function goSdk(system: 'etcd' | 'nats'): Load {
  return async (address, { inFlight, perSecond = 0, warmUpMillis, millis }, window) => {
    const flags = {
      system,
      address,
      'in-flight': inFlight,
      'per-second': perSecond,
      'warm-up': `${warmUpMillis}ms`,
      duration: `${millis}ms`,
    };
    const args = Object.entries(flags).map(([name, value]) => `-${name}=${value}`);
    const child = spawn(join(await buildPrograms(SDK_LOAD), 'sdk-load'), args, {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const ended = new Promise((resolve) => child.once('close', resolve));
    try {
      for await (const line of createInterface({ input: child.stdout })) {
        if (line !== 'begin') {
          window.end();
          return JSON.parse(line) as Calls;
        }
        window.begin(child.pid);
      }
      throw new Error(`the client of ${system} failed`);
    } finally {
      child.kill('SIGKILL');
      child.stdout.resume();
      await ended;
    }
  };
}

/** Unary gRPC calls without a client library, as cheap for the client as they can be. */
export function wire(prepare: (eventsEach: number) => PreparedCall): Load {
  return async (address, shape, window) => {
    const connections = Math.ceil(shape.inFlight / CALLS_EACH_CONNECTION);
    const load = await measureCalls(address, prepare(shape.eventsEach), { ...shape, connections, window });
    if (load.failed > 0) throw new Error(`${load.failed} calls to ${address} failed`);
    return load;
  };
}
