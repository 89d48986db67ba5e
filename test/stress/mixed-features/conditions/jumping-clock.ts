/**
 * The clock of one member at a time jumps, also while the others restart.
 */
import { nth } from '../../../support/nth.ts';
import { setClock, withOwnClock } from '../../../support/processes/shifted-clock.ts';
import type { Feature } from '../feature.ts';
import type { World } from '../world.ts';
import { SOUND_SITE } from './condition.ts';
import type { Condition } from './condition.ts';

const DAY = 86_400_000;
/** Both sides of `--max-clock-step` occur. */
const JUMPS = [0, 300_000, -300_000, 10 * DAY, -10 * DAY, 60 * DAY, -3650 * DAY];
/** No right clock is further ahead of this test's clock. */
const RIGHT_MILLIS = 60_000;

export const jumpingClock: Condition = {
  site: () => Promise.resolve({ ...SOUND_SITE, environment: withOwnClock(), feature: jumps }),
};

function jumps(world: World): Feature {
  const { nodes } = world.servers;
  let wrong: (typeof nodes)[number] | undefined;
  return {
    operations: {
      'set a clock': {
        weight: 6,
        run(random) {
          const millis = random.pick(JUMPS) ?? 0;
          const node = (wrong ??= nth(nodes, random.below(nodes.length)));
          setClock(node, millis);
          return Promise.resolve(`that of ${node.name} is ${millis / 1000} s ahead`);
        },
      },
    },
    // A restored member is alone at first, so nobody could contradict its clock.
    beforeRestore() {
      for (const node of nodes) setClock(node, 0);
      wrong = undefined;
      return Promise.resolve();
    },
    async check() {
      const [newest] = await world.admin.readAll({ direction: 'backwards', limit: 1, includeSystem: true }).toArray();
      const ahead = Number(newest?.created) - Date.now();
      if (ahead > RIGHT_MILLIS) world.violate('continued equals fresh', 'time', `an event is ${ahead} ms ahead`);
    },
  };
}
