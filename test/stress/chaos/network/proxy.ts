/**
 * Implements hosts as loopback addresses with a proxy between them, where namespaces are not
 * allowed. Every member listens on a hidden address and advertises another one, on which the proxy
 * listens. The proxy identifies callers by their source address (`bind-source.ts`).
 *
 * A link that is cut holds data back without dropping any: it arrives when the link is restored, as
 * after a retransmission by TCP. Limits of a proxy: it accepts connections even over a link that is
 * cut (they are then silent), it loses no packets, and TCP's handshake has no delay.
 */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import type { Server, Socket } from 'node:net';
import { pause } from '../../../support/within.ts';
import type { Link } from '../../../support/nemesis/partitions.ts';
import type { Delay, Host, Network } from './network.ts';

/** A sender waits while this many bytes of its connection are on their way. */
const WINDOW_BYTES = 4 * 1024 * 1024;

/** One direction between two hosts. */
class Wire {
  #cut = false;
  #waiting: (() => void)[] = [];

  set cut(cut: boolean) {
    this.#cut = cut;
    if (cut) return;
    for (const resolve of this.#waiting.splice(0)) resolve();
  }

  /** Resolves when something can pass. */
  async passable(): Promise<void> {
    while (this.#cut) await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }
}

/** The bandwidth of a host. */
class Rate {
  bytesPerSecond = Infinity;
  #freeAt = 0;

  /** Resolves when this many bytes have passed. */
  async take(bytes: number): Promise<void> {
    if (this.bytesPerSecond === Infinity) return;
    const now = performance.now();
    this.#freeAt = Math.max(now, this.#freeAt) + (1000 * bytes) / this.bytesPerSecond;
    await pause(this.#freeAt - now);
  }
}

/** Call {@link ProxyNetwork.open} before using the hosts. */
export class ProxyNetwork implements Network {
  readonly hosts: readonly Host[];
  readonly hasLinks = true;
  readonly #wires = new Map<string, Wire>();
  readonly #rates = new Map<number, Rate>();
  readonly #delays = new Map<number, Delay>();
  readonly #servers: Server[] = [];
  readonly #sockets = new Set<Socket>();

  /** `net` is from 1 to 254. Concurrent runs must have different ones. */
  constructor(hosts: number, net: number) {
    const preload = new URL('bind-source.ts', import.meta.url).href;
    this.hosts = Array.from({ length: hosts }, (_, index) => {
      const number = index + 1;
      const listen = `127.${net}.1.${number}`;
      return {
        number,
        address: `127.${net}.2.${number}`,
        listen,
        prefix: ['env', `CHAOS_SOURCE=${listen}`, `NODE_OPTIONS=--import=${preload}`],
      };
    });
  }

  /** Listens on these ports on behalf of every host. */
  async open(ports: readonly number[]): Promise<void> {
    for (const host of this.hosts) {
      for (const port of ports) {
        const server = createServer({ pauseOnConnect: true, allowHalfOpen: true }, (socket) => {
          void this.#join(socket, host, port);
        });
        this.#servers.push(server.listen(port, host.address));
        await once(server, 'listening');
      }
    }
  }

  /** Closes all servers and connections. */
  close(): void {
    for (const server of this.#servers) server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  cut(link: Link): Promise<void> {
    this.#wire(link.from, link.to).cut = true;
    return Promise.resolve();
  }

  mend(link: Link): Promise<void> {
    this.#wire(link.from, link.to).cut = false;
    return Promise.resolve();
  }

  slow(host: number, kilobitsPerSecond: number): Promise<void> {
    this.#rate(host).bytesPerSecond = kilobitsPerSecond * 125;
    return Promise.resolve();
  }

  unslow(host: number): Promise<void> {
    this.#rate(host).bytesPerSecond = Infinity;
    return Promise.resolve();
  }

  delay(host: number, delay: Delay): Promise<void> {
    this.#delays.set(host, delay);
    return Promise.resolve();
  }

  healAll(): Promise<void> {
    this.#delays.clear();
    for (const wire of this.#wires.values()) wire.cut = false;
    for (const rate of this.#rates.values()) rate.bytesPerSecond = Infinity;
    return Promise.resolve();
  }

  /** Never rejects. */
  async #join(left: Socket, host: Host, port: number): Promise<void> {
    this.#keep(left);
    const from = this.hosts.find(({ listen }) => listen === left.remoteAddress)?.number ?? 0;
    const there = this.#wire(from, host.number);
    const back = this.#wire(host.number, from);
    // A handshake needs both directions.
    await there.passable();
    await back.passable();
    const right = connect({ host: host.listen ?? host.address, port, allowHalfOpen: true });
    this.#keep(right);
    try {
      await once(right, 'connect');
    } catch {
      left.resetAndDestroy();
      return;
    }
    const rates = [this.#rate(from), this.#rate(host.number)];
    const delay = (): number => this.#drawDelay(from, false) + this.#drawDelay(host.number, from === 0);
    await Promise.all([pump(left, right, there, rates, delay), pump(right, left, back, rates, delay)]);
  }

  #drawDelay(host: number, isForClient: boolean): number {
    const { millis = 0, jitterMillis = 0, sparesClients = false } = this.#delays.get(host) ?? {};
    return isForClient && sparesClients ? 0 : millis + jitterMillis * Math.random();
  }

  #keep(socket: Socket): void {
    this.#sockets.add(socket);
    socket.setNoDelay(true);
    socket.on('error', () => undefined);
    socket.once('close', () => this.#sockets.delete(socket));
  }

  #wire(from: number, to: number): Wire {
    const key = `${from} ${to}`;
    const wire = this.#wires.get(key) ?? new Wire();
    this.#wires.set(key, wire);
    return wire;
  }

  #rate(host: number): Rate {
    const rate = this.#rates.get(host) ?? new Rate();
    this.#rates.set(host, rate);
    return rate;
  }
}

/**
 * Forwards all data, and then the end of the connection, as a FIN or as a reset. Both wait for the
 * wire.
 */
async function pump(from: Socket, to: Socket, wire: Wire, rates: readonly Rate[], delay: () => number): Promise<void> {
  let arrived = Promise.resolve();
  let travelling = 0;
  const send = (bytes: number, arrive: () => unknown): void => {
    const millis = delay();
    travelling += bytes;
    arrived = Promise.all([arrived, millis > 0 ? pause(millis) : null]).then(() => {
      travelling -= bytes;
      if (!to.destroyed) arrive();
    });
  };
  try {
    for await (const chunk of from.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      for (const rate of rates) await rate.take(chunk.length);
      await wire.passable();
      if (to.destroyed) return;
      send(chunk.length, () => to.write(chunk));
      if (travelling >= WINDOW_BYTES) await arrived;
      if (to.writableNeedDrain) await Promise.race([once(to, 'drain'), once(to, 'close')]);
    }
    await wire.passable();
    send(0, () => to.end());
  } catch {
    await wire.passable();
    send(0, () => to.resetAndDestroy());
  }
}
