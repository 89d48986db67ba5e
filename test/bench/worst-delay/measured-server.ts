/**
 * A filled server with an honest client, which measures how much a caller delays others.
 */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { AbuseContext } from '../../stress/abuse/abuse-case.ts';
import { startHonestClient } from '../../stress/abuse/honest-client.ts';
import type { startVictim } from '../../stress/abuse/victim-server.ts';
import { eventually } from '../../support/eventually.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { Attack } from './attack.ts';
import { fill } from './fill.ts';

/** Time limit for an attack. After that, its calls are cancelled. */
const ATTACK_MILLIS = 20_000;

/** What one attack caused. Times in milliseconds. */
export interface Measured {
  readonly outcome: string;
  readonly worstAppend: number;
  /** The most processor time that five consecutive turns of the event loop took. */
  readonly fiveTurns: number;
}

export interface MeasuredServer {
  measure(attack: Attack['run']): Promise<Measured>;
}

/** Starts the server of the checkout at `root`, and appends `events` events. */
export async function startMeasured(context: AbuseContext, root: string, events: number): Promise<MeasuredServer> {
  const directory = await temporaryDirectory();
  context.defer(directory.remove);
  const file = join(directory.path, 'turns');
  process.env['TURN_METER'] = file;
  process.env['NODE_OPTIONS'] = `--import ${new URL('turn-meter.ts', import.meta.url).href}`;
  const module = pathToFileURL(join(root, 'test/stress/abuse/victim-server.ts')).href;
  const start = ((await import(module)) as { readonly startVictim: typeof startVictim }).startVictim;
  const server = await start(context);
  delete process.env['TURN_METER'];
  delete process.env['NODE_OPTIONS'];
  await fill(server.address, events);
  const honest = await startHonestClient(context, server.address);
  const turns = async (): Promise<number> => {
    rmSync(file, { force: true });
    server.kill('SIGUSR2');
    await eventually('the figure of the turns', () => existsSync(file) && readFileSync(file, 'utf8') !== '');
    return Number(readFileSync(file, 'utf8'));
  };
  return {
    async measure(attack) {
      await turns();
      await honest.measure();
      const outcome = await run(attack, server.address);
      const { worstMillis } = await honest.measure();
      return { outcome, worstAppend: worstMillis, fiveTurns: await turns() };
    },
  };
}

/** Runs an attack. Returns a short description of its outcome. */
async function run(attack: Attack['run'], address: string): Promise<string> {
  const caller = new AbortController();
  const client = new GraveyarClient(address, { deadlineMillis: ATTACK_MILLIS });
  const timer = setTimeout(() => caller.abort(new Error('time is up')), ATTACK_MILLIS);
  try {
    return await attack({ client, address, signal: caller.signal });
  } catch (error) {
    return error instanceof Error ? error.message.slice(0, 60) : String(error);
  } finally {
    clearTimeout(timer);
    client.close();
  }
}
