/**
 * Command handlers with snapshots, also on the output of projections. A handler with snapshots must
 * have the state of one without.
 */
import type { GraveyarClient } from '../../../../src/client/index.ts';
import type { Feature } from '../feature.ts';
import { markersIn, STREAMS, unless, WRITABLE } from '../world.ts';
import type { MarkedEvent, World } from '../world.ts';
import { drawPerson } from './appends.ts';

const decider = {
  initialState: (): string[] => [],
  evolve: (markers: string[], event: { data?: unknown }) => [...markers, ...markersIn(JSON.stringify(event.data ?? 0))],
  evolveErased: (markers: string[]) => markers,
  decide: (event: MarkedEvent) => event,
};

export function handlerOf(client: GraveyarClient, hasSnapshots: boolean) {
  const options = hasSnapshots ? { snapshots: { name: 'list', version: 1, every: 1 } } : {};
  return client.typed<{ type: string; data: MarkedEvent['data'] }>().commandHandler(decider, options);
}

export function handlers(world: World): Feature {
  const [withSnapshots, without] = [handlerOf(world.admin, true), handlerOf(world.admin, false)];
  const loaded = new Set<string>();

  return {
    operations: {
      'handle a command': {
        weight: 2,
        on: WRITABLE,
        async run(random, stream) {
          loaded.add(stream);
          const event = world.newEvent(stream, drawPerson(random));
          const result = await unless(['STREAM_TOMBSTONED'], withSnapshots.handle(stream, event));
          return result === undefined ? 'refused' : `${event.data.marker} of ${event.data.person}`;
        },
      },
      'load a state': {
        weight: 4,
        on: STREAMS,
        async run(_, stream) {
          loaded.add(stream);
          return (await unless(['STREAM_TOMBSTONED'], withSnapshots.load(stream)))?.join() ?? 'refused';
        },
      },
    },

    async check() {
      for (const stream of loaded) {
        const continued = await unless(['STREAM_TOMBSTONED'], withSnapshots.load(stream));
        const fresh = await unless(['STREAM_TOMBSTONED'], without.load(stream));
        world.expectEqual('continued equals fresh', 'handler', { [stream]: continued }, { [stream]: fresh });
      }
    },
  };
}
