/**
 * Restarts, new leaders and restores. A restored store must have the events of its source.
 */
import { nth } from '../../support/nth.ts';
import type { Feature, Operation } from '../feature.ts';
import { STREAMS, textOf } from '../world.ts';
import type { World } from '../world.ts';
import { metadataOf } from './removals.ts';

export function members(world: World, all: readonly Feature[]): Feature {
  const { servers, admin } = world;

  /** The events before `position` that neither time nor the store's own work can take away. */
  async function lasting(position: number): Promise<Map<string, string>> {
    const events = new Map<string, string>();
    for (const stream of STREAMS.filter((id) => id.startsWith('acct-'))) {
      if (world.thinned.has(stream) && (await metadataOf(world, stream))?.maxAgeSeconds !== undefined) continue;
      for (const event of await world.events(stream)) {
        if (event.position < position) events.set(`${stream}@${event.revision}`, `${event.id} ${textOf(event)}`);
      }
    }
    return events;
  }

  const newLeader: Operation = {
    weight: 2,
    async run() {
      await admin.cluster.transferLeadership(null);
      return '';
    },
  };

  return {
    operations: {
      restart: {
        weight: 1,
        async run(random) {
          const [node, isKilled] = [nth(servers.nodes, random.below(servers.nodes.length)), random.chance(0.5)];
          await (isKilled ? node.kill() : node.stop());
          await node.start();
          return `${node.name} after ${isKilled ? 'SIGKILL' : 'SIGTERM'}`;
        },
      },
      ...(servers.nodes.length > 1 && { 'new leader': newLeader }),
      restore: {
        weight: 1,
        async run(random) {
          const back = Math.min(random.below(12), world.ends.length - 1);
          world.ends = world.ends.slice(0, world.ends.length - back);
          const position = nth(world.ends, world.ends.length - 1);
          const before = await lasting(position);
          for (const feature of all) feature.interrupt?.();
          await servers.restore(position);
          const after = await lasting(position);
          for (const feature of all) await feature.restored?.();
          // The restore may also have brought back events that were removed later.
          for (const [place, content] of before) {
            if (!after.has(place) && world.thinned.has(nth(place.split('@'), 0))) continue;
            world.expectEqual('continued equals fresh', 'restored copy', [place, after.get(place)], [place, content]);
          }
          return `to position ${position}, which loses ${back} steps`;
        },
      },
    },
  };
}
