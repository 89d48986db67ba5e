/**
 * A small decider for tests of commands, and a client whose calls a test can count and disturb.
 */
import { GraveyarClient } from '../../../src/client/index.ts';
import type {
  AppendOptions,
  AppendResult,
  Decider,
  EventStream,
  NewEvent,
  ReadStreamOptions,
} from '../../../src/client/index.ts';

export interface Moved {
  type: 'moved';
  data: { amount: number };
}

/** Each number is a deposit or a withdrawal. */
export type Amounts = readonly number[];

export class Overdrawn extends Error {}

export const moved = (amount: number): Moved => ({ type: 'moved', data: { amount } });
export const sum = (amounts: Amounts): number => amounts.reduce((all, one) => all + one, 0);

/** Its state is the list of amounts. Both functions change the state that they are given. */
export const account: Decider<number[], Amounts, Moved> = {
  initialState: () => [],
  evolve: (state, { data }) => {
    state.push(data.amount);
    return state;
  },
  decide: (amounts, state) => {
    state.push(...amounts);
    if (sum(state) < 0) throw new Overdrawn('the account would be overdrawn');
    return amounts.map(moved);
  },
};

/** Records its appends and reads of streams. */
export class WatchedClient extends GraveyarClient {
  /** Each is `append STREAM` or `read STREAM FROM`. */
  readonly calls: string[] = [];
  /** Each takes the place of one append, and may send it. */
  readonly nextAppends: ((send: () => Promise<AppendResult>) => Promise<AppendResult>)[] = [];

  override append(streamId: string, events: readonly NewEvent[], options: AppendOptions = {}): Promise<AppendResult> {
    this.calls.push(`append ${streamId}`);
    const send = (): Promise<AppendResult> => super.append(streamId, events, options);
    return this.nextAppends.shift()?.(send) ?? send();
  }

  override readStream(streamId: string, options: ReadStreamOptions = {}): EventStream {
    this.calls.push(`read ${streamId} ${options.from ?? '-'}`);
    return super.readStream(streamId, options);
  }

  /** Lets something happen between the next decision and its append. */
  beforeAppend(action: () => Promise<unknown>): void {
    this.nextAppends.push(async (send) => {
      await action();
      return send();
    });
  }

  /** The calls that `action` makes. */
  async callsOf(action: () => Promise<unknown>): Promise<string[]> {
    this.calls.length = 0;
    await action();
    return this.calls.splice(0);
  }
}
