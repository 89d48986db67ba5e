/**
 * JSON exports that are resumed. A resumed file must equal a new one, and a store that imports it
 * must equal its source.
 */
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { GraveyarClient } from '../../../src/client/index.ts';
import type { Feature } from '../feature.ts';
import { Servers } from '../servers.ts';
import { STREAMS, textOf, unless } from '../world.ts';
import type { World } from '../world.ts';
import { handlerOf } from './handlers.ts';

const FILTERS: Readonly<Record<string, readonly string[]>> = { all: [], accounts: ['--stream-prefix', 'acct-'] };

export function exports(world: World): Feature {
  const { servers } = world;
  /** For each begun export, whether the store was restored since it last ran. */
  const begun = new Map<string, boolean>();
  /** The exports that have been resumed across a restore. */
  const crossed = new Set<string>();
  const fileOf = (name: string): string => join(world.directory, `${name}.ndjson`);
  const linesOf = async (name: string): Promise<string[]> => (await readFile(fileOf(name), 'utf8')).split('\n');
  const discard = (name: string): Promise<unknown> =>
    Promise.all(
      [fileOf(name), join(world.directory, `.${name}.ndjson.export`)].map((path) => rm(path, { force: true })),
    );

  async function resume(name: string): Promise<string> {
    const args = ['export', fileOf(name), '--resume', ...(FILTERS[name] ?? [])];
    const isRefused = begun.get(name) === true && (await servers.attempt(...args)).code !== 0;
    if (world.allows('an export does not resume in another history', isRefused)) await discard(name);
    if (isRefused) crossed.delete(name);
    else if (begun.get(name) === true) crossed.add(name);
    await servers.run(...args);
    begun.set(name, false);
    return isRefused ? `${name}, anew` : name;
  }

  async function exportAnew(name: string): Promise<string[]> {
    await discard('fresh');
    await servers.run('export', fileOf('fresh'), ...(FILTERS[name] ?? []));
    return linesOf('fresh');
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
        const { streamId, id, type, tags, erased } = event;
        return [streamId, id, type, tags, erased, type === '$>' ? '' : textOf(event)];
      }),
      ...metadata,
      ...states,
    ];
  }

  return {
    operations: {
      export: { weight: 4, run: (random) => resume(random.chance(0.5) ? 'all' : 'accounts') },
    },

    restored() {
      for (const name of begun.keys()) begun.set(name, true);
      return Promise.resolve();
    },

    async check() {
      for (const name of begun.keys()) {
        await resume(name);
        const place = crossed.has(name) ? 'export after a restore' : 'export';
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
        await copy.run('import', fileOf('all'));
        const once = await contentOf(copy.admin);
        world.expectEqual('continued equals fresh', 'imported copy', once, source);
        await copy.run('import', fileOf('all'));
        world.expectEqual('twice equals once', 'imported copy', await contentOf(copy.admin), once);
      } finally {
        await copy.stop();
      }
    },
  };
}
