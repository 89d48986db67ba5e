/**
 * Deletions, truncations, expiry, and changes of metadata that remove nothing.
 */
import type { StreamMetadata } from '../../../../src/client/index.ts';
import { eventually } from '../../../support/eventually.ts';
import type { Feature } from '../feature.ts';
import { SOURCES, STREAMS, unless } from '../world.ts';
import type { World } from '../world.ts';
import { drawPerson } from './appends.ts';

/** Resolves with undefined if the stream is tombstoned. */
export async function metadataOf(world: World, stream: string): Promise<StreamMetadata | undefined> {
  return (await unless(['STREAM_TOMBSTONED'], world.admin.streamMetadata(stream)))?.metadata;
}

/** Sets the given members of a stream's metadata, and removes those that are undefined. */
export async function changeMetadata(world: World, stream: string, change: object): Promise<string> {
  const before = await metadataOf(world, stream);
  if (before === undefined) return 'refused';
  const after = JSON.parse(JSON.stringify({ ...before, ...change })) as StreamMetadata;
  await world.admin.setStreamMetadata(stream, after);
  return `the metadata is ${JSON.stringify(after)}`;
}

export function noteDeletion(world: World, stream: string): void {
  world.thinned.add(stream);
  world.deletions.set(stream, (world.deletions.get(stream) ?? 0) + 1);
}

export function removals(world: World): Feature {
  const limit = (stream: string, change: object): Promise<string> => {
    world.thinned.add(stream);
    return changeMetadata(world, stream, change);
  };
  const remove = async (stream: string, tombstone: boolean): Promise<string> => {
    noteDeletion(world, stream);
    const position = await unless(
      ['STREAM_NOT_FOUND', 'STREAM_TOMBSTONED'],
      world.admin.deleteStream(stream, { tombstone }),
    );
    return position === undefined ? 'refused' : '';
  };

  return {
    operations: {
      delete: { weight: 3, on: STREAMS, run: (_, stream) => remove(stream, false) },
      // Emitting to a tombstoned stream is a fault of the script. An early tombstone would leave
      // the story little but refusals.
      tombstone: {
        weight: 1.5,
        on: SOURCES,
        run: async (_, stream) => (world.step < 80 ? null : remove(stream, true)),
      },
      truncate: {
        weight: 2,
        on: STREAMS,
        async run(random, stream) {
          const event = random.pick(await world.events(stream));
          return event === undefined ? null : limit(stream, { truncateBefore: event.revision + 1 });
        },
      },
      'limit the count': {
        weight: 3,
        on: STREAMS,
        run: (random, stream) => limit(stream, { maxCount: random.pick([1, 1, 3, undefined]) }),
      },
      'limit the age': {
        weight: 1.5,
        on: STREAMS,
        run: (random, stream) => limit(stream, { maxAgeSeconds: random.pick([1, 2, undefined]) }),
      },
      'set custom metadata': {
        weight: 2,
        on: STREAMS,
        run(random, stream) {
          const { data: custom } = world.newEvent(stream, drawPerson(random));
          world.inMetadata.add(custom.marker);
          return changeMetadata(world, stream, { custom });
        },
      },
    },

    // Two reads can be compared only when no event is about to expire.
    async settle() {
      for (const stream of STREAMS) {
        if ((await metadataOf(world, stream))?.maxAgeSeconds === undefined) continue;
        await eventually(`${stream} to expire`, async () => (await world.events(stream)).length === 0);
      }
    },
  };
}
