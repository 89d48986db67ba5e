/**
 * The error that all database checks throw.
 */

/**
 * The keyspace and its database cannot be used as they are. The message says why, and what to do.
 */
export class UnfitDatabase extends Error {
  override readonly name = 'UnfitDatabase';
}
