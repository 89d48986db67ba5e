/**
 * Server projections, and the manual's steps for them after an erasure. Every script lists the
 * events that it has seen, so what a new projection would have follows from a read.
 */
import type { ErasureProgress } from '../../../../src/client/index.ts';
import { eventually } from '../../../support/eventually.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';
import type { Feature, Operation } from '../feature.ts';
import { EMITTED, markersIn, SOURCES, textOf, unless } from '../world.ts';
import type { World } from '../world.ts';
import { REASON } from './erasures.ts';

interface Kind {
  /** `more` are further handlers, which do not change what the script makes of readable events. */
  readonly script: (more: string) => string;
  readonly sources: readonly string[];
  readonly hasPartitions?: true;
}

/** The id and the marker of each event. The marker is null if that field was erased. */
type Seen = readonly (readonly [string, string | null])[];
type State = { readonly seen?: Seen };

const LIST = `$init: () => ({ seen: [] }),
  noted(state, event) { state.seen.push([event.eventId, event.data.marker]) }`;

const KINDS: Readonly<Record<string, Kind>> = {
  lists: {
    script: (more) => `fromCategory('acct').foreachStream().when({ ${LIST}, ${more} }).outputState()`,
    sources: SOURCES,
    hasPartitions: true,
  },
  cards: {
    script: (more) => `fromCategory('acct').foreachStream().when({ ${LIST}, ${more} }).outputTo('cards', 'card-{0}')`,
    sources: SOURCES,
    hasPartitions: true,
  },
  total: { script: () => `fromCategory('acct').when({ ${LIST} })`, sources: SOURCES },
  lines: {
    script: () => `fromCategory('acct').when({
      noted(state, event) { emit('${EMITTED}', 'noted', event.data); linkTo('index-1', event) } })`,
    sources: SOURCES,
  },
  chain: { script: () => `fromStream('${EMITTED}').when({ ${LIST} })`, sources: [EMITTED] },
};

const drawHandlers = (random: SeededRandom): string =>
  random.chance(0.5) ? '$deleted(state) { state.seen = [] }' : '';

