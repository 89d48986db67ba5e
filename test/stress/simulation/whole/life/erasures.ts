/**
 * Checks that erased contents are gone from the disks of all members as soon as the cluster says
 * so. The simulated disks keep what real ones may keep: segments until they are deleted, and values
 * of the state until their range is compacted.
 */
import { isStoreError, StoreError } from '../../../../../src/domain/errors.ts';
import { Violation } from '../../virtual/violation.ts';
import type { WholeMachine } from '../machine.ts';
import type { WholeWorld } from '../world.ts';

const ASK_MICROS = 100_000;
const PATIENCE_MICROS = 1_000_000;

export class LifeErasures {
  readonly #world: WholeWorld;
  /** Positions of erasures that are not known to be carried out. */
  readonly #waiting = new Set<number>();
  #checked = 0;

  constructor(world: WholeWorld) {
    this.#world = world;
  }

  /** Number of erasures that were found to be carried out. */
  get checked(): number {
    return this.#checked;
  }

  /** What is still to be erased; null: nothing. */
  get waitingFor(): string | null {
    const [position] = this.#waiting;
    return position === undefined ? null : `the erasure at position ${position} is not carried out`;
  }

  /** An erasure was acknowledged. Asks for its progress until it is carried out. */
  add(position: number): void {
    this.#waiting.add(position);
    this.#ask(position);
  }

  #ask(position: number): void {
    this.#world.scheduler.after(ASK_MICROS, () => {
      const leader = [...this.#world.machines.values()].find((one) => one.leads && !one.paused);
      const process = leader?.process ?? null;
      if (leader === undefined || process?.node == null) {
        this.#ask(position);
        return;
      }
      const { admin } = process.node;
      const over = new AbortController();
      process.later(PATIENCE_MICROS, () => {
        over.abort(new StoreError('CANCELLED', 'the client no longer waits', { reason: 'patience' }));
      });
      const forget = leader.onEnd(() => {
        this.#ask(position);
      });
      leader.perform(process, () => {
        admin.erasure(position, over.signal).then(
          ({ members }) => {
            forget();
            if (members.every(({ id, done }) => done || this.#isLost(id))) this.#carriedOut(position);
            else this.#ask(position);
          },
          (error: unknown) => {
            forget();
            if (isStoreError(error)) this.#ask(position);
            else this.#world.violated(error);
          },
        );
      });
    });
  }

  /** Whether the member has lost its disk. The operator may not have removed it yet. */
  #isLost(id: number): boolean {
    return ![...this.#world.machines.values()].some(({ memberId }) => memberId === id);
  }

  #carriedOut(position: number): void {
    this.#waiting.delete(position);
    this.#checked++;
    const contents = this.#world.record.erasedContents(position + 1).map((content) => Buffer.from(content));
    for (const machine of this.#members()) {
      for (const content of contents) {
        const place = machine.disk.fileWith(content) ?? machine.state.keyWith(content);
        if (place === null) continue;
        const text = `${machine.run} still has ${content.toString()} in ${place} after the erasure at ${position}`;
        this.#world.violated(new Violation('erased contents are gone', text));
      }
    }
  }

  /** The machines whose disks the cluster vouches for. */
  #members(): WholeMachine[] {
    const machines = [...this.#world.machines.values()];
    const members = machines.find(({ leads }) => leads)?.process?.node?.admin.status().members ?? [];
    return machines.filter(({ memberId, wasSetBack }) => !wasSetBack && members.some(({ id }) => id === memberId));
  }
}
