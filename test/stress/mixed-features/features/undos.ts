/**
 * Undos of the removals since a recent step, and the steps that the import advises. A stream must
 * then have its events once, and in their first order.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { RecordedEvent } from '../../../../src/client/index.ts';
import { EXIT } from '../../../../src/runtime/exit/exit-code.ts';
import type { Feature } from '../feature.ts';
import { markersIn, SOURCES, textOf } from '../world.ts';
import type { World } from '../world.ts';
import { metadataOf, noteDeletion } from './removals.ts';

type Place = Pick<RecordedEvent, 'id' | 'revision' | 'position'>;

export function undos(world: World): Feature {
  const { servers, places } = world;

  function note(events: readonly Place[]): void {
    for (const { id, revision, position } of events)
      places.set(id, [...(places.get(id) ?? []), { revision, position }]);
  }

  /** Resolves with the file, or with null if there is nothing to undo. */
  async function extract(stream: string, since: number): Promise<string | null> {
    await servers.run('backup', 'create', '--to', servers.archive);
    const words = ['backup', 'extract', stream, '--from', servers.archive, '--removed-since-position', `${since}`];
    const { code, stdout, stderr } = await servers.attempt(...words);
    // The archive of a restored store lacks what the store had reclaimed.
    if (code === EXIT.notFound || stderr.includes('the archive may not contain the retention settings')) return null;
    if (code !== 0) throw new Error(`the extract exits with ${code}: ${stderr}`);
    const lines = stdout.trim().split('\n').slice(1);
    note(lines.map((line) => JSON.parse(line) as Place));
    const file = join(world.directory, `undo-${world.step}-${since}.ndjson`);
    await writeFile(file, stdout);
    return file;
  }

  /** The laws of access go by a stream's present ACL, which may have gained readers. */
  function rebuild(file: string): ReturnType<typeof servers.run> {
    return servers.run('import', file, '--rebuild', '--allow-wider-acls');
  }

  async function undo(stream: string, file: string): Promise<void> {
    const { stderr } = await rebuild(file);
    noteDeletion(world, stream);
    const events = await world.events(stream);
    note(events);
    const doubled = new Set(stderr.match(/(?<=projection ")\w+(?=" may count events twice)/g));
    world.allows('an undo says which projections to reset', doubled.size > 0);
    for (const name of doubled) await world.admin.serverProjections.reset(name);
    const markers = events.flatMap((event) => markersIn(textOf(event)));
    const inOrder = [...world.markers.keys()].filter((marker) => markers.includes(marker));
    world.expectEqual('continued equals fresh', 'undo', markers, inOrder);
  }

  return {
    operations: {
      undo: {
        weight: 3,
        on: SOURCES,
        async run(random, stream) {
          if (world.allows('a tombstone is not undone', (await metadataOf(world, stream)) === undefined)) return null;
          const since = random.pick(world.ends.slice(-40)) ?? 0;
          const file = await extract(stream, since);
          if (file === null) return null;
          note(await world.events(stream));
          await undo(stream, file);
          // While events expire, each undo has other work.
          if ((await metadataOf(world, stream))?.maxAgeSeconds !== undefined) return `since position ${since}`;
          const once = await world.events(stream);
          const later = random.pick(world.ends.filter((end) => end >= since)) ?? since;
          for (const again of [file, await extract(stream, later)]) {
            if (again !== null) await rebuild(again);
          }
          world.expectEqual('twice equals once', 'undo', await world.events(stream), once);
          return `since position ${since}, and again since ${later}`;
        },
      },
    },

    // A restored store uses the lost revisions again.
    restored() {
      const end = world.ends.at(-1) ?? 0;
      for (const [id, known] of places) {
        places.set(
          id,
          known.filter(({ position }) => position < end),
        );
      }
      return Promise.resolve();
    },
  };
}
