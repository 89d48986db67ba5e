/**
 * The driver of the benchmarks: it repeats calls, lets the sides of a comparison take turns, and
 * summarizes the results. All benchmarks use these rules, so that their figures are comparable.
 */
import { treeCpuMillis } from './child-usage.ts';

/** Decides whether another call begins, given how many have begun. */
export type GoesOn = (calls: number) => boolean;

/** Allows this many calls. */
export function upTo(count: number): GoesOn {
  return (calls) => calls < count;
}

/** Allows calls to begin for this long from now. */
export function forMillis(millis: number): GoesOn {
  const end = performance.now() + millis;
  return () => performance.now() < end;
}

/**
 * Runs `inFlight` workers that each make one call after the other. Calls and workers are numbered
 * from 0. The time lasts until the last call has ended. Rejects as soon as a call fails.
 */
export async function repeat(
  inFlight: number,
  goesOn: GoesOn,
  call: (n: number, worker: number) => Promise<unknown>,
): Promise<Record<'calls' | 'seconds' | 'perSecond', number>> {
  const began = performance.now();
  let calls = 0;
  const workers = Array.from({ length: inFlight }, async (_, worker) => {
    while (goesOn(calls)) await call(calls++, worker);
  });
  await Promise.all(workers);
  const seconds = (performance.now() - began) / 1000;
  return { calls, seconds, perSecond: calls / seconds };
}

/** Works like {@link repeat}, and also returns the milliseconds that each call took. */
export async function timeCalls(
  inFlight: number,
  goesOn: GoesOn,
  call: () => Promise<unknown>,
): Promise<{ readonly perSecond: number; readonly latencies: readonly number[] }> {
  const latencies: number[] = [];
  const { perSecond } = await repeat(inFlight, goesOn, async () => {
    const began = performance.now();
    await call();
    latencies.push(performance.now() - began);
  });
  return { perSecond, latencies };
}

/**
 * Runs each side once in each round, and returns a function that gives the results of a side. The
 * sides must be distinct. Each round begins with another side, because a machine's speed drifts.
 * With `warmsUp`, a round -1 comes before round 0, and its results are dropped.
 */
export async function inTurns<Side, Result>(
  sides: readonly Side[],
  { rounds, warmsUp = false }: { readonly rounds: number; readonly warmsUp?: boolean },
  run: (side: Side, round: number, turn: number) => Promise<Result> | Result,
): Promise<(side: Side) => readonly Result[]> {
  if (warmsUp) for (const [turn, side] of sides.entries()) await run(side, -1, turn);
  const results = new Map(sides.map((side) => [side, Array<Result>()]));
  for (let round = 0; round < rounds; round++) {
    // With fewer rounds than sides, the beginnings are spread evenly over the sides.
    const first = Math.floor((round * Math.max(sides.length, rounds)) / rounds) % sides.length;
    const order = [...sides.slice(first), ...sides.slice(0, first)];
    for (const [turn, side] of order.entries()) results.get(side)?.push(await run(side, round, turn));
  }
  return (side) => results.get(side) ?? [];
}

/**
 * Returns a function that gives the number which follows a share of the sorted numbers. A share of
 * 1 gives the largest number. Without numbers, it gives `none`.
 */
export function percentiles(numbers: readonly number[], none = NaN): (share: number) => number {
  const sorted = Float64Array.from(numbers).sort();
  return (share) => sorted[Math.floor(sorted.length * share)] ?? sorted.at(-1) ?? none;
}

/** Returns the middle number, or the larger of the two middle ones, or NaN without numbers. */
export function median(numbers: readonly number[] = []): number {
  return percentiles(numbers)(0.5);
}

/** The median of the ratios within each round. */
export function medianRatio(rates: readonly number[], base: readonly number[]): number {
  return Number(median(rates.map((rate, round) => rate / (base[round] ?? NaN))).toFixed(3));
}

/** Returns one figure of each round. */
export function column<Result, Key extends keyof Result>(rounds: readonly Result[], key: Key): Result[Key][] {
  return rounds.map((round) => round[key]);
}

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
  const at = percentiles(latencies, 0);
  return { calls: latencies.length, p50Millis: at(0.5), p99Millis: at(0.99), p999Millis: at(0.999) };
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
