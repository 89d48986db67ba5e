/**
 * The streams of a run that live and die: composes the clients that change them, the comparison of
 * members with the record, and the search for erased contents.
 */
import { checkState } from '../../../../../src/storage/check/check-state.ts';
import { StreamRuns } from '../../../../../src/storage/state/stream-runs/stream-runs.ts';
import { SeededRandom } from '../../../../support/seeded-random.ts';
import { Violation } from '../../virtual/violation.ts';
import type { WholeMachine } from '../machine.ts';
import type { WholeWorld } from '../world.ts';
import { LifeClients } from './clients.ts';
import { LifeErasures } from './erasures.ts';
import { LifeLooks } from './looks.ts';
import type { LifeProfile } from './profile.ts';

export class Life {
  readonly #clients: LifeClients;
  readonly #looks: LifeLooks;
  readonly #erasures: LifeErasures;

  constructor(world: WholeWorld, profile: LifeProfile) {
    const random = new SeededRandom(world.seed, 'life');
    this.#erasures = new LifeErasures(world);
    this.#looks = new LifeLooks(world, profile, random.fork('looks'));
    this.#clients = new LifeClients(world, profile, random.fork('clients'), (position) => {
      this.#erasures.add(position);
    });
  }

  start(): void {
    this.#clients.start();
    this.#looks.start();
  }

  /** Ends the clients. Members are still compared with the record. */
  stop(): void {
    this.#clients.stop();
  }

  /** What the end of the run still waits for; null: nothing. */
  get waitingFor(): string | null {
    return this.#clients.busy > 0 ? 'steps of clients have not ended' : null;
  }

  /** What is still to be erased; null: nothing. */
  get erasing(): string | null {
    return this.#erasures.waitingFor;
  }

  /** Compares all that the members have with the record. Rejects with a {@link Violation}. */
  async judge(members: readonly WholeMachine[]): Promise<void> {
    for (const machine of members) {
      await this.#looks.lookAtAll(machine);
      const { problems } = await checkState(await StreamRuns.open(await machine.state.load(), 'state'));
      const [problem] = problems;
      if (problem !== undefined) throw new Violation('states are sound', `${machine.run}: ${problem.message}`);
    }
  }
}
