/**
 * How every server starts to listen: on one address, or on all IPv4 and IPv6 addresses of the
 * machine.
 */
import type { AddressInfo, Server } from 'node:net';

/** Where a server listens. */
export interface BoundAddress {
  readonly host: string;
  readonly port: number;
}

/** All addresses of this machine, including IPv4. */
const EVERYWHERE = '::';
/**
 * How many connections the system completes before the server accepts them. The system's own limit
 * applies too. Beyond it, clients retry after a second.
 */
const BACKLOG = 4_096;

/**
 * Starts to listen. `port` 0 takes a free port. `::` accepts IPv4 too, and becomes 0.0.0.0 where
 * the kernel has no IPv6. Rejects with the system's error, for example EADDRINUSE.
 */
export function listen(server: Server, host: string, port: number): Promise<BoundAddress> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    // Without a host, Node tries IPv6 first, then IPv4.
    const address = host === EVERYWHERE ? { port } : { host, port };
    server.listen({ ...address, backlog: BACKLOG }, () => {
      server.off('error', reject);
      const bound = server.address() as AddressInfo;
      resolve({ host: bound.address, port: bound.port });
    });
  });
}
