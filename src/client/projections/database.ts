/**
 * The port to the database of a read model, and its adapter for memory.
 */

/** How far a projection has come. The database keeps it as it is given. */
export interface Checkpoint {
  /** All events up to here are in the read model. Null: none yet. */
  readonly position: number | null;
  /** The store that the position belongs to, as JSON. */
  readonly store: string | null;
  /** Text of the active instance, new with each of its transactions. Null: none is active. */
  readonly claim: string | null;
}

/** Where a read model and its checkpoints are. `Tx` is what a handler writes with. */
export interface ReadModelDatabase<Tx> {
  /** The last committed checkpoint; null if there is none. */
  checkpoint(name: string): Promise<Checkpoint | null>;
  /**
   * Runs `work` while no other transaction of this name runs, in any process. Commits its writes
   * together with the checkpoint that it returns, or neither. Null: `work` has changed nothing.
   */
  transaction(name: string, work: (saved: Checkpoint | null, tx: Tx) => Promise<Checkpoint | null>): Promise<void>;
}

/** The statements of the SQL adapters. */
export const SQL = {
  create: `create table if not exists graveyar_checkpoints
    (name text primary key, position bigint, store text, claim text)`,
  select: 'select position, store, claim from graveyar_checkpoints where name = $1',
  save: `insert into graveyar_checkpoints (name, position, store, claim) values ($1, $2, $3, $4)
    on conflict (name) do update set position = $2, store = $3, claim = $4`,
} as const;

/** The checkpoint in a row. Drivers return a bigint as a number, a bigint or text. */
export function checkpointOf(row: unknown): Checkpoint | null {
  if (row === undefined) return null;
  const { position, store, claim } = row as Omit<Checkpoint, 'position'> & { position: unknown };
  return { position: position === null ? null : Number(position), store, claim };
}

/** Returns a function that runs its tasks one after the other. */
export function oneAtATime(): <T>(task: () => Promise<T>) => Promise<T> {
  let last: Promise<unknown> = Promise.resolve();
  return (task) => {
    const result = last.then(task);
    last = result.catch(() => undefined);
    return result;
  };
}

/**
 * A read model in `state`, for tests and small caches. Memory cannot roll back, so after a failure
 * the projection begins anew.
 */
export function memoryDatabase<State>(state: State): ReadModelDatabase<State> {
  const checkpoints = new Map<string, Checkpoint>();
  const inTurn = oneAtATime();
  return {
    checkpoint: (name) => Promise.resolve(checkpoints.get(name) ?? null),
    transaction: (name, work) =>
      inTurn(async () => {
        try {
          const next = await work(checkpoints.get(name) ?? null, state);
          if (next !== null) checkpoints.set(name, next);
        } catch (error) {
          checkpoints.delete(name);
          throw error;
        }
      }),
  };
}
