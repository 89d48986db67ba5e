/**
 * Follows the streams of users, roles and tokens, and folds them into the directory. It says
 * whether the directory is current, and decides nothing about callers.
 */
import { notServing } from '../domain/errors.ts';
import type { RecordedEvent } from '../domain/event.ts';
import { unlessAborted } from '../lib/flow/deadline.ts';
import type { ComposedPipeline } from '../pipeline/create-pipeline.ts';
import type { SystemStream } from '../pipeline/system/system-stream.ts';
import type { RepeatedWarnings } from '../runtime/telemetry/repeated-warnings.ts';
import { ACCESS_STREAMS, decodeChange } from './access-events.ts';
import type { AccessStream } from './access-events.ts';
import type { AccessDirectory } from './directory.ts';
import type { CatchUp } from './open-operations.ts';

export interface FollowedUsersParts {
  readonly pipeline: ComposedPipeline;
  readonly directory: AccessDirectory;
  readonly warnings: RepeatedWarnings;
  /** Whether callers must authenticate. If not, a stream that cannot be followed is no problem. */
  readonly required: boolean;
  /** Is called before each event is folded. */
  readonly beforeFold: () => void;
}

const UNUSED_USERS = 'users and roles have no effect without --authentication: every client has full access';

export class FollowedUsers {
  readonly streams: Readonly<Record<AccessStream, SystemStream>>;
  readonly #pipeline: ComposedPipeline;
  /** Why streams cannot be followed. */
  readonly #problems = new Map<AccessStream, string>();
  #problemChanges = 0;
  #onProblem: () => void = () => undefined;
  #reading: Promise<unknown> | null = null;
  /** Whether this member has folded what its cluster decided while it was away. */
  #isCurrent = false;

  /** Follows the streams until {@link stop}. */
  constructor({ pipeline, directory, warnings, required, beforeFold }: FollowedUsersParts) {
    this.#pipeline = pipeline;
    const fold = (event: RecordedEvent): void => {
      beforeFold();
      const change = decodeChange(event);
      if (!required && change?.kind === 'user') warnings.warn('users', UNUSED_USERS, {});
      if (change !== null) directory.fold(change, event.createdAt, event.id);
    };
    const follow = (name: AccessStream): SystemStream =>
      pipeline.follow(name, fold, (problem) => {
        if (required) this.#noteProblem(name, problem);
      });
    this.streams = Object.fromEntries(ACCESS_STREAMS.map((name) => [name, follow(name)])) as Record<
      AccessStream,
      SystemStream
    >;
    if (!required) return;
    this.#reading = this.#settled().then(() => {
      this.#reading = null;
    });
    // The streams report their own failures, and the calls that wait get the error.
    this.#reading.catch(() => undefined);
  }

  /**
   * Resolves when the users, roles and tokens in this member's store are read. It is null once they
   * are, and without authentication.
   */
  get reading(): Promise<unknown> | null {
    return this.#reading;
  }

  /** Why the directory may be outdated, or null if all streams are followed. */
  get problem(): string | null {
    return this.#problems.size === 0 ? null : (this.#problems.values().next().value ?? null);
  }

  /** Grows with each change of {@link problem}. */
  get problemChanges(): number {
    return this.#problemChanges;
  }

  /** Sets what is called when {@link problem} has changed. */
  onProblem(listener: () => void): void {
    this.#onProblem = listener;
  }

  /** Throws NOT_SERVING while there is a {@link problem}. */
  assertFollowing(): void {
    if (this.problem !== null) throw notServing(`this member ${this.problem}`);
  }

  readonly catchUp: CatchUp = (signal) => {
    const away = this.#pipeline.reads.catchUp(signal);
    if (away === null && this.#isCurrent) return null;
    this.#isCurrent = false;
    const fold = async (): Promise<void> => {
      await away;
      await unlessAborted(signal, () => this.#settled());
      this.#isCurrent = true;
    };
    return fold();
  };

  stop(): void {
    for (const stream of Object.values(this.streams)) stream.stop();
  }

  #noteProblem(stream: AccessStream, problem: string | null): void {
    if (problem === null) this.#problems.delete(stream);
    else this.#problems.set(stream, problem);
    this.#problemChanges += 1;
    this.#onProblem();
  }

  /** Resolves when everything that this member has applied is folded. */
  async #settled(): Promise<void> {
    await Promise.all([...Object.values(this.streams), this.#pipeline.move.stream].map((stream) => stream.settled()));
  }
}
