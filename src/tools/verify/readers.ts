/**
 * The reads by which a run judges a member: whole streams, their ends, and subscriptions.
 *
 * Invariant: only an answer can be a violation. A failure says nothing about the events.
 */
import { BeyondEndError, StreamNotFoundError, StreamTombstonedError } from '../../client/index.ts';
import type { GraveyarClient, ReadStreamOptions, RecordedEvent } from '../../client/index.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { breakAt, breakAtEnd, EMPTY, linkOf } from './chain.ts';
import type { Break, Link } from './chain.ts';
import { asFailure } from './run.ts';
import type { Run } from './run.ts';
import type { Track } from './state.ts';

/** A client, and the member that it is bound to. */
export interface Source {
  readonly client: GraveyarClient;
  readonly name: string | null;
  /** Another store may have got the member's address. */
  readonly store?: StoreIdentity | undefined;
}

/** Yields the events. A stream that the member does not have is an answer too. */
async function* eventsOf(
  run: Run,
  source: Source,
  track: Track,
  options: ReadStreamOptions,
): AsyncGenerator<RecordedEvent> {
  try {
    yield* source.client.readStream(run.stream(track), { ...options, store: source.store, signal: run.signal });
  } catch (error) {
    if (!(error instanceof StreamNotFoundError || error instanceof StreamTombstonedError)) throw error;
  }
}

/**
 * Reads a whole stream from one member's own copy. With `isFinal`, no append is under way. Rejects
 * if the member does not answer.
 */
export async function readBack(run: Run, source: Source, track: Track, isFinal: boolean): Promise<void> {
  const acknowledged = run.state.links[track];
  const findBreak = async (consistency: NonNullable<ReadStreamOptions['consistency']>): Promise<Break | null> => {
    let read = EMPTY;
    for await (const event of eventsOf(run, source, track, { consistency })) {
      if (isFinal && read.count === acknowledged.count)
        return { revision: event.revision, problem: 'was never acknowledged' };
      const found = breakAt(read, event, run.tags(track));
      read = linkOf(event);
      const wrong = found ?? (read.count === acknowledged.count ? breakAtEnd(read, acknowledged) : null);
      if (wrong !== null) return wrong;
    }
    return breakAtEnd(read, acknowledged);
  };
  const found = await findBreak({ atLeastPosition: acknowledged.position }).catch(async (error: unknown) => {
    if (!(error instanceof BeyondEndError)) throw error;
    // The member has said that no such position exists. Its events tell where the loss begins.
    return (await findBreak('local')) ?? { revision: acknowledged.count - 1, problem: `was denied: ${error.message}` };
  });
  if (found !== null) run.violate('durability', track, found, source.name);
}

/** Checks that a linearizable read sees the last acknowledged event. Rejects without an answer. */
export async function readNewest(run: Run, source: Source, track: Track): Promise<void> {
  const acknowledged = run.state.links[track];
  const options = { consistency: 'linearizable', direction: 'backwards', limit: 1 } as const;
  const [newest] = await Array.fromAsync(eventsOf(run, source, track, options));
  const found = breakAtEnd(newest === undefined ? EMPTY : linkOf(newest), acknowledged);
  if (found !== null) run.violate('linearizability', track, found, source.name);
}

/** Follows a stream from its last acknowledged event on, until `signal` is aborted. */
export class Subscriber {
  readonly track: Track;
  /** The last event that it has got. Null: it has ended with a violation. */
  last: Link | null;
  /** Why it may be behind. */
  obstacle = 'a subscriber has not got all acknowledged events';

  constructor(run: Run, source: () => Source, track: Track, signal: AbortSignal) {
    this.track = track;
    this.last = run.state.links[track];
    run.spawn(this.#follow(run, source, signal));
  }

  async #follow(run: Run, source: () => Source, signal: AbortSignal): Promise<void> {
    const { track } = this;
    while (this.last !== null && !signal.aborted) {
      const { client, name, store = 'any' } = source();
      const target = { stream: run.stream(track), after: this.last.count === 0 ? null : this.last.count - 1 };
      try {
        for await (const event of client.subscribe(target, { store, signal })) {
          const found = breakAt(this.last, event, run.tags(track));
          if (found !== null) {
            this.last = null;
            run.violate('subscription', track, found, name);
            return;
          }
          this.last = linkOf(event);
          run.state.counts.delivered += 1;
        }
      } catch (error) {
        if (error !== signal.reason) this.obstacle = `a subscriber is behind: ${asFailure(error).message}`;
      }
      await run.rest();
    }
  }
}
