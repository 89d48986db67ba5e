/**
 * The faults that never end. Invariant: a fault touches only its machine and that machine's links,
 * so all other members stay healthy and connected.
 */
import { defined } from '../../../../src/lib/assert.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';
import type { WholeMachine } from '../whole/machine.ts';
import type { Link } from './link.ts';
import { SECOND } from './world.ts';
import type { LivenessWorld } from './world.ts';

export const LASTING_FAULTS = [
  'killed',
  'hungLog',
  'hungStateWrites',
  'hungStateReads',
  'hungDisk',
  'slowDisk',
  'powerOff',
  'frozen',
  'cutOff',
  'deaf',
  'mute',
  'cannotConnect',
  'cannotAccept',
  'partialLinks',
  'flappingLinks',
  'flappingDisk',
  'flappingProcess',
  'crashLoop',
] as const;
export type LastingFault = (typeof LASTING_FAULTS)[number];

/** Longer than any run. */
const FOREVER = 1_000_000 * SECOND;

/** Gives a running machine a fault for the rest of the run. */
export function strike(world: LivenessWorld, machine: WholeMachine, fault: LastingFault, random: SeededRandom): void {
  const { tcp, scheduler } = world;
  const { behaviour, stateTimes } = defined(machine.process, 'a process to strike');
  const others = random.shuffled([...world.machines.values()].filter((other) => other !== machine));
  const outgoing = others.map((other) => tcp.link(machine, other));
  const incoming = others.map((other) => tcp.link(other, machine));
  const flap = (set: (isSick: boolean, micros: number) => void, isSick = true): void => {
    const micros = random.between(SECOND / 5, 6 * SECOND);
    machine.note(isSick ? 'flaps down' : 'flaps up');
    set(isSick, micros);
    scheduler.after(micros, () => flap(set, !isSick));
  };
  const faults: Record<LastingFault, () => unknown> = {
    killed: () => machine.crash(),
    hungLog: () => (behaviour.stalledUntil = FOREVER),
    hungStateWrites: () => (stateTimes.writeStallMicros = FOREVER),
    hungStateReads: () => (stateTimes.readStallMicros = FOREVER),
    hungDisk: () => {
      faults.hungLog();
      faults.hungStateWrites();
      faults.hungStateReads();
    },
    slowDisk: () => {
      behaviour.syncMicros = random.between(SECOND / 4, 6 * SECOND);
      stateTimes.writeStallMicros = random.between(0, behaviour.syncMicros);
    },
    powerOff: () => {
      tcp.silent.add(machine);
      machine.crash();
    },
    frozen: () => machine.pause(),
    cutOff: () => cut([...outgoing, ...incoming]),
    deaf: () => cut(incoming),
    mute: () => cut(outgoing),
    cannotConnect: () => filter(outgoing),
    cannotAccept: () => filter(incoming),
    partialLinks: () => {
      const count = random.between(1, others.length - 1);
      cut([...outgoing.slice(0, count), ...incoming.slice(0, count)]);
    },
    flappingLinks: () => flap((isSick) => cut([...outgoing, ...incoming], isSick)),
    flappingDisk: () => flap((isSick, micros) => (behaviour.stalledUntil = isSick ? scheduler.now + micros : 0)),
    flappingProcess: () => flap((isSick) => (isSick ? machine.pause() : machine.resume())),
    crashLoop: () => flap((isSick) => (isSick ? machine.crash() : machine.start())),
  };
  faults[fault]();
}

function cut(links: readonly Link[], isCut = true): void {
  for (const link of links) link.isCut = isCut;
}

function filter(links: readonly Link[]): void {
  for (const link of links) link.isFiltered = true;
}
