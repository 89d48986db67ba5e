/**
 * Sends calls at a maximum to a leader and its follower, each in a memory cgroup.
 */
import { expect, onTestFinished } from 'vitest';
import { GraveyarClient, limits } from '../../../src/client/index.ts';
import { MiB } from '../../../src/lib/sizes.ts';
import { planMemory } from '../../../src/server/resources/memory-plan.ts';
import { eventually } from '../../support/eventually.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { survive, TEST_CONTEXT } from './full-cache.ts';
import { MAXIMA } from './maxima.ts';
import { startVictim } from './victim-server.ts';

const CALLS_PER_MEMBER = 2;
const DEADLINE_MILLIS = 120_000;

/** A server may refuse calls for lack of memory, but it must survive, and serve their retries. */
export async function tryMaximum(name: string, memoryMiB: number): Promise<void> {
  const [a, b, ...ports] = await freePorts(4);
  const shared = [`--initial-members=a=127.0.0.1:${a},b=127.0.0.1:${b}`, '--election-timeout=5s', '--disk-reserve=0'];
  const start = (member: string, at: number) =>
    startVictim(TEST_CONTEXT, { memoryMiB, flags: [...shared, `--name=${member}`, '--port', `${ports[at]}`] });
  const servers = await Promise.all(['a', 'b'].map(start));
  expect(servers[0]?.hasCgroup, 'this test must be allowed to create a memory cgroup').toBe(true);
  await eventually('the members', () => servers.every(({ log }) => log.some(({ message }) => message === 'ready')));

  const bytes = Math.min(limits.appendBytes, planMemory(memoryMiB * MiB).requestBytesMax - MiB / 4);
  const calls = CALLS_PER_MEMBER * servers.length;
  const work = Array.from({ length: calls }, async (_, at) => {
    const options = { discover: false, deadlineMillis: DEADLINE_MILLIS, onWarning: () => undefined };
    const client = new GraveyarClient(servers[at % servers.length]?.address ?? '', options);
    onTestFinished(() => client.close());
    await MAXIMA[name]?.run({ client, name: `c${at}`, calls, bytes, memory: memoryMiB * MiB });
  });
  await survive(servers, Promise.all(work));
  const peaks = servers.map((server) => server.peakMiB()).join(' and ');
  console.log(`${name} with ${memoryMiB} MiB: resident peaks of ${peaks} MiB`);
}
