/**
 * Measures one load: its rate and latencies, and the processor time of its client and the servers.
 */
import { treeCpuMillis } from '../child-usage.ts';

/** How a system is loaded. */
export interface Shape {
  /** Concurrent calls. */
  readonly inFlight: number;
  /** Events in each call. */
  readonly eventsEach: number;
  /** If set, calls are due at this rate, and each is timed from the moment when it was due. */
  readonly perSecond?: number;
}

/** The times of a load, in milliseconds. */
export interface Timing {
  readonly warmUpMillis: number;
  readonly millis: number;
}

/** The calls that ended between {@link Window.begin} and {@link Window.end}. */
export interface Calls {
  readonly calls: number;
  readonly p50Millis: number;
  readonly p99Millis: number;
  readonly p999Millis: number;
}

/** Returns the number of the latencies, and their percentiles. */
export function summarize(latencies: readonly number[]): Calls {
  const sorted = Float64Array.from(latencies).sort();
  const at = (share: number): number => sorted[Math.floor(sorted.length * share)] ?? 0;
  return { calls: sorted.length, p50Millis: at(0.5), p99Millis: at(0.99), p999Millis: at(0.999) };
}

/** The part of a load that counts. */
export interface Window {
  /** `clientPid`: the process that makes the calls, unless this one does. */
  begin(clientPid?: number): void;
  end(): void;
}

/** Generates load on the server at an address. Rejects if a call fails. */
export type Load = (address: string, shape: Shape & Timing, window: Window) => Promise<Calls>;

/** The rate and the processor times are per event, the latencies per call. */
export interface Figures extends Omit<Calls, 'calls'> {
  readonly perSecond: number;
  readonly clientMicros: number;
  readonly serversMicros: number;
}

/** A running system. */
export interface Servers {
  readonly address: string;
  /** Their descendants count too. */
  readonly pids: readonly number[];
}

/** The processor time that the servers have used so far, in milliseconds. */
export function serversMillis({ pids }: Servers): number {
  return pids.reduce((sum, pid) => sum + treeCpuMillis(pid), 0);
}

/** Runs the load. */
export async function measure(load: Load, servers: Servers, shape: Shape & Timing): Promise<Figures> {
  const { address } = servers;
  let clientPid: number | undefined;
  const sample = (): { readonly at: number; readonly client: number; readonly servers: number } => {
    const { user, system } = process.cpuUsage();
    const client = clientPid === undefined ? (user + system) / 1000 : treeCpuMillis(clientPid);
    return { at: performance.now(), client, servers: serversMillis(servers) };
  };
  let [first, last] = [sample(), sample()];
  const { calls, p50Millis, p99Millis, p999Millis } = await load(address, shape, {
    begin(pid) {
      clientPid = pid;
      first = sample();
    },
    end() {
      last = sample();
    },
  });
  if (calls === 0) throw new Error(`no call to ${address} returned`);
  const events = calls * shape.eventsEach;
  const client = last.client - first.client;
  return {
    perSecond: (events * 1000) / (last.at - first.at),
    p50Millis,
    p99Millis,
    p999Millis,
    clientMicros: (client * 1000) / events,
    serversMicros: ((last.servers - first.servers) * 1000) / events,
  };
}
