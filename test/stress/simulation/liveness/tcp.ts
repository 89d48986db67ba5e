/**
 * TCP between simulated machines. It stands in for `node:net`, so that members run the product's
 * own transport, with its handshakes, pings and deadlines.
 *
 * Invariant: an event runs the code of one machine only, so that machine is the one that connects
 * or listens.
 */
import { EventEmitter } from 'node:events';
import { syncBuiltinESMExports } from 'node:module';
import net from 'node:net';
import { defined } from '../../../../src/lib/assert.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';
import type { WholeMachine } from '../whole/machine.ts';
import { hostOf, machineAt } from '../whole/world.ts';
import { Link } from './link.ts';
import { SimulatedSocket } from './socket.ts';
import type { LivenessWorld } from './world.ts';

type Accept = (socket: SimulatedSocket) => void;

export class Tcp {
  /** The machine whose code runs in this event. */
  running: WholeMachine | null = null;
  /** Machines without power, which do not even refuse a connection. */
  readonly silent = new Set<WholeMachine>();
  readonly #world: LivenessWorld;
  readonly #random: SeededRandom;
  readonly #links = new Map<string, Link>();
  readonly #listeners = new Map<WholeMachine, Accept>();
  #ports = 0;

  constructor(world: LivenessWorld, random: SeededRandom) {
    this.#world = world;
    this.#random = random;
  }

  /** Runs `work` with this network in place of the real one, and with seeded backoffs. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    const { connect, createServer } = net;
    const random = Math.random.bind(Math);
    Object.assign(net, {
      connect: ({ host }: { host: string }) => this.#connect(host),
      createServer: (_: unknown, accept: Accept) => this.#createServer(accept),
    });
    Math.random = () => this.#random.fraction();
    syncBuiltinESMExports();
    try {
      return await work();
    } finally {
      Object.assign(net, { connect, createServer });
      Math.random = random;
      syncBuiltinESMExports();
    }
  }

  /** The link in one direction. */
  link(from: WholeMachine, to: WholeMachine): Link {
    const { profile, scheduler } = this.#world;
    const key = `${from.number} ${to.number}`;
    const link = this.#links.get(key) ?? new Link(profile.linkBetween(from.number, to.number), scheduler, this.#random);
    this.#links.set(key, link);
    return link;
  }

  #createServer(accept: Accept): EventEmitter {
    const machine = defined(this.running, 'a machine that listens');
    return Object.assign(new EventEmitter(), {
      address: () => ({ address: hostOf(machine.number), port: 1 }),
      listen: (_: unknown, listening: () => void) => {
        this.#listeners.set(machine, accept);
        machine.onEnd(() => this.#listeners.delete(machine));
        listening();
      },
      close: (closed: () => void) => {
        this.#listeners.delete(machine);
        closed();
      },
    });
  }

  /** A lost attempt is not repeated, because members give up before the kernel would do that. */
  #connect(host: string): SimulatedSocket {
    const from = defined(this.running, 'a machine that connects');
    const to = defined(machineAt(this.#world, `${host}:1`), `a machine at ${host}`);
    const [there, back] = [this.link(from, to), this.link(to, from)];
    const socket = this.#socket(from, to, there);
    if (there.isCut || there.isFiltered || back.isCut || this.silent.has(to)) return socket;
    const roundTrip = there.occupy(1) + there.delay() + back.occupy(1) + back.delay();
    from.process?.later(roundTrip, () => {
      if (socket.destroyed) return;
      const accept = this.#listeners.get(to);
      if (accept === undefined) {
        socket.emit('error', Object.assign(new Error('connection refused'), { code: 'ECONNREFUSED' }));
        return;
      }
      const accepted = this.#socket(to, from, there);
      socket.join(accepted, this.#world.profile.hasTlsDelay ? roundTrip : 0);
      to.process?.later(0, () => accept(accepted));
      socket.emit('connect');
    });
    return socket;
  }

  /** `opened` is the link in whose direction the connection was opened. */
  #socket(own: WholeMachine, other: WholeMachine, opened: Link): SimulatedSocket {
    const process = defined(own.process, 'a process that owns the socket');
    const link = this.link(own, other);
    const socket = new SimulatedSocket({
      scheduler: this.#world.scheduler,
      link,
      remoteAddress: hostOf(other.number),
      remotePort: ++this.#ports,
      loses: () => link.isCut || opened.isFiltered || this.silent.has(own) || this.silent.has(other),
      perform: (action) => own.perform(process, action),
    });
    const forget = own.onEnd(() => socket.destroy());
    return socket.once('close', forget);
  }
}
