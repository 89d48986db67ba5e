/**
 * The receiving end of a simulated snapshot transfer.
 */
import type { SnapshotReceiver } from '../../../../src/cluster/transport.ts';
import type { WholeMachine } from './machine.ts';

/** A transfer without a new chunk for this long is aborted. */
const PROGRESS_MICROS = 800_000;

/** The receiving end of one transfer. Aborts the transfer when it makes no progress. */
export class ReceivingEnd {
  over = false;
  #receiver: SnapshotReceiver | null = null;
  #moves = 0;
  readonly #machine: WholeMachine;

  constructor(machine: WholeMachine) {
    this.#machine = machine;
  }

  get receiver(): SnapshotReceiver {
    if (this.#receiver === null || this.over) throw new Error('the transfer is over');
    return this.#receiver;
  }

  begin(receiver: SnapshotReceiver): void {
    this.#receiver = receiver;
  }

  async guard<T>(work: () => Promise<T>): Promise<T> {
    const result = await work();
    const moves = ++this.#moves;
    const { process } = this.#machine;
    process?.later(PROGRESS_MICROS, () => {
      if (this.over || this.#moves !== moves) return;
      this.over = true;
      this.#receiver?.abort('the transfer made no progress for too long');
    });
    return result;
  }
}
