/**
 * The error of all checks of a database.
 */

/**
 * The keyspace and its database cannot be used as they are. The message says why, and what to do.
 */
export class UnfitDatabase extends Error {
  override readonly name = 'UnfitDatabase';
}
