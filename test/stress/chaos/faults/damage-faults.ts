/**
 * Faults that damage a file of each member of a minority. A damaged member may serve, be
 * quarantined or refuse to start, and is then healed as the manual says.
 *
 * Invariant: these faults begin and end with all members healthy. A member cannot tell damage to
 * its last flush from a torn write, and only the others know what it has lost.
 */
import { damageFile, flipBits, readFiles, revertTo, truncate } from '../damage/damage-file.ts';
import type { Damage } from '../damage/damage-file.ts';
import { examine, readEverything } from '../damage/examine.ts';
import type { Finding } from '../damage/examine.ts';
import { untilAllHealthy, untilKnownAsQuarantined } from '../health.ts';
import type { Member } from '../member.ts';
import { nth } from '../../../support/nth.ts';
import type { Fault, FaultContext } from './fault.ts';
import { rejoin, replaceAtOnce } from './repairs.ts';

/** What a member does when its file is damaged. */
const MOMENTS = ['stopped', 'killed', 'running'] as const;

/** Prepares the damage of one member, while all are healthy. */
type Prepare = (victim: Member, context: FaultContext) => Promise<Damage>;

export const damageFaults: readonly Fault[] = [
  damageFault('damageBits', () => Promise.resolve(flipBits)),
  damageFault('damageLength', () => Promise.resolve(truncate)),
  damageFault('damageRevert', async (victim, { random, hold }) => {
    const older = readFiles(victim.options.dataDirectory);
    // Some files change only at a start.
    if (random.chance(0.5)) {
      await victim.stopCleanly();
      victim.start();
    }
    await hold(3_000);
    return revertTo(older);
  }),
];

function damageFault(name: Fault['name'], prepare: Prepare): Fault {
  return {
    name,
    sparesMajority: true,
    alone: true,
    victim: () => 'a minority',
    possible: ({ members }) => members.length >= 3,
    run: (context) => damageMinority(context, prepare),
  };
}

async function damageMinority(context: FaultContext, prepare: Prepare): Promise<void> {
  const { store, random, target, log, count } = context;
  const members = [target, ...random.shuffled(store.without(target))];
  const victims = members.slice(0, random.between(1, (members.length - 1) / 2));
  const healthy = members.slice(victims.length);
  await untilAllHealthy(store);
  const damages = await Promise.all(victims.map((victim) => prepare(victim, context)));
  await untilAllHealthy(store);
  const findings = await Promise.all(
    victims.map((victim, at) => hit(victim, nth(damages, at), nth(healthy, at), context)),
  );
  // The cluster makes one change of its members at a time.
  for (const [at, victim] of victims.entries()) {
    const { outcome, detail } = nth(findings, at);
    log(`${victim.name} ${outcome}${detail === '' ? '' : `: ${detail}`}`);
    count(outcome);
    if (outcome === 'quarantined') {
      await untilKnownAsQuarantined(victim, healthy);
      await rejoin(victim, healthy);
    } else if (outcome !== 'served') await replaceAtOnce(victim, healthy);
  }
  await untilAllHealthy(store);
  for (const victim of victims) victim.excuse('nothing');
}

/** Damages a file of the member, restarts the member, and returns what became of it. */
async function hit(victim: Member, damage: Damage, witness: Member, context: FaultContext): Promise<Finding> {
  // With a stream of its own, the timing of two victims does not change the later faults.
  const random = context.random.fork(victim.name);
  const moment = random.pick(MOMENTS);
  const role = victim === context.store.leader() ? ', leader' : '';
  if (moment === 'stopped') await victim.stopCleanly();
  if (moment === 'killed') await victim.kill();
  victim.excuse('damage');
  context.log(`${victim.name} (${moment}${role}) ${damageFile(victim.options.dataDirectory, damage, random)}`);
  if (moment === 'running') {
    await readEverything(victim, witness, random);
    await (random.chance(0.5) ? victim.stopCleanly() : victim.kill());
  }
  return examine(victim, witness, random);
}
