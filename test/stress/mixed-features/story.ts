/**
 * Draws the story of a seed, and plays it on new servers. A step draws its details from a seed of
 * its own, so leaving out steps changes the others as little as possible.
 */
import { inspect } from 'node:util';
import { nth } from '../../support/nth.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { within } from '../../support/within.ts';
import type { Condition } from './conditions/condition.ts';
import type { Feature, Operation } from './feature.ts';
import { access } from './features/access.ts';
import { appends } from './features/appends.ts';
import { deliveries } from './features/deliveries.ts';
import { erasures } from './features/erasures.ts';
import { exports } from './features/exports.ts';
import { handlers } from './features/handlers.ts';
import { imports } from './features/imports.ts';
import { indexes } from './features/indexes.ts';
import { members } from './features/members.ts';
import { projections } from './features/projections.ts';
import { readModels } from './features/read-models.ts';
import { removals } from './features/removals.ts';
import { undos } from './features/undos.ts';
import { versions } from './features/versions.ts';
import { kindOf } from './laws.ts';
import type { Rule, Violation } from './laws.ts';
import { Servers } from './servers.ts';
import type { Product } from './servers.ts';
import { World } from './world.ts';

/** A new feature is one more entry here. Features that write during a check come first. */
async function featuresOf(world: World): Promise<Feature[]> {
  const rights = await access(world);
  const all: Feature[] = [];
  const condition = world.servers.site.feature?.(world);
  all.push(
    ...(condition === undefined ? [] : [condition]),
    projections(world),
    removals(world),
    appends(world),
    erasures(world),
    rights,
    handlers(world),
    readModels(world),
    indexes(world),
    versions(world),
    await deliveries(world, rights),
    imports(world, rights),
    undos(world),
    exports(world),
    members(world, all),
  );
  return all;
}

const STEPS = 120;
const STEP_MILLIS = 120_000;
const CHECK = 'check';

export interface StoryOptions {
  readonly product: Product;
  readonly members: number;
  readonly condition?: Condition | undefined;
  readonly seed: number;
  /** The operations that are left out. */
  readonly without: readonly string[];
  /** The numbers of the steps to play. Default: all. */
  readonly steps?: readonly number[] | undefined;
  /** Ends the story at the first violation of this kind. */
  readonly until?: string | undefined;
  /** Gets the files of a story that fails. */
  readonly keep?: string | undefined;
}

/** A step that has done something. */
export interface PlayedStep {
  readonly number: number;
  readonly operation: string;
  /** The streams that it has met. */
  readonly streams: readonly string[];
  readonly text: string;
  readonly millis: number;
}

export interface Outcome {
  /** The names of all operations that a story with these options can have. */
  readonly operations: readonly string[];
  readonly played: readonly PlayedStep[];
  /** Only a step that fails ends the story, so that frequent faults do not hide rare ones. */
  readonly violations: readonly Violation[];
  readonly rules: ReadonlySet<Rule>;
}

interface Step {
  readonly number: number;
  readonly name: string;
  readonly stream: string;
}

/**
 * Each story leaves out some operations, and favours other operations and some streams. With equal
 * weights, the frequent operations would undo what the rare ones need.
 */
function drawSteps(seed: number, operations: ReadonlyMap<string, Operation>): Step[] {
  const factorOf = (name: string, factors: readonly number[]): number =>
    nth(factors, new SeededRandom(seed, name).below(factors.length));
  const weights = Object.fromEntries(
    [...operations].map(([name, { weight }]) => [
      name,
      name === 'append' || name === CHECK ? weight : weight * factorOf(name, [0, 0, 1, 1, 1, 3]),
    ]),
  );
  const random = new SeededRandom(seed);
  return Array.from({ length: STEPS }, (_, number) => {
    const name = random.weighted(weights);
    const { on = [''] } = operations.get(name) ?? {};
    return { number, name, stream: random.weighted(Object.fromEntries(on.map((id) => [id, factorOf(id, [1, 1, 6])]))) };
  });
}

async function check(features: readonly Feature[]): Promise<string> {
  for (const feature of features) await feature.settle?.();
  for (const feature of features) await feature.check?.();
  return '';
}

/** Rejects only if the test itself cannot run. */
export async function playStory(options: StoryOptions): Promise<Outcome> {
  const directory = await temporaryDirectory();
  const servers = await Servers.prepare(options.product, directory.path, options.members, options.condition);
  const world = new World(options.product, servers, directory.path);
  let features: Feature[] = [];
  try {
    await servers.start();
    features = await featuresOf(world);
    const outcome = await play(world, features, options);
    if (outcome.violations.length > 0 && options.keep !== undefined) await servers.keep(options.keep);
    return outcome;
  } finally {
    for (const feature of features) await feature.close?.();
    await servers.stop();
    await directory.remove();
  }
}

async function play(world: World, features: readonly Feature[], options: StoryOptions): Promise<Outcome> {
  const { seed, without, steps, until } = options;
  const operations = new Map(features.flatMap((feature) => Object.entries(feature.operations)));
  const names = [...operations.keys()].filter((name) => !without.includes(name));
  operations.set(CHECK, { weight: 2.5, run: () => check(features) });
  const played: PlayedStep[] = [];

  const isOver = (): boolean => world.violations.some((one) => one.law === 'everything ends' || kindOf(one) === until);

  async function playStep({ number, name, stream }: Step, run: Operation['run']): Promise<void> {
    world.step = number;
    const streams = stream === '' ? [...new Set(Array.from(world.markers.values(), (made) => made.stream))] : [stream];
    const began = performance.now();
    let done: string | null = 'failed';
    try {
      world.ends.push(await world.end());
      done = await within(STEP_MILLIS, 'the step', run(new SeededRandom(seed, `step ${number}`), stream));
    } catch (error) {
      world.violate('everything ends', name, inspect(error, { depth: 1 }));
    }
    const text = `${name} ${stream}`.trim() + (done === '' ? '' : `: ${done}`);
    if (done !== null) played.push({ number, operation: name, streams, text, millis: performance.now() - began });
  }

  for (const step of drawSteps(seed, operations)) {
    const operation = operations.get(step.name);
    if (operation === undefined || without.includes(step.name) || steps?.includes(step.number) === false) continue;
    await playStep(step, (random, stream) => operation.run(random, stream));
    if (isOver()) break;
  }
  if (!isOver()) {
    await playStep({ number: STEPS, name: CHECK, stream: '' }, async () => {
      await check(features);
      for (const feature of features) if (!isOver()) await feature.finish?.();
      return '';
    });
  }
  return { operations: names, played, violations: [...world.violations], rules: world.rules };
}