export function projections(world: World): Feature {
  const { admin } = world;
  const client = admin.serverProjections;
  /** The projections that have been restored. */
  const restored = new Set<string>();
  const running = async (): Promise<string[]> =>
    (await client.list()).flatMap(({ name, status }) => (status === 'stopped' ? [] : [name]));

  /** An operation on a projection that exists. */
  const change = (weight: number, run: (name: string, random: SeededRandom) => Promise<string>): Operation => ({
    weight,
    async run(random) {
      const names = (await client.list()).map(({ name }) => name);
      const name = random.shuffled(Object.keys(KINDS)).find((kind) => names.includes(kind));
      return name === undefined ? null : `${name} ${await run(name, random)}`;
    },
  });

  async function stateOf(name: string, options: { partition?: string; atLeast?: 'end' }): Promise<State | undefined> {
    const read = () => client.state<State>(name, options);
    if (restored.has(name) && (await unless(['PROJECTION_NOT_READY'], read())) === undefined) {
      restored.delete(name);
      const isLost = ['blocked', 'stopped'].includes((await client.get(name)).status);
      if (world.allows('a restored projection may need a reset', isLost)) await client.reset(name);
    }
    return (await read()).state;
  }

  async function catchUp(): Promise<void> {
    const names = await running();
    for (const name of Object.keys(KINDS).filter((kind) => names.includes(kind))) {
      await stateOf(name, { atLeast: 'end' });
    }
  }

  /** A selection without matches has the status of all earlier erasures. */
  async function erasureStatus(): Promise<ErasureProgress | undefined> {
    const { position } = await admin.eraseMatching({ tag: 'nobody' }, REASON);
    let status: ErasureProgress | undefined;
    const isDone = async (): Promise<boolean> => {
      status = position === null ? undefined : await admin.cluster.erasure(position);
      return status === undefined || (status.done && status.sweepingProjections === undefined);
    };
    await eventually('the erasures', isDone).catch((cause: unknown) => {
      throw new Error(`the erasures do not end: ${JSON.stringify(status)}`, { cause });
    });
    return status;
  }

  async function followAdvice(): Promise<void> {
    for (let round = 0; round < 2 * Object.keys(KINDS).length; round++) {
      const { projectionsToReset = [], removedOutput = [] } = (await erasureStatus()) ?? {};
      if (projectionsToReset.length + removedOutput.length === 0) return;
      for (const name of projectionsToReset) await client.reset(name);
      await catchUp();
      for (const { streamId, lastRevision } of removedOutput) {
        await admin.eraseEvents(streamId, [[0, lastRevision]], REASON);
      }
    }
    throw new Error(`the advice does not end: ${JSON.stringify(await erasureStatus())}`);
  }

  async function statesOf(name: string): Promise<{ sources: readonly string[]; seen: Seen }[]> {
    const { sources = [], hasPartitions = false } = KINDS[name] ?? {};
    return Array.fromAsync(hasPartitions ? sources : [''], async (partition) => {
      const state = await stateOf(name, { partition });
      return { sources: hasPartitions ? [partition] : sources, seen: state?.seen ?? [] };
    });
  }

  async function checkState(name: string, sources: readonly string[], all: Seen): Promise<void> {
    // A state keeps an erased field too, until the advice of the erasure is followed.
    const events = (await Promise.all(sources.map((stream) => world.events(stream))))
      .flat()
      .filter(({ erased, erasedFields }) => !erased && erasedFields === undefined)
      .sort((one, other) => one.position - other.position);
    const isRemoved = (id: string): boolean => !events.some((event) => event.id === id);
    const seen = all.filter(([id]) => !world.allows('a projection keeps what removed events gave it', isRemoved(id)));
    const fresh = events.flatMap((event) => markersIn(textOf(event)));
    const markers = seen.flatMap(([, marker]) => marker ?? []);
    world.expectEqual('continued equals fresh', `projection ${name}`, markers, fresh);
  }

  /** Each event is emitted once. Only a removal in the output can make one be missing. */
  async function checkOutput(): Promise<void> {
    const markersOf = async (stream: string): Promise<string[]> =>
      (await world.events(stream)).flatMap((event) => markersIn(textOf(event)));
    const output = await markersOf(EMITTED);
    for (const marker of (await Promise.all(SOURCES.map(markersOf))).flat()) {
      const count = output.filter((other) => other === marker).length;
      if (count === 1 || (count === 0 && world.thinned.has(EMITTED))) continue;
      world.violate('continued equals fresh', 'emitted events', `${marker} is there ${count} times`);
    }
  }

  async function compare(): Promise<void> {
    for (const name of await running()) {
      if (name === 'lines') await checkOutput();
      else for (const { sources, seen } of await statesOf(name)) await checkState(name, sources, seen);
    }
  }

  return {
    operations: {
      'create a projection': {
        weight: 6,
        async run(random) {
          const [name = 'lists'] = random.shuffled(Object.keys(KINDS));
          const [more, kurrentRules] = [drawHandlers(random), random.chance(0.4)];
          const creation = client.create(name, KINDS[name]?.script(more) ?? '', { emit: true, kurrentRules });
          const isNew = await unless(['PROJECTION_EXISTS'], creation.then(Boolean));
          return isNew === undefined ? null : `${name} ${JSON.stringify({ more, kurrentRules })}`;
        },
      },
      'update a projection': change(3, async (name, random) => {
        const more = drawHandlers(random);
        const script = `${KINDS[name]?.script(more)} // ${world.step}`;
        const { deployedVersion = 0, emit, kurrentRules } = await client.get(name);
        const version = deployedVersion > 0 || random.chance(0.3) ? deployedVersion + 1 : 0;
        if (version === 0) await client.update(name, { script });
        else await client.ensure(name, script, { version, emit, kurrentRules });
        if (version > 1) await client.ensure(name, 'fromAll().when({})', { version: 1, reset: true });
        return JSON.stringify({ more, version });
      }),
      'stop a projection': change(1, (name) => client.stop(name).then(() => '')),
      'start a projection': change(2, (name) => client.start(name).then(() => '')),
      'reset a projection': change(1.5, (name) => client.reset(name).then(() => '')),
      'read the projections': {
        weight: 8,
        run: () =>
          catchUp()
            .then(compare)
            .then(() => ''),
      },
    },

    async restored() {
      for (const { name } of await client.list()) restored.add(name);
    },

    async settle() {
      await catchUp();
      await followAdvice();
      await catchUp();
    },

    async check() {
      await compare();
      for (const { name } of await client.list()) {
        world.expectForgotten('state', name, JSON.stringify(await statesOf(name)));
      }
    },
  };
}
