/**
 * Exports that are resumed. A resumed export must equal a new one, and a store that imports it
 * must equal its source.
 */
import { mkdir, readdir, readFile, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { inspect } from 'node:util';
import type { GraveyarClient } from '../../../../src/client/index.ts';
import { EXIT } from '../../../../src/runtime/exit/exit-code.ts';
import { readRows } from '../../../../src/tools/import-export/parquet/parquet-file.ts';
import type { Feature } from '../feature.ts';
import { Servers } from '../servers.ts';
import { STREAMS, textOf, unless } from '../world.ts';
import type { World } from '../world.ts';
import { handlerOf } from './handlers.ts';

const EXPORTS: Readonly<Record<string, readonly string[]>> = {
  all: [],
  accounts: ['--stream-prefix', 'acct-'],
  parquet: ['--format', 'parquet'],
};

interface Begun {
  /** The end of the store after the last run. */
  end: number;
  /** Whether a restore has gone back behind that end. */
  hasLost: boolean;
  wasRestored: boolean;
}

export function exports(world: World): Feature {
  const { servers } = world;
  const begun = new Map<string, Begun>();
  const pathOf = (name: string, folder = 'resumed'): string => join(world.directory, folder, name, 'export');

  async function argumentsFor(name: string, folder?: string): Promise<string[]> {
    const path = pathOf(name, folder);
    await mkdir(dirname(path), { recursive: true });
    return ['export', path, ...(EXPORTS[name] ?? []), ...(name === 'parquet' ? [] : ['--resume'])];
  }

  async function linesOf(name: string, folder?: string): Promise<string[]> {
    const path = pathOf(name, folder);
    if (name !== 'parquet') return (await readFile(path, 'utf8')).split('\n');
    const files = (await readdir(path)).filter((file) => file.endsWith('.parquet')).sort();
    const rows = await Promise.all(files.map((file) => Array.fromAsync(readRows(join(path, file)))));
    return rows.flat(2).map((row) => inspect(row, { breakLength: Infinity }));
  }

  async function resume(name: string): Promise<string> {
    const { hasLost = false, wasRestored = false } = begun.get(name) ?? {};
    const isRefused = hasLost && (await servers.attempt(...(await argumentsFor(name)))).code === EXIT.conflict;
    if (world.allows('an export does not resume in another history', isRefused)) {
      await rm(dirname(pathOf(name)), { recursive: true });
    }
    await servers.run(...(await argumentsFor(name)));
    begun.set(name, { end: await world.end(), hasLost: false, wasRestored: wasRestored && !isRefused });
    return isRefused ? `${name}, anew` : name;
  }

  async function exportAnew(name: string): Promise<string[]> {
    await rm(join(world.directory, 'fresh'), { recursive: true, force: true });
    await servers.run(...(await argumentsFor(name, 'fresh')));
    return linesOf(name, 'fresh');
  }

  /** An import gives events new positions, revisions and times. */
  async function contentOf(client: GraveyarClient): Promise<unknown[]> {
    // Snapshots only save work, so the states of the handlers stand for them.
    const events = (await client.readAll().toArray()).filter(({ streamId }) => !streamId.startsWith('snapshot:'));
    const handler = handlerOf(client, true);
    const states = await Promise.all(STREAMS.map((stream) => unless(['STREAM_TOMBSTONED'], handler.load(stream))));
    const metadata = await Promise.all(
      STREAMS.map(async (stream) => {
        const state = await unless(['STREAM_TOMBSTONED'], client.streamMetadata(stream));
        return [stream, state === undefined ? 'tombstoned' : { ...state.metadata, truncateBefore: 0 }];
      }),
    );
    return [
      ...events.map((event) => {
        const { streamId, id, type, tags, erased, erasedFields } = event;
        return [streamId, id, type, tags, erased, erasedFields, type === '$>' ? '' : textOf(event)];
      }),
      ...metadata,
      ...states,
    ];
  }

  return {
    operations: {
      export: { weight: 4, run: (random) => resume(random.weighted({ all: 2, accounts: 1, parquet: 1 })) },
    },

    restored() {
      for (const one of begun.values()) {
        one.hasLost ||= (world.ends.at(-1) ?? 0) < one.end;
        one.wasRestored = true;
      }
      return Promise.resolve();
    },

    async check() {
      for (const name of begun.keys()) {
        await resume(name);
        const place = begun.get(name)?.wasRestored === true ? 'export after a restore' : 'export';
        const resumed = await linesOf(name);
        world.expectForgotten('export', name, resumed.join());
        world.expectEqual('continued equals fresh', place, resumed, await exportAnew(name));
        await resume(name);
        world.expectEqual('twice equals once', 'export', await linesOf(name), resumed);
      }
    },

    async finish() {
      if (!begun.has('all')) return;
      const copy = await Servers.prepare(world.product, join(world.directory, 'copy'), 1);
      try {
        await copy.start();
        const source = await contentOf(world.admin);
        await copy.run('import', pathOf('all'));
        const once = await contentOf(copy.admin);
        world.expectEqual('continued equals fresh', 'imported copy', once, source);
        await copy.run('import', pathOf('all'));
        world.expectEqual('twice equals once', 'imported copy', await contentOf(copy.admin), once);
      } finally {
        await copy.stop();
      }
    },
  };
}
