/**
 * The table of clients, which the server, the command line and the web page share. Pure.
 */

/** The calls that one member gets with the same user, address and library. */
export interface ConnectedClient {
  readonly member: string;
  /** It is empty if the client has not signed in. */
  readonly user: string;
  /** A forwarded call has `CLIENT via MEMBER`. */
  readonly address: string;
  /** The beginning of the header `user-agent`. */
  readonly library: string;
  readonly connections: number;
  /** The open calls of each method, such as `EventStore/Subscribe`, most frequent first. */
  readonly calls: { readonly method: string; readonly count: number }[];
  /** The appends of the last five minutes whose version, condition or ids did not fit. */
  readonly conflicts: number;
  /** The refused requests of that time. A shared limit's refusals count for its holder. */
  readonly refusals: number;
  /** The most frequent stream and cause of both. Each is empty if there is none. */
  readonly stream: string;
  readonly cause: string;
}

/** The clients of all members. */
export interface ClientList {
  /** The worst come first. */
  readonly clients: ConnectedClient[];
  /** Each says which clients are missing, and why. */
  readonly warnings: string[];
}

/** Sorts the clients with the most failures and open calls to the front. */
export function worstFirst(one: ConnectedClient, other: ConnectedClient): number {
  const load = ({ conflicts, refusals, connections, calls }: ConnectedClient): number =>
    calls.reduce((sum, { count }) => sum + count, conflicts + refusals + connections);
  return load(other) - load(one);
}
