/**
 * Erasures, and the law that their markers are in no read, and in no file of a member or of the
 * archive. The other features check their own copies.
 */
import { findMarkers } from '../../../support/deep/find-markers.ts';
import type { Feature } from '../feature.ts';
import { markersIn, STREAMS, textOf, unless, WRITABLE } from '../world.ts';
import type { World } from '../world.ts';
import { drawPerson } from './appends.ts';
import { noteDeletion } from './removals.ts';

export const REASON = { reason: 'a request' };
const MARKER = { fields: { data: ['marker'] } };

export function erasures(world: World): Feature {
  const { admin, servers } = world;
  /** Erasing a copy in another stream does not forget a marker. */
  const forget = (stream: string, isErased: (marker: string, person: string) => boolean): void => {
    world.thinned.add(stream);
    for (const [marker, made] of world.markers) {
      if (made.stream === stream && isErased(marker, made.person)) world.forgotten.add(marker);
    }
  };
  const eraseTwice = async (erase: (options: typeof REASON & { erasureId: string }) => Promise<number>) => {
    const options = { ...REASON, erasureId: `step ${world.step}` };
    const position = await unless(['STREAM_NOT_FOUND', 'STREAM_TOMBSTONED'], erase(options));
    if (position !== undefined) world.expectEqual('twice equals once', 'erasure', await erase(options), position);
    return position !== undefined;
  };

  return {
    operations: {
      'erase an event': {
        weight: 3,
        on: STREAMS,
        async run(random, stream) {
          const event = random.pick(await world.events(stream));
          if (event === undefined) return null;
          const earlier = world.places.get(event.id)?.map(({ revision }) => revision) ?? [];
          world.allows('an erasure names each copy', earlier.length > 0);
          await eraseTwice((options) => admin.eraseEvents(stream, [...earlier, event.revision], options));
          // An emitted event has the marker of its source, and a result has many.
          forget(stream, (marker) => textOf(event).includes(marker));
          return `revision ${event.revision} with ${markersIn(textOf(event)).join()}`;
        },
      },
      'erase a field': {
        weight: 2,
        on: WRITABLE,
        async run(random, stream) {
          const event = random.pick((await world.events(stream)).filter((one) => markersIn(textOf(one)).length > 0));
          if (event === undefined) return null;
          const earlier = world.places.get(event.id)?.map(({ revision }) => revision) ?? [];
          world.allows('an erasure names each copy', earlier.length > 0);
          // The event may expire meanwhile, and then no check can see its field.
          const fields = { optional: MARKER.fields };
          await eraseTwice((options) =>
            admin.eraseEvents(stream, [...earlier, event.revision], { ...options, fields }),
          );
          forget(stream, (marker) => textOf(event).includes(marker));
          const left = (await world.events(stream)).find(({ id }) => id === event.id);
          const kept = left && [left.json(), left.tags];
          const wanted = left && [{ ...(event.json() as object), marker: null }, event.tags];
          world.expectEqual('forgotten is gone', 'other fields', kept, wanted);
          return `revision ${event.revision} with ${markersIn(textOf(event)).join()}`;
        },
      },
      'erase a field of a person': {
        weight: 1,
        async run(random) {
          const person = drawPerson(random);
          const { streamIds } = await admin.eraseMatching({ tag: `person:${person}` }, { ...REASON, ...MARKER });
          for (const stream of WRITABLE)
            forget(stream, (marker, owner) => owner === person && !world.inMetadata.has(marker));
          return `${person} in ${streamIds.join()}`;
        },
      },
      'erase a stream': {
        weight: 2,
        on: WRITABLE,
        async run(random, stream) {
          const deletes = random.chance(0.5);
          const isDone = await eraseTwice((options) =>
            deletes ? admin.eraseStream(stream, options) : admin.eraseEvents(stream, 'all', options),
          );
          if (!isDone) return 'refused';
          if (deletes) noteDeletion(world, stream);
          forget(stream, () => true);
          return deletes ? 'and delete it' : '';
        },
      },
      'erase a person': {
        weight: 2,
        async run(random) {
          const person = drawPerson(random);
          const selector = random.chance(0.5)
            ? { tag: `person:${person}` }
            : { data: { key: 'person', value: person } };
          const { streamIds } = await admin.eraseMatching(selector, REASON);
          const finds = (marker: string): boolean => 'data' in selector || !world.inMetadata.has(marker);
          for (const stream of WRITABLE) forget(stream, (marker, owner) => owner === person && finds(marker));
          for (const stream of streamIds) world.thinned.add(stream);
          const left = await admin.readAll({ filter: { kind: 'search', tags: [`person:${person}`] } }).toArray();
          world.expectEqual('forgotten is gone', 'selection', left.map(textOf), []);
          return `${JSON.stringify(selector)} in ${streamIds.join()}`;
        },
      },
    },

    async check() {
      if (world.forgotten.size === 0) return;
      const before = world.violations.length;
      for await (const event of admin.readAll({ includeSystem: true })) {
        const place = event.streamId.startsWith('snapshot:') ? 'snapshot' : 'read';
        world.expectForgotten(place, `${event.streamId}@${event.revision}`, textOf(event));
      }
      // What can be read is in the files too.
      if (world.violations.length > before) return;
      for (const { marker, file } of findMarkers(servers.disks, [...world.forgotten])) {
        world.violate('forgotten is gone', file.startsWith('archive') ? 'archive' : 'files', `${file} has ${marker}`);
      }
    },
  };
}
