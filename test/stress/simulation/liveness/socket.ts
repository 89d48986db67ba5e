/**
 * One end of a simulated TCP connection, with the part of Node's socket that members use. It is not
 * a stream of Node, because those run outside the events of the simulation.
 *
 * Invariants: bytes arrive in order and once, or never. A write completes when it fits into the
 * send buffer, which may be long before it arrives. The kernel goes on while its process is frozen.
 */
import { EventEmitter } from 'node:events';
import { KiB, MiB } from '../../../../src/lib/sizes.ts';
import type { Scheduler } from '../virtual/scheduler.ts';
import type { Link } from './link.ts';

/** Connections take turns on a link in bursts of this size. */
const BURST_BYTES = 16 * KiB;
/** The size of the send buffer, and of the receive buffer. */
const BUFFER_BYTES = MiB;
/** The first pause before a retransmission. It doubles with each loss, as in Linux. */
const RETRANSMIT_MICROS = 200_000;

/** The surroundings of one end. */
export interface SocketPlace {
  readonly scheduler: Scheduler;
  /** The link to the other end. */
  readonly link: Link;
  readonly remoteAddress: string;
  readonly remotePort: number;
  /** Whether a packet that is sent now is lost. */
  readonly loses: () => boolean;
  /** Runs code of the process that owns this end. */
  readonly perform: (action: () => void) => void;
}

/** Null is the end of the stream. */
type Burst = Buffer | null;

export class SimulatedSocket extends EventEmitter {
  readonly remoteAddress: string;
  readonly remotePort: number;
  readableLength = 0;
  bytesRead = 0;
  destroyed = false;
  readonly #place: SocketPlace;
  readonly #unsent: Burst[] = [];
  readonly #unread: Burst[] = [];
  /** Writes that are incomplete, each with the number of bytes up to its end. */
  readonly #writes: { readonly end: number; readonly done: () => void }[] = [];
  #other: SimulatedSocket | null = null;
  #written = 0;
  #sent = 0;
  #lastArrival = 0;
  #losses = 0;
  #isWaiting = false;
  #isPaused = false;

  constructor(place: SocketPlace) {
    super();
    this.#place = place;
    this.remoteAddress = place.remoteAddress;
    this.remotePort = place.remotePort;
  }

  /** The bytes that do not fit into the send buffer yet. */
  get writableLength(): number {
    return Math.max(0, this.#written - this.#sent - BUFFER_BYTES);
  }

  /** Joins two ends. This end sends nothing for `quietMicros`. */
  join(other: SimulatedSocket, quietMicros: number): void {
    this.#other = other;
    other.#other = this;
    this.#transmitAfter(quietMicros);
  }

  write(bytes: Buffer, done?: () => void): void {
    if (this.destroyed) return;
    for (let at = 0; at < bytes.length; at += BURST_BYTES) {
      this.#unsent.push(Buffer.from(bytes.subarray(at, at + BURST_BYTES)));
    }
    this.#written += bytes.length;
    if (done !== undefined) this.#writes.push({ end: this.#written, done });
    this.#transmit();
  }

  end(bytes: Buffer): void {
    this.write(bytes);
    this.#unsent.push(null);
    this.#transmit();
  }

  /** The kernel still sends what its buffer holds, unless the other end resets the connection. */
  destroy(): void {
    if (this.destroyed) return;
    this.destroyed = true;
    this.#writes.length = 0;
    this.#unsent.splice(BUFFER_BYTES / BURST_BYTES, Infinity, null);
    this.#transmit();
    this.#soon(() => this.emit('close'));
  }

  isPaused(): boolean {
    return this.#isPaused;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#soon(() => this.#read());
  }

  #transmit(): void {
    while (!this.#isWaiting && this.#other !== null && this.#unsent.length > 0) this.#sendBurst(this.#other);
    while (this.#writes[0] !== undefined && this.#writes[0].end - this.#sent <= BUFFER_BYTES) {
      this.#soon(this.#writes[0].done);
      this.#writes.shift();
    }
  }

  #sendBurst(other: SimulatedSocket): void {
    const { link, scheduler, loses } = this.#place;
    if (loses()) {
      this.#transmitAfter((RETRANSMIT_MICROS + 2 * link.delay()) * 2 ** this.#losses++);
      return;
    }
    this.#losses = 0;
    if (other.readableLength >= BUFFER_BYTES) {
      this.#transmitAfter(RETRANSMIT_MICROS);
      return;
    }
    const burst = this.#unsent.shift() ?? null;
    const busyMicros = link.occupy(burst?.length ?? 1);
    this.#sent += burst?.length ?? 0;
    this.#lastArrival = Math.max(this.#lastArrival, scheduler.now + busyMicros + link.delay());
    scheduler.after(this.#lastArrival - scheduler.now, () => other.#arrive(burst));
    if (burst?.length === BURST_BYTES) this.#transmitAfter(busyMicros);
  }

  #transmitAfter(micros: number): void {
    this.#isWaiting = true;
    this.#place.scheduler.after(micros, () => {
      this.#isWaiting = false;
      this.#transmit();
    });
  }

  #arrive(burst: Burst): void {
    if (this.destroyed) {
      // Data for a closed socket resets the connection, which drops all but the end of the stream.
      this.#unsent.splice(0, this.#unsent.length - 1);
      return;
    }
    this.#unread.push(burst);
    this.readableLength += burst?.length ?? 0;
    this.bytesRead += burst?.length ?? 0;
    this.#place.perform(() => this.#read());
  }

  /** Delivers one burst in each event, so that promises settle in between, as they do in Node. */
  #read(): void {
    if (this.#unread.length > 0) this.emit('readable');
    if (this.destroyed || this.#isPaused) return;
    const burst = this.#unread.shift();
    if (burst === undefined) return;
    this.readableLength -= burst?.length ?? 0;
    if (burst === null) this.destroy();
    else this.emit('data', burst);
    if (this.#unread.length > 0) this.#soon(() => this.#read());
  }

  #soon(action: () => void): void {
    this.#place.scheduler.after(0, () => this.#place.perform(action));
  }
}
