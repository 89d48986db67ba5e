/**
 * The rules of `--await-import`. Event times never go back, so a user or a backup checkpoint with
 * the current time would make it impossible to import older events. While a store awaits an import,
 * its own events therefore get the time of the event before them.
 *
 * The wait ends for good with the first write of an application that brings no time. The leader
 * records the end in a system stream, so it holds after a restart, a failover and a restore.
 */
import type { Append, DecisionFacts } from '../../domain/append.ts';
import { subjectOfPart } from '../../domain/removal/decide-metadata.ts';
import { isMoveStream, isSystemStream } from '../../domain/removal/stream-metadata.ts';
import type { StoreReads } from '../../storage/ports/store-reads.ts';
import type { InFlightState } from '../append/in-flight-state.ts';

/** This stream exists once the wait has ended. */
const IMPORT_STREAM = '$graveyar-import';

const NO_BYTES = new Uint8Array(0);
const ENDED = {
  id: '00000000-0000-8000-8000-000000000000',
  type: '$import-ended',
  data: NO_BYTES,
  contentType: '',
  metadata: NO_BYTES,
  tags: [],
};

/** The append that ends the wait. */
export const END_OF_IMPORT: Append = {
  streams: [{ streamId: IMPORT_STREAM, events: [ENDED], expectedVersion: { kind: 'any' } }],
  condition: null,
};

export class ImportWait {
  /** The streams whose heads {@link isAwaitedIn} needs among the facts. */
  readonly streams: readonly string[];
  readonly #store: StoreReads;

  /** `isSet` is the value of the flag. */
  constructor(store: StoreReads, isSet: boolean) {
    this.#store = store;
    this.streams = isSet ? [IMPORT_STREAM] : [];
  }

  /** Whether the wait goes on, as far as this member has applied. */
  async isAwaited(): Promise<boolean> {
    if (this.streams.length === 0) return false;
    return !(await this.#store.loadForDecision({ streams: new Map([[IMPORT_STREAM, []]]) })).heads.has(IMPORT_STREAM);
  }

  /** Whether the wait goes on when a group begins. */
  isAwaitedIn(facts: DecisionFacts, inFlight: InFlightState): boolean {
    return this.streams.some((streamId) => !facts.heads.has(streamId) && inFlight.stream(streamId) === undefined);
  }
}

/**
 * Whether the append gets the time of the event before it. The record of a move always does,
 * because it lies between imported events. The output of a server projection is the store's own
 * too. It is stored together with a checkpoint, in a system stream that no application can write.
 */
export function keepsTime({ streams }: Append, awaitsImport: boolean): boolean {
  if (awaitsImport) return streams.some((part) => isSystemStream(subjectOfPart(part)));
  return streams.every((part) => isMoveStream(part.streamId));
}
