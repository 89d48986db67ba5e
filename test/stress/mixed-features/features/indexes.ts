/**
 * Indexes that come and go. A lookup must find what a scan finds.
 */
import type { ReadAllOptions, RecordedEvent } from '../../../../src/client/index.ts';
import type { Feature } from '../feature.ts';
import { textOf } from '../world.ts';
import type { World } from '../world.ts';

type Lookup = readonly [NonNullable<ReadAllOptions['filter']>, (event: RecordedEvent) => boolean];

const LOOKUPS: readonly Lookup[] = [
  [{ kind: 'search', data: { key: 'person', value: 'p1' } }, (event) => /^\{[^{]*"person":"p1"/.test(textOf(event))],
  [{ kind: 'search', tags: ['person:p2'] }, ({ tags }) => tags.includes('person:p2')],
  [{ kind: 'search', types: ['noted'] }, ({ type }) => type === 'noted'],
  [{ kind: 'stream-prefix', prefix: 'acct-' }, ({ streamId }) => streamId.startsWith('acct-')],
];

export function indexes(world: World): Feature {
  const { admin } = world;
  const placeOf = ({ streamId, revision }: RecordedEvent): string => `${streamId}@${revision}`;

  return {
    operations: {
      'change an index': {
        weight: 2,
        async run(random) {
          const [isBuiltIn, isOn] = [random.chance(0.4), random.chance(0.7)];
          if (isBuiltIn) await admin.indexes.switch('category', isOn);
          else if (isOn)
            await admin.indexes.create('person', { data: world.step % 2 === 0 ? 'person' : ['person', 'name'] });
          else await admin.indexes.drop('person');
          return `${isBuiltIn ? 'category' : 'person'} is ${isOn ? 'on' : 'off'}`;
        },
      },
    },

    async check() {
      const all = await admin.readAll().toArray();
      for (const [filter, matches] of LOOKUPS) {
        const found = await admin.readAll({ filter }).toArray();
        world.expectEqual('continued equals fresh', 'lookup', found.map(placeOf), all.filter(matches).map(placeOf));
      }
    },
  };
}
