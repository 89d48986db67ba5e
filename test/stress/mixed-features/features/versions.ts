/**
 * The second version of an application, which has renamed the type and a field of the events. It
 * must see what the first version sees.
 */
import { eventually } from '../../../support/eventually.ts';
import type { Feature } from '../feature.ts';
import { markersIn, SOURCES, textOf, unless } from '../world.ts';
import type { World } from '../world.ts';
import { drawPerson } from './appends.ts';

const selecting = (...types: string[]) => ({ kind: 'search', streamPrefix: 'acct-', types }) as const;

export function versions(world: World): Feature {
  const { admin } = world;
  const formerly = { remarked: { types: ['noted'], fields: { text: 'marker' } } };
  const view = admin.typed<{ type: 'remarked'; data: { text: string | null } }>({ formerly });
  const stored = async () => (await Promise.all(SOURCES.map((stream) => world.events(stream)))).flat();

  return {
    operations: {
      'read by the new names': {
        weight: 2,
        on: SOURCES,
        async run(_, stream) {
          const filter = { ...selecting('remarked'), stream };
          const scan = async () => (await world.events(stream)).flatMap((event) => markersIn(textOf(event)));
          const before = await scan();
          const found = await Array.fromAsync(view.readAll({ filter }), ({ data }) => markersIn(data?.text ?? ''));
          const scanned = await scan();
          // Events may expire between the reads.
          const expired = new Set(before).difference(new Set(scanned));
          const lasting = found.flat().filter((marker) => !expired.has(marker));
          world.expectEqual('continued equals fresh', 'former names', lasting, scanned);
          return '';
        },
      },
      'append while another stream is unchanged': {
        weight: 2,
        on: SOURCES,
        async run(random, stream) {
          const other = SOURCES.find((one) => one !== stream) ?? '';
          const last = (await world.events(other)).at(-1)?.revision;
          if (last === undefined) return null;
          const parts = [{ streamId: stream, events: [world.newEvent(stream, drawPerson(random))] }];
          const append = (expectedVersion: number) =>
            admin.transaction(parts, { checks: [{ streamId: other, expectedVersion }] });
          const stale = await unless(['WRONG_EXPECTED_VERSION', 'STREAM_TOMBSTONED'], append(last + 1));
          world.expectEqual('continued equals fresh', 'a check of another version', stale, undefined);
          return (await unless(['STREAM_TOMBSTONED'], append(last))) === undefined ? 'refused' : '';
        },
      },
      'let a consumer group gain a type': {
        weight: 1,
        async run() {
          const name = `growing-${world.step}`;
          const first = { filter: selecting('remarked') };
          await admin.groups.ensure(name, first);
          await view.groups.ensure(name, first);
          await admin.groups.ensure(name, first);
          const delivered = new Set<string>();
          const worker = view.consume(name, ({ id }) => delivered.add(id));
          await eventually('the consumer group', async () => (await admin.groups.get(name)).lagEvents === 0);
          await worker.stop();
          await admin.groups.delete(name);
          const missing = (await stored()).filter(({ id, type }) => type === 'noted' && !delivered.has(id));
          world.expectEqual('continued equals fresh', 'a gained type', missing.map(textOf), []);
          return '';
        },
      },
    },
  };
}
