// Clocks jump forwards and back in the simulated world, with the failures of every other story. The
// operator's clock and its Secrets are the real ones. TEST_SEED selects the lives, and PLAN_RUNS
// sets their number.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { writeSecrets } from '../../../../operator/apply/secret-actions.ts';
import { checkedClock } from '../../../../operator/kubernetes/checked-clock.ts';
import { certificatesIn } from '../../../../operator/observe/cluster-secrets.ts';
import { textIn } from '../../../../operator/observe/read-secret.ts';
import { defined } from '../../../../src/lib/assert.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import { clusterWith } from '../../../support/operator/cluster-specs.ts';
import { ScriptedApi } from '../../../support/operator/scripted-api.ts';
import { runs, TEST_SEED } from '../../../support/runs.ts';
import { deviations, Life } from './life.ts';
import { World } from './objects.ts';
import { failure, stories } from './story.ts';
import type { Story } from './story.ts';

// The jumps come from the world's own random numbers, so shrinking a story would not isolate them.
const options = { endOnFailure: true, numRuns: Number(process.env['PLAN_RUNS'] ?? runs(30)), seed: TEST_SEED };
const limits = { timeout: 2_000 * options.numRuns };
const anyStory = fc.oneof(stories('fresh'), stories('stale'));
const DAY = 86_400;
/** In seconds. They pass the renewal and the expiry of a certificate and of its authority. */
const JUMPS = [60, 7_200, 60 * DAY, 100 * DAY, 3_400 * DAY, 4_000 * DAY].flatMap((seconds) => [seconds, -seconds]);

/** How many seconds each clock is ahead. */
interface Errors {
  readonly operator: number;
  readonly api: number;
}

const RIGHT: Errors = { operator: 0, api: 0 };

/** The clocks of a world, and the Secrets that its operator writes. */
class Clocks {
  readonly #world: World;
  readonly #api = new ScriptedApi();
  #errors = RIGHT;

  constructor(world: World) {
    this.#world = world;
    world.seconds = Date.parse('2026-05-04T00:00:00Z') / 1000;
    const own = {
      nowMicros: () => (world.seconds + this.#errors.operator) * 1e6,
      monotonicMillis: () => world.seconds * 1000,
      setTimer: () => () => undefined,
    };
    const clock = checkedClock(own, silentLogger);
    world.operatorMillis = () => {
      clock.compare(new Date((world.seconds + this.#errors.api) * 1000).toUTCString());
      return clock.nowMicros() / 1000;
    };
  }

  /** Sets the clocks, and lets the operator write the Secrets that are due then. */
  async set(errors: Errors): Promise<void> {
    this.#errors = errors;
    this.#world.history.push(`the clocks are ahead by ${JSON.stringify(errors)}`);
    const cluster = clusterWith({ security: { mode: 'Required' } });
    const objects = { cluster: {}, statefulSets: [], pods: [], claims: [], shared: [] };
    const target = { api: this.#api, cluster, objects, limits: { signal: new AbortController().signal } };
    await writeSecrets({ ...target, updateCache: () => undefined }, this.#world.operatorMillis());
  }

  text(secret: 'tls' | 'authority', key: string): string {
    return textIn(this.#api.objects.get(`shop/orders-${secret}`) ?? null, key);
  }
}

/** Lives a story with jumps, and checks that all is well once the clocks are right again. */
async function liveWith({ seed, replicas, rounds }: Story, errorsOf: (jump: number, world: World) => Errors) {
  const world = new World(seed, replicas);
  const clocks = new Clocks(world);
  const life = new Life(world, { remembers: true });
  await clocks.set(RIGHT);
  const first = { certificate: clocks.text('tls', 'tls.crt'), key: clocks.text('authority', 'tls.key') };
  for (const round of rounds) {
    const die = world.random.below(24);
    if (die === 0) await clocks.set(RIGHT);
    else if (die < 3) await clocks.set(errorsOf(JUMPS[world.random.below(JUMPS.length)] ?? 0, world));
    life.round(round);
  }
  await clocks.set(RIGHT);
  const problems = life.calm() === null ? ['does not converge', ...deviations(world)] : [];
  const now = world.seconds * 1000;
  for (const { type, lastTransitionTime } of world.api.resource.status.conditions ?? []) {
    if (Date.parse(lastTransitionTime) > now) problems.push(`${type} has changed in the future`);
  }
  const [certificate, authority] = ['tls.crt', 'ca.crt'].map((key) => certificatesIn(clocks.text('tls', key))[0]);
  for (const one of [certificate, authority]) {
    const { subject, validFrom, validTo } = defined(one, 'a certificate');
    if (Date.parse(validFrom) > now || Date.parse(validTo) <= now) problems.push(`${subject} is not valid`);
  }
  if (problems.length + world.violations.length > 0) throw failure(world, [...world.violations, ...problems].join());
  return {
    isReissued: clocks.text('tls', 'tls.crt') !== first.certificate,
    hasSameKey: clocks.text('authority', 'tls.key') === first.key,
  };
}

it('issues nothing because one clock jumps, and converges', limits, async () => {
  const property = fc.property(anyStory, async (story) => {
    const one = (jump: number, { random }: World): Errors => ({
      ...RIGHT,
      [random.below(2) === 0 ? 'operator' : 'api']: jump,
    });
    expect(await liveWith(story, one)).toEqual({ isReissued: false, hasSameKey: true });
  });
  await fc.assert(property, options);
});

// An operator of 0.7.0 leaves the same behind when only its own clock jumps.
it('corrects what it has written while both clocks were wrong, and converges', limits, async () => {
  const property = fc.property(anyStory, async (story) => {
    expect(await liveWith(story, (jump) => ({ operator: jump, api: jump }))).toMatchObject({ hasSameKey: true });
  });
  await fc.assert(property, options);
});
