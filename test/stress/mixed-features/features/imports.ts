/**
 * Imports into the store while it is in use. The files are like exports of another store, so they
 * may have an ACL and erased events.
 */
import { randomUUID } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Feature } from '../feature.ts';
import { markersIn, SOURCES, unless } from '../world.ts';
import type { World } from '../world.ts';
import type { Access } from './access.ts';
import { drawPerson } from './appends.ts';
import { metadataOf } from './removals.ts';

interface Imported {
  readonly file: string;
  readonly stream: string;
  readonly markers: readonly string[];
  /** How often its stream had been deleted before the import. */
  readonly deletions: number | undefined;
}

export function imports(world: World, { closedAt, everClosed }: Access): Feature {
  let imported: Imported[] = [];

  return {
    operations: {
      import: {
        weight: 3,
        on: SOURCES,
        async run(random, stream) {
          const isClosed = random.chance(0.4);
          const events = Array.from({ length: random.between(1, 4) }, () =>
            random.chance(0.25)
              ? { type: 'noted', contentType: '', erased: true }
              : world.newEvent(stream, drawPerson(random)),
          );
          if ((await metadataOf(world, stream)) === undefined) return null;
          const lines = [...(isClosed ? [{ streamMetadata: { acl: { read: ['guest'] } } }] : []), ...events];
          const text = lines.map((line) => `${JSON.stringify({ stream, id: randomUUID(), ...line })}\n`).join('');
          const file = join(world.directory, `import-${world.step}.ndjson`);
          await writeFile(file, text);
          if (isClosed) everClosed.add(stream);
          if (isClosed && !closedAt.has(stream)) closedAt.set(stream, await world.end());
          // The stream may have had other readers. A repetition needs no such flag.
          await world.servers.run('import', file, '--allow-wider-acls');
          imported.push({ file, stream, markers: markersIn(text), deletions: world.deletions.get(stream) });
          const said = events.map((event) =>
            'data' in event ? `${event.data.marker} of ${event.data.person}` : 'erased',
          );
          return `${said.join(', ')}${isClosed ? ', which only guest may read' : ''}`;
        },
      },
      'repeat an import': {
        weight: 2,
        on: SOURCES,
        async run(random, stream) {
          const earlier = random.pick(imported.filter((one) => one.stream === stream));
          if (earlier === undefined) return null;
          const isDeleted = earlier.deletions !== world.deletions.get(stream);
          if (world.allows('a deleted stream forgets its ids', isDeleted)) return null;
          const end = await world.end();
          const look = async (): Promise<unknown> => [
            await unless(['STREAM_TOMBSTONED'], world.admin.streamMetadata(stream)),
            await world.admin.readAll({ filter: { kind: 'search', stream }, from: end }).toArray(),
          ];
          const before = await look();
          await world.servers.run('import', earlier.file);
          world.expectEqual('twice equals once', 'import', await look(), before);
          return earlier.markers.join();
        },
      },
    },

    // The restore may have lost the imports.
    restored() {
      imported = [];
      return Promise.resolve();
    },
  };
}
