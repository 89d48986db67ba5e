/**
 * Starts three NATS servers with a JetStream stream of three replicas that sync every message
 * (`sync_interval: always`). Implements only the part of the NATS client protocol that the
 * benchmarks need.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { once } from 'node:events';
import { join } from 'node:path';
import { buildPrograms } from '../../tooling/kubernetes/go-programs.ts';
import type { GoModule } from '../../tooling/kubernetes/go-programs.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { listening, PeerProcess } from '../../support/processes/peer-process.ts';
import type { RunningPeer } from '../../support/processes/peer-process.ts';

/** Built once, because Debian's version does not support `sync_interval: always`. */
export const NATS: GoModule = {
  name: 'nats',
  version: '2.15.4',
  packages: 'tool',
  programs: ['nats-server'],
  ldflags: '-s -w',
};

/** The stream of all messages. */
export const STREAM = 'BENCH';
const REPLICAS = 3;
const READY_MILLIS = 30_000;

/** Starts the servers with their data in the directory, and creates the stream. */
export async function startNats(directory: string): Promise<RunningPeer> {
  const program = join(await buildPrograms(NATS), 'nats-server');
  const ports = await freePorts(2 * REPLICAS);
  const [clients, routes] = [ports.slice(0, REPLICAS), ports.slice(REPLICAS)];
  const processes = clients.map((port, i) => {
    const name = `n${i}`;
    mkdirSync(join(directory, name), { recursive: true });
    const file = join(directory, `${name}.conf`);
    const known = routes.map((route) => `nats://127.0.0.1:${route}`).join(', ');
    writeFileSync(
      file,
      `server_name: ${name}\nlisten: 127.0.0.1:${port}\n` +
        `jetstream { store_dir: "${join(directory, name)}", sync_interval: always }\n` +
        `cluster { name: bench, listen: 127.0.0.1:${routes[i] ?? 0}, routes: [${known}] }\n`,
    );
    return new PeerProcess(program, ['-c', file], join(directory, `${name}.log`));
  });
  const end = async (): Promise<void> => {
    await Promise.all(processes.map((process) => process.end()));
  };
  try {
    await Promise.all(clients.map(listening));
    const [first = 0] = clients;
    const leader = await makeStream(`127.0.0.1:${first}`);
    return { address: `127.0.0.1:${clients[Number(leader.slice(1))] ?? first}`, version: `NATS ${NATS.version}`, end };
  } catch (error) {
    await end();
    throw error;
  }
}

interface StreamAnswer {
  readonly error?: { readonly description: string };
  readonly cluster?: { readonly leader?: string };
}

/** Creates the stream. Returns the name of the server that leads it. */
async function makeStream(address: string): Promise<string> {
  const settings = { name: STREAM, subjects: [`${STREAM}.*`], num_replicas: REPLICAS, storage: 'file' };
  const deadline = performance.now() + READY_MILLIS;
  let problem = 'no answer';
  while (performance.now() < deadline) {
    const connection = await NatsConnection.open(address);
    try {
      // Creating an existing stream again returns its state.
      const text = await connection.request(`$JS.API.STREAM.CREATE.${STREAM}`, JSON.stringify(settings), 5_000);
      const { error, cluster } = JSON.parse(text) as StreamAnswer;
      if (error === undefined && cluster?.leader !== undefined) return cluster.leader;
      problem = error?.description ?? 'it has no leader';
    } catch (error) {
      problem = (error as Error).message;
    } finally {
      connection.close();
    }
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
  throw new Error(`NATS did not create the stream: ${problem}`);
}

/** A message that a consumer got. `reply`: where to acknowledge it. */
export interface NatsMessage {
  readonly reply: string;
  readonly bytes: number;
}

/**
 * A connection on which every message gets a response. The subject of the response identifies the
 * message. Messages of consumers go to `consumed`.
 */
export class NatsConnection {
  consumed: (message: NatsMessage) => void = () => undefined;
  readonly #socket: Socket;
  readonly #waiting = new Map<string, (answer: string) => void>();
  #next = 0;
  #rest = '';
  #frames: string[] = [];

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.setEncoding('latin1');
    socket.on('data', (text) => {
      this.#read(text.toString());
    });
    // Requests without a response fail by their timeout.
    socket.on('error', () => undefined);
    this.#write('CONNECT {"verbose":false,"pedantic":false,"headers":true}\r\nSUB answer.* 1\r\nSUB fetch.* 2\r\n');
  }

  static async open(address: string): Promise<NatsConnection> {
    const [host = '', port = ''] = address.split(':');
    const socket = connect({ host, port: Number(port), noDelay: true });
    await once(socket, 'connect');
    return new NatsConnection(socket);
  }

  send(subject: string, payload: string, answered: (answer: string) => void): void {
    const reply = `answer.${(this.#next++).toString(36)}`;
    this.#waiting.set(reply, answered);
    this.#write(`PUB ${subject} ${reply} ${payload.length}\r\n${payload}\r\n`);
  }

  /**
   * Sends a message that is not answered, or whose answers go to `fetch.…` and so to `consumed`.
   */
  tell(subject: string, reply: string, payload: string): void {
    this.#write(`PUB ${subject} ${reply === '' ? '' : `${reply} `}${payload.length}\r\n${payload}\r\n`);
  }

  request(subject: string, payload: string, millis: number): Promise<string> {
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error(`no answer within ${millis} ms`)), millis);
      this.send(subject, payload, (answer) => {
        clearTimeout(timer);
        resolve(answer);
      });
    });
  }

  close(): void {
    this.#waiting.clear();
    this.#socket.destroy();
  }

  /** Frames written in one turn are sent together. */
  #write(frame: string): void {
    this.#frames.push(frame);
    if (this.#frames.length > 1) return;
    queueMicrotask(() => {
      const frames = this.#frames.join('');
      this.#frames = [];
      if (!this.#socket.destroyed) this.#socket.write(frames, 'latin1');
    });
  }

  #read(chunk: string): void {
    const text = this.#rest + chunk;
    let at = 0;
    for (;;) {
      const lineEnd = text.indexOf('\r\n', at);
      if (lineEnd === -1) break;
      const [verb, subject = '', ...numbers] = text.slice(at, lineEnd).split(' ');
      let after = lineEnd + 2;
      if (verb === 'MSG' || verb === 'HMSG') {
        const length = Number(numbers.at(-1));
        if (text.length < after + length + 2) break;
        const [subscription, reply = ''] = numbers;
        // A message with headers has a status, for example that a request has expired.
        if (subscription === '1') this.#answer(subject, text.slice(after, after + length));
        else if (verb === 'MSG') this.consumed({ reply, bytes: length });
        after += length + 2;
      } else if (verb === 'PING') this.#write('PONG\r\n');
      else if (verb === '-ERR') throw new Error(`NATS: ${text.slice(at, lineEnd)}`);
      at = after;
    }
    this.#rest = text.slice(at);
  }

  #answer(subject: string, text: string): void {
    const answered = this.#waiting.get(subject);
    this.#waiting.delete(subject);
    answered?.(text);
  }
}
