/**
 * `npm run bench -- start`: how long the built `graveyar read` takes for one event, compared with a
 * Node that does nothing. Run `npm run build` first.
 */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { ROOT } from '../../tooling/source-tree.ts';
import { inTurns, median, medianRatio } from '../measure.ts';
import { startMembers } from '../three-members.ts';

const ROUNDS = 21;

function millisOf(args: readonly string[], environment: Readonly<Record<string, string>> = {}): number {
  const started = performance.now();
  execFileSync(process.execPath, args, { env: environment });
  return Math.round(performance.now() - started);
}

const { cluster, remove } = await startMembers(1);
try {
  await cluster.client().append('order-1', [{ type: 'placed' }]);
  const read = [join(ROOT, 'dist/src/main.js'), 'read', 'order-1', '--address', (await cluster.leader()).address];
  const commands = {
    node: () => millisOf(['-e', '0']),
    read: () => millisOf(read),
    readOnlyPackage: () => millisOf(read, { NODE_DISABLE_COMPILE_CACHE: '1' }),
  };
  const of = await inTurns(Object.values(commands), { rounds: ROUNDS }, (run) => run());
  for (const [what, run] of Object.entries(commands)) {
    const [millis, base] = [of(run), of(commands.node)];
    console.log(JSON.stringify({ bench: 'start', what, millis: median(millis), ratio: medianRatio(millis, base) }));
  }
} finally {
  await remove();
}
