/**
 * Restarts, new leaders and restores. A restored store must have the events of its source.
 */
import type { RecordedEvent } from '../../../../src/client/index.ts';
import { nth } from '../../../support/nth.ts';
import type { Feature, Operation } from '../feature.ts';
import { SOURCES, textOf } from '../world.ts';
import type { World } from '../world.ts';
import { metadataOf } from './removals.ts';

export function members(world: World, all: readonly Feature[]): Feature {
  const { servers, admin } = world;

  /** Projections may be erasing their output, so only the sources can be compared. */
  async function eventsBefore(position: number): Promise<RecordedEvent[]> {
    const events = await Promise.all(SOURCES.map((stream) => world.events(stream)));
    return events.flat().filter((event) => event.position < position);
  }

  /** The restore may also have brought back events that were removed later. */
  async function expectRestored(before: readonly RecordedEvent[], position: number): Promise<void> {
    const after = await eventsBefore(position);
    const contentOf = (event?: RecordedEvent) => event && [event.streamId, event.revision, event.id, textOf(event)];
    for (const event of before) {
      const found = after.find((other) => other.position === event.position);
      const hasExpired = found === undefined && (await metadataOf(world, event.streamId))?.maxAgeSeconds !== undefined;
      if (world.allows('a restore does not undo expiry', hasExpired)) continue;
      world.expectEqual('continued equals fresh', 'restored copy', contentOf(found), contentOf(event));
    }
  }

  const newLeader: Operation = {
    weight: 2,
    async run() {
      if (servers.site.newKeyspace === undefined) await admin.cluster.transferLeadership(null);
      else {
        // Servers over a database elect another leader only when theirs stops.
        const name = (await admin.cluster.members()).find(({ role }) => role === 'leader')?.name;
        const leader = servers.nodes.find((node) => node.name === name);
        await leader?.stop();
        await leader?.start();
      }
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
          for (const feature of all) await feature.beforeRestore?.();
          const back = Math.min(random.below(12), world.ends.length - 1);
          world.ends = world.ends.slice(0, world.ends.length - back);
          const position = nth(world.ends, world.ends.length - 1);
          const before = await eventsBefore(position);
          for (const feature of all) feature.interrupt?.();
          await servers.restore(position);
          await expectRestored(before, position);
          for (const feature of all) await feature.restored?.();
          return `to position ${position}, which loses ${back} steps`;
        },
      },
    },
  };
}
