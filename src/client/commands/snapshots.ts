/**
 * Folded states in the store: the newest event of the stream `snapshot:NAME:STREAM`.
 *
 * A snapshot only saves work: when one cannot be read or written, the command goes on without.
 *
 * Invariant: a snapshot is appended at the revision that its stream had before the load began. So a
 * load that began before an erasure or `forget` cannot write what it has read afterwards.
 */
import { isDeepStrictEqual } from 'node:util';
import { NO_SNAPSHOT_TYPE, SNAPSHOT_TYPE, snapshotStreamOf } from '../../domain/removal/command-snapshot.ts';
import { defined } from '../../lib/assert.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { checkKeys, checkText, checkWhole, invalid } from '../arguments.ts';
import { WrongExpectedVersionError } from '../errors.ts';
import type { Expected } from '../new-event.ts';
import type { ClientParts } from '../typed/untyped-client.ts';
import type { EventRef, NextCall } from './boundary.ts';
import type { Constants, ConstantIndexes } from './state/constants.ts';
import type { HeldState } from './state/held-state.ts';
import { stateFromJson, stateToJson } from './state/state-json.ts';
import type { StateJson } from './state/state-json.ts';
import { firstOf, refOf } from './stream-events.ts';

/** Stores the states of long streams, which must be JSON. */
export interface SnapshotOptions {
  /** Tells this decider from others that fold the same streams. */
  readonly name: string;
  /** Change it whenever `evolve`, the state or the upcast changes: other versions are ignored. */
  readonly version: number;
  /** A load that has folded this many events stores a snapshot. Default 100. */
  readonly every?: number;
}

/** A state, with the first and the last event in it. */
export interface CommandSnapshot<State> {
  readonly held: HeldState<State>;
  readonly first: EventRef;
  readonly last: EventRef;
}

/** A snapshot that was read. */
interface Found<State> extends CommandSnapshot<State> {
  /** Returns an equal state that shares only constants with `held`. */
  readonly parseAgain: () => HeldState<State>;
}

/** A snapshot to be stored. */
interface Next<State> extends CommandSnapshot<State> {
  /**
   * Returns an equal state that shares only constants with `held`. Returns null if events were
   * removed or erased since.
   */
  readonly foldAgain: () => Promise<HeldState<State> | null>;
}

interface Stored<State> extends StateJson<State>, Omit<CommandSnapshot<State>, 'held'> {
  readonly version: number;
  /** A state that was folded with other former names may have missed events or fields. */
  readonly formerly?: string | undefined;
  /** Snapshots of 0.2.0 lack this field. */
  readonly constants?: ConstantIndexes;
}

interface Runner {
  readonly constants: Constants;
  readonly formerly: string | undefined;
}

/** The snapshots of one command handler. */
export class CommandSnapshots<State> {
  readonly every: number;
  readonly #parts: ClientParts;
  readonly #runner: Runner;
  readonly #name: string;
  readonly #version: number;
  /** Whether a failure was reported since the last snapshot was stored. */
  #hasWarned = false;

  /** Throws InvalidArgumentError. */
  constructor(options: SnapshotOptions, parts: ClientParts, runner: Runner) {
    checkKeys(options, ['name', 'version', 'every'], 'options.snapshots');
    this.#name = checkText(options.name, 'options.snapshots.name');
    if (!/^[^:]+$/u.test(this.#name)) throw invalid('options.snapshots.name', 'is empty or has a colon', 'other text');
    this.#version = checkWhole(options.version, 'options.snapshots.version');
    this.every = checkWhole(options.every ?? 100, 'options.snapshots.every', 1);
    this.#parts = parts;
    this.#runner = runner;
  }

  /**
   * Returns the snapshot of this version, and the expected version for the next. Returns null if
   * the read failed.
   */
  async read(
    streamId: string,
    nextCall: NextCall,
  ): Promise<{ snapshot: Found<State> | null; expected: Expected } | null> {
    const call = nextCall();
    try {
      const event = await firstOf(this.#parts.client, this.#streamOf(streamId), { ...call, direction: 'backwards' });
      const stored = (event?.type === SNAPSHOT_TYPE ? event.json() : null) as Stored<State> | null;
      const expected = event?.revision ?? 'no-stream';
      if (stored?.version !== this.#version || stored.formerly !== this.#runner.formerly)
        return { snapshot: null, expected };
      const held = this.#stateOf(stored);
      if (held === null) return { snapshot: null, expected };
      const parseAgain = (): HeldState<State> =>
        defined(this.#stateOf(event?.json() as Stored<State>), 'unchanged constants');
      return {
        snapshot: { held, parseAgain, first: refOf(stored.first), last: refOf(stored.last) },
        expected,
      };
    } catch (error) {
      call.signal?.throwIfAborted();
      this.#warn(streamId, 'read', error);
      return null;
    }
  }

  /** Replaces the snapshot, unless another process has done so. */
  async write(
    streamId: string,
    { held, first, last, foldAgain }: Next<State>,
    expected: Expected,
    nextCall: NextCall,
  ): Promise<void> {
    const { client } = this.#parts;
    const own = this.#streamOf(streamId);
    const call = nextCall();
    try {
      if (!held.isReusable) throw invalid('state', 'has a function, a getter or an instance of a class', 'JSON');
      const { constants, formerly } = this.#runner;
      constants.check(held);
      const json = stateToJson(held.take());
      const [source, current] = await Promise.all([streamId, own].map((id) => client.streamMetadata(id, nextCall())));
      // Whoever may not read the events may not read their state.
      const wanted = { maxCount: 1, acl: source?.metadata.acl ?? {} };
      if (!isDeepStrictEqual({ acl: {}, ...current?.metadata }, wanted))
        await client.setStreamMetadata(own, wanted, nextCall());
      let expectedVersion = expected;
      if (expected === 'no-stream') {
        // An erasure after the second fold must find the stream, to make the snapshot conflict.
        const created = await client.append(own, [{ type: NO_SNAPSHOT_TYPE }], { ...nextCall(), expectedVersion });
        expectedVersion = created.lastRevision;
      }
      const again = await foldAgain();
      if (again?.isReusable !== true) return;
      constants.learn(held, again);
      constants.check(held);
      const data: Stored<State> = {
        version: this.#version,
        formerly,
        ...json,
        constants: constants.placesIn(held),
        first,
        last,
      };
      await client.append(own, [{ type: SNAPSHOT_TYPE, data }], { ...nextCall(), expectedVersion });
      this.#hasWarned = false;
    } catch (error) {
      call.signal?.throwIfAborted();
      if (!(error instanceof WrongExpectedVersionError)) this.#warn(streamId, 'stored', error);
    }
  }

  /** Erases all snapshots of a stream. Resolves with the position of the erasure, if any. */
  async forget(streamId: string, nextCall: NextCall): Promise<number | null> {
    const { client } = this.#parts;
    const own = this.#streamOf(streamId);
    const { lastRevision } = await client.append(own, [{ type: NO_SNAPSHOT_TYPE }], nextCall());
    return client.eraseEvents(own, [[0, lastRevision]], { ...nextCall(), reason: 'snapshots forgotten' });
  }

  #stateOf(stored: Stored<State>): HeldState<State> | null {
    return this.#runner.constants.putBack(stateFromJson(stored), stored.constants ?? {});
  }

  #streamOf(streamId: string): string {
    return snapshotStreamOf(this.#name, streamId);
  }

  #warn(streamId: string, verb: string, error: unknown): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    this.#parts.warn(`the snapshot of stream "${streamId}" cannot be ${verb}: ${errorMessage(error)}`);
  }
}
