/**
 * The benchmark's clients: our SDK, the Go clients of other systems, and prepared gRPC frames.
 * Each writes 256 bytes per event, to 1,000 streams or keys in turn.
 */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { NewEvent } from '../../../src/client/index.ts';
import { defined } from '../../../src/lib/assert.ts';
import { pause } from '../../support/within.ts';
import { buildPrograms } from '../../tooling/kubernetes/go-programs.ts';
import type { GoModule } from '../../tooling/kubernetes/go-programs.ts';
import { repeat, summarize } from '../measure.ts';
import type { Calls, Load, Shape, Timing, Window } from '../measure.ts';
import { KEYS, PAYLOAD } from './prepared-requests.ts';
import { measureCalls } from './raw-http2.ts';
import type { PreparedCall } from './raw-http2.ts';

/** Generates load on etcd and NATS through their Go clients. */
export const SDK_LOAD: GoModule = {
  name: 'sdk-load',
  version: '3',
  packages: '.',
  programs: ['sdk-load'],
  ldflags: '-s -w',
};

/** Calls per connection. A proxy in front of clients would use a similar limit. */
const CALLS_EACH_CONNECTION = 128;

/**
 * Makes the calls that are due during `millis`, whether or not earlier ones have returned, and
 * resolves when all have ended. `call` gets the time at which it was due.
 */
export async function pace(perSecond: number, millis: number, call: (due: number) => Promise<void>): Promise<void> {
  const started = performance.now();
  const all = Promise.withResolvers<undefined>();
  const count = Math.ceil((perSecond * millis) / 1000);
  let ended = 0;
  const end = (): void => {
    if (++ended === count) all.resolve(undefined);
  };
  const begin = async (): Promise<void> => {
    for (let made = 0; made < count; made++) {
      const due = started + (made * 1000) / perSecond;
      while (performance.now() < due) await pause(1);
      call(due).then(end, all.reject);
    }
  };
  await Promise.all([begin(), all.promise]);
}

/** Repeats a call of a client in this process. `call` gets the name of a stream. */
export async function repeatCall(
  call: (stream: string) => Promise<unknown>,
  { inFlight, perSecond, warmUpMillis, millis }: Shape & Timing,
  window: Window,
): Promise<Calls> {
  let latencies: number[] = [];
  let made = 0;
  let isOver = false;
  const once = async (due: number): Promise<void> => {
    await call(`bench-${made++ % KEYS}`);
    if (!isOver) latencies.push(performance.now() - due);
  };
  const goesOn = (): boolean => !isOver;
  const paced = perSecond === undefined ? null : pace(perSecond, warmUpMillis + millis, once);
  const time = async (): Promise<void> => {
    await pause(warmUpMillis);
    latencies = [];
    window.begin();
    // At a fixed rate, the last calls count too, however late they are.
    await (paced ?? pause(millis));
    isOver = true;
    window.end();
  };
  await Promise.all([time(), paced ?? repeat(inFlight, goesOn, () => once(performance.now()))]);
  return summarize(latencies);
}

/** Our SDK, with concurrent calls of `client.append`. */
export const ourSdk: Load = async (address, shape, window) => {
  using client = new GraveyarClient(address);
  const events = (): NewEvent[] => Array.from({ length: shape.eventsEach }, () => ({ type: 'bench', data: PAYLOAD }));
  return await repeatCall((stream) => client.append(stream, events()), shape, window);
};

/** Our SDK with a client, and so a connection, for each caller. */
export const ourSdkEach: Load = async (address, shape, window) => {
  const clients = Array.from({ length: shape.inFlight }, () => new GraveyarClient(address));
  const idle = [...clients];
  const append = async (stream: string): Promise<void> => {
    const client = defined(idle.pop(), 'an idle client');
    await client.append(stream, [{ type: 'bench', data: PAYLOAD }]);
    idle.push(client);
  };
  try {
    return await repeatCall(append, shape, window);
  } finally {
    for (const client of clients) client.close();
  }
};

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
