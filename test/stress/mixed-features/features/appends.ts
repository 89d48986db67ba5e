/**
 * Appends with expected versions and conditions. A condition must agree with a scan.
 */
import { randomUUID } from 'node:crypto';
import type { SeededRandom } from '../../../support/seeded-random.ts';
import type { Feature } from '../feature.ts';
import { SOURCES, textOf, unless, WRITABLE } from '../world.ts';
import type { World } from '../world.ts';

export function drawPerson(random: SeededRandom): string {
  return `p${random.between(1, 3)}`;
}

export function appends(world: World): Feature {
  const { admin } = world;
  const draw = (random: SeededRandom, stream: string) =>
    Array.from({ length: random.between(1, 3) }, () => ({
      ...world.newEvent(stream, drawPerson(random)),
      id: randomUUID(),
    }));

  return {
    operations: {
      append: {
        weight: 14,
        on: WRITABLE,
        async run(random, stream) {
          const events = draw(random, stream);
          const first = await unless(['STREAM_TOMBSTONED'], admin.append(stream, events));
          if (first === undefined) return 'refused';
          const second = await admin.append(stream, events);
          world.expectEqual('twice equals once', 'append', second.lastPosition, first.lastPosition);
          return events.map(({ data }) => `${data.marker} of ${data.person}`).join(', ');
        },
      },
      'append with a version': {
        weight: 2,
        on: SOURCES,
        async run(random, stream) {
          const last = (await world.events(stream)).at(-1);
          if (last === undefined) return null;
          const race = [draw(random, stream), draw(random, stream)].map((events) =>
            unless(['WRONG_EXPECTED_VERSION'], admin.append(stream, events, { expectedVersion: last.revision })),
          );
          const winners = (await Promise.all(race)).filter((result) => result !== undefined);
          world.expectEqual('continued equals fresh', 'expected version', winners.length, 1);
          return `two racing appends after revision ${last.revision}`;
        },
      },
      'append with a condition': {
        weight: 3,
        on: SOURCES,
        async run(random, stream) {
          const marker = random.pick([...world.markers].filter(([, made]) => made.stream.startsWith('acct-')))?.[0];
          if (marker === undefined) return null;
          const { stream: origin = '', person = '' } = world.markers.get(marker) ?? {};
          // Emitted copies have the type and the field too, but not the tag.
          const item = { types: ['noted'], tags: [`person:${person}`], data: { key: 'marker', value: marker } };
          const isThere = async (): Promise<boolean> =>
            (await world.events(origin)).some((event) => textOf(event).includes(marker));
          const before = await isThere();
          const parts = [{ streamId: stream, events: draw(random, stream) }];
          const call = admin.transaction(parts, { condition: { query: { items: [item] } } });
          const [result] = await Promise.all([
            unless(['STREAM_TOMBSTONED'], unless(['APPEND_CONDITION_FAILED'], call).then(Boolean)),
            admin.setStreamMetadata('unrelated', { maxCount: world.step + 1 }),
          ]);
          if (result === undefined) return 'refused';
          // An event can expire during the call, but none can return.
          if (result ? await isThere() : !before) {
            world.violate('continued equals fresh', 'condition', `it is wrong about ${marker}`);
          }
          return `${result ? 'appended' : 'not appended'} unless ${marker} exists`;
        },
      },
    },
  };
}
