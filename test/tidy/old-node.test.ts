// The SDK, and the entry point until it has checked the version, also run on Node 20.
import { expect, it } from 'vitest';
import { serverSources } from './sources.ts';

/** What the `lib` of tsconfig.json declares and Node 20 lacks. */
const TOO_NEW = /\b(Promise\.withResolvers|Array\.fromAsync|(Object|Map)\.groupBy|new (Async)?DisposableStack)\s*[<(]/;

it('the SDK uses nothing that Node 20 lacks', () => {
  const byPath = new Map(serverSources.map((source) => [source.path, source]));
  const reached = new Set(['src/client/index.ts', 'src/cli/start/required-node.ts']);
  for (const path of reached) for (const to of byPath.get(path)?.imports ?? []) reached.add(to);
  expect(reached.size).toBeGreaterThan(50);
  expect([...reached].filter((path) => TOO_NEW.test(byPath.get(path)?.text ?? ''))).toEqual([]);
});
