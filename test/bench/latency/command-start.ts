/**
 * `npm run bench -- start [MAIN]`: how long the built `graveyar read` takes for one event, and how
 * long an empty server takes until it serves, compared with a Node that does nothing. Run
 * `npm run build` first. `MAIN` is the `dist/src/main.js` of another build, to compare with.
 *
 * A first start has no compile cache. If root runs this, it is also that of another user.
 */
import { execFileSync } from 'node:child_process';
import { chmodSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { availableMemory } from '../../../src/server/resources/memory-plan.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { ROOT } from '../../tooling/source-tree.ts';
import { inTurns, median, medianRatio } from '../measure.ts';
import { startMembers } from '../three-members.ts';

const ROUNDS = 11;
const BUILT = join(ROOT, 'dist/src/main.js');
const NO_CACHE = { NODE_DISABLE_COMPILE_CACHE: '1' };
const NOBODY = process.getuid?.() === 0 ? { uid: 65532, gid: 65532 } : {};

function millisOf(args: readonly string[], environment: Readonly<Record<string, string>> = {}): number {
  const started = performance.now();
  execFileSync(process.execPath, args, { env: environment });
  return Math.round(performance.now() - started);
}

async function serverMillis(main: string, isFirst: boolean): Promise<number> {
  const { path, remove } = await temporaryDirectory();
  chmodSync(path, 0o777);
  const spawn = isFirst ? { ...NOBODY, env: NO_CACHE } : { env: {} };
  // As in a container, the limit is all memory that the server sees. A lower one costs a restart.
  const flags = ['--memory-limit', String(availableMemory())];
  const started = performance.now();
  const server = await startServerProcess({ dataDirectory: join(path, 'data'), main, flags, spawn });
  const millis = Math.round(performance.now() - started);
  await server.stop().finally(remove);
  return millis;
}

const { cluster, remove } = await startMembers(1);
try {
  await cluster.client().append('order-1', [{ type: 'placed' }]);
  const read = [BUILT, 'read', 'order-1', '--address', (await cluster.leader()).address];
  const [other] = process.argv.slice(2);
  const commands: Record<string, () => number | Promise<number>> = {
    node: () => millisOf(['-e', '0']),
    read: () => millisOf(read),
    readOnlyPackage: () => millisOf(read, NO_CACHE),
    serve: () => serverMillis(BUILT, false),
    firstServe: () => serverMillis(BUILT, true),
    ...(other === undefined ? {} : { otherFirstServe: () => serverMillis(resolve(other), true) }),
  };
  const of = await inTurns(Object.keys(commands), { rounds: ROUNDS }, (what) => commands[what]?.() ?? NaN);
  for (const what of Object.keys(commands)) {
    const base = other !== undefined && what === 'firstServe' ? 'otherFirstServe' : 'node';
    console.log(JSON.stringify({ what, millis: median(of(what)), ratio: medianRatio(of(what), of(base)), base }));
  }
} finally {
  await remove();
}
