/**
 * The part of `bench projections` with 101 projections over all events, on a server with 1 GiB.
 * Each links the events of one tenant. A delay lasts from sending an append until a subscriber has
 * its link.
 */
import { GraveyarClient } from '../../../src/client/index.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { pause } from '../../support/within.ts';
import { percentiles } from '../measure.ts';

const OTHERS = 100;
const GOAL_MILLIS = 30;

const scriptOf = (tenant: number, version = 0): string => `const version = ${version};
  fromAll().when({ $any(s, e) { if (e.data.tenant === ${tenant}) linkTo('output', e) } })`;

/** Prints the delays. A missed goal sets the exit code. */
export async function measureMany(): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const directory = stack.adopt(await temporaryDirectory(), (one) => one.remove());
  const server = await startServerProcess({ dataDirectory: directory.path, flags: ['--memory-limit', '1GiB'] });
  stack.defer(async () => {
    await server.stop();
  });
  const client = stack.use(new GraveyarClient(server.address, { deadlineMillis: 60_000 }));
  const projections = client.serverProjections;
  for (let n = 0; n <= OTHERS; n++) await projections.create(`p${n}`, scriptOf(n), { emit: true, kurrentRules: true });
  const links = client.subscribe({ stream: 'output' })[Symbol.asyncIterator]();

  const measure = async (what: string, count: number, prepare: (n: number) => Promise<number>): Promise<number> => {
    const delays: number[] = [];
    for (let n = 0; n < count; n++) {
      // The time in .NET's ticks is beyond 2^53, which costs scripts more.
      const data = { tenant: await prepare(n), ticks: 639e15 };
      const began = performance.now();
      await Promise.all([links.next(), client.append('till-1', [{ type: 'paid', data }])]);
      delays.push(Math.round(performance.now() - began));
    }
    const at = percentiles(delays);
    console.log(`output beside ${OTHERS} projections, ${what}: p50 ${at(0.5)} ms, p90 ${at(0.9)} ms, most ${at(1)} ms`);
    return at(0.5);
  };
  const update = (n: number): Promise<void> => projections.update('p0', { script: scriptOf(0, n + 1) });

  await measure('while V8 warms up', 20, () => pause(100).then(() => OTHERS));
  const median = Math.max(
    await measure('with pauses', 20, () => pause(200).then(() => OTHERS)),
    await measure('without pauses', 100, () => Promise.resolve(OTHERS)),
  );
  await measure('after an update of another', 40, (n) => update(n).then(() => OTHERS));
  await measure('of a quiet one', 15, (n) => pause(200).then(() => 1 + ((37 * n) % (OTHERS - 1))));
  console.log(`goal: a median of at most ${GOAL_MILLIS} ms; ${median <= GOAL_MILLIS ? 'met' : 'missed'}`);
  if (median > GOAL_MILLIS) process.exitCode = 1;
}
