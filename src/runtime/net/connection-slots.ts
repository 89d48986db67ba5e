/**
 * Decides which connections a listener keeps: a bounded number, and never all of them from one
 * address. Knows no protocol; the listener reports which connections are in use.
 *
 * Invariants: at most `max` connections have a slot. An address without a connection gets a slot
 * while one is free. When none is free, the longest idle connection of the address with the most
 * idle ones is closed to make room. An address that has used up its share closes one of its own.
 */

/** An accepted socket, or what stands in for it. */
export interface ClosableSocket {
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
  readonly bytesRead: number;
  destroy(): unknown;
  once(event: 'close', listener: () => void): unknown;
}

/**
 * An address may hold this many times the slots that are still free: one address alone up to 8 of
 * 9, two addresses up to 8 of 17 each. There is no fixed share, because an address may be a proxy.
 */
export const SHARE_OF_FREE = 8;

/** The connections of one address. */
interface Neighbours {
  readonly address: string;
  count: number;
  /** Idle ones, the longest idle first. */
  readonly idle: Set<ClosableSocket>;
}

export class ConnectionSlots {
  readonly #max: number;
  readonly #refused: (socket: ClosableSocket) => void;
  readonly #sockets = new Map<ClosableSocket, Neighbours>();
  readonly #byAddress = new Map<string, Neighbours>();

  /**
   * `max`: maximum number of open connections. `refused` is called for each connection that is
   * closed for lack of a slot.
   */
  constructor(max: number, refused: (socket: ClosableSocket) => void = () => undefined) {
    this.#max = max;
    this.#refused = refused;
  }

  /** All connections that have a slot. */
  get sockets(): Iterable<ClosableSocket> {
    return this.#sockets.keys();
  }

  /** The address that has the most connections, and their number. */
  get holder(): { readonly holder: string; readonly held: number } {
    let most = { holder: '', held: 0 };
    for (const { address, count } of this.#byAddress.values())
      if (count > most.held) most = { holder: address, held: count };
    return most;
  }

  /** Connections that have a slot. */
  get count(): number {
    return this.#sockets.size;
  }

  /**
   * Gives a new connection a slot until it closes. It counts as idle until {@link busy}. Returns
   * false if there was no slot, in which case the connection has been closed.
   */
  take(socket: ClosableSocket): boolean {
    const address = socket.remoteAddress ?? '';
    const neighbours = this.#byAddress.get(address) ?? { address, count: 0, idle: new Set<ClosableSocket>() };
    const free = this.#max - this.#sockets.size;
    if (neighbours.count >= SHARE_OF_FREE * free && !this.#closeOneOf(free > 0 ? neighbours : this.#mostIdle())) {
      socket.destroy();
      this.#refused(socket);
      return false;
    }
    this.#byAddress.set(address, neighbours);
    neighbours.count += 1;
    neighbours.idle.add(socket);
    this.#sockets.set(socket, neighbours);
    socket.once('close', () => {
      this.#leave(socket);
    });
    return true;
  }

  /** Marks the connection as in use, so it keeps its slot. */
  busy(socket: ClosableSocket): void {
    this.#sockets.get(socket)?.idle.delete(socket);
  }

  /** Marks the connection as idle again. */
  idle(socket: ClosableSocket): void {
    this.#sockets.get(socket)?.idle.add(socket);
  }

  /** Closes idle connections for which `isSilent` holds. */
  closeIdle(isSilent: (socket: ClosableSocket) => boolean): void {
    for (const { idle } of this.#byAddress.values()) {
      for (const socket of [...idle]) if (isSilent(socket)) socket.destroy();
    }
  }

  #mostIdle(): Neighbours | null {
    let most: Neighbours | null = null;
    for (const each of this.#byAddress.values()) if (each.idle.size > (most?.idle.size ?? 0)) most = each;
    return most;
  }

  /** Closes the connection that has been idle longest. False when none is idle. */
  #closeOneOf(neighbours: Neighbours | null): boolean {
    const [longest] = neighbours?.idle ?? [];
    if (longest === undefined) return false;
    longest.destroy();
    this.#refused(longest);
    // The close event comes later, but the slot is free now.
    this.#leave(longest);
    return true;
  }

  #leave(socket: ClosableSocket): void {
    const neighbours = this.#sockets.get(socket);
    if (neighbours === undefined) return;
    this.#sockets.delete(socket);
    neighbours.idle.delete(socket);
    neighbours.count -= 1;
    if (neighbours.count === 0) this.#byAddress.delete(neighbours.address);
  }
}
