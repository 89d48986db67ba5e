/**
 * Lets commands that would conflict take turns, in the order of their arrival.
 *
 * Invariant: a command queues for all its keys at once, so no two wait for each other.
 */

/** Two commands take turns if a key is exclusive for one, and exclusive or shared for the other. */
export interface TurnKeys {
  readonly exclusive: readonly string[];
  readonly shared: readonly string[];
}

/** A command's place in the queues. */
export interface Turn {
  /** Resolves when the command may begin. Null means that it may begin at once. */
  readonly ready: Promise<unknown> | null;
  /** Call it when the command has ended, or has given up waiting. */
  readonly end: () => void;
}

/** Each promise resolves when all commands of its kind that have queued so far have ended. */
interface Queue {
  readonly exclusive: Promise<unknown> | undefined;
  readonly all: Promise<unknown>;
}

/** The queues of one command handler. */
export class Turns {
  readonly #queues = new Map<string, Queue>();

  /** Queues a command. */
  take({ exclusive, shared }: TurnKeys): Turn {
    const own = Promise.withResolvers<undefined>();
    const earlier: Promise<unknown>[] = [];
    for (const key of new Set([...exclusive, ...shared])) {
      const before = this.#queues.get(key);
      const isExclusive = exclusive.includes(key);
      const awaited = isExclusive ? before?.all : before?.exclusive;
      if (awaited !== undefined) earlier.push(awaited);
      const all = before?.all.then(() => own.promise) ?? own.promise;
      this.#queues.set(key, { exclusive: isExclusive ? all : before?.exclusive, all });
      void all.then(() => this.#queues.get(key)?.all === all && this.#queues.delete(key));
    }
    return { ready: earlier.length === 0 ? null : Promise.all(earlier), end: () => own.resolve(undefined) };
  }
}
