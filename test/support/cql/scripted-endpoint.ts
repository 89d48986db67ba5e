/**
 * A CQL endpoint on loopback whose answers a test decides. It speaks enough of protocol version 4
 * for the real driver: no batches, and only parameters and columns of the types below.
 */
import { once } from 'node:events';
import { createServer } from 'node:net';
import type { AddressInfo, Socket } from 'node:net';

type Value = string | number | boolean | Readonly<Record<string, string>>;

/** Rows, which all have the same columns, or an error of the protocol. */
export type Answer = readonly Readonly<Record<string, Value>>[] | { readonly code: number; readonly message: string };

/** Gets each statement on one line, with its values in place of the markers. */
export type Script = (statement: string) => Answer;

export interface ScriptedEndpoint extends Disposable {
  readonly port: number;
}

const HEADER_BYTES = 9;
const OPCODES = { error: 0, ready: 2, options: 5, supported: 6, query: 7, result: 8, prepare: 9, execute: 10 };
const RESULTS = { rows: 2, keyspace: 3, prepared: 4 };
const TYPES = { boolean: 0x04, number: 0x09, string: 0x0d, map: 0x21 };

const short = (value: number): Buffer => Buffer.of(value >> 8, value);
const int = (value: number): Buffer => Buffer.concat([short(value >> 16), short(value)]);
const text = (value: string): Buffer => Buffer.concat([short(Buffer.byteLength(value)), Buffer.from(value)]);

/** Resolves when it listens. */
export async function startEndpoint(script: Script): Promise<ScriptedEndpoint> {
  const sockets = new Set<Socket>();
  const prepared: string[] = [];
  const server = createServer({ noDelay: true }, (socket) => {
    sockets.add(socket);
    let held: Buffer = Buffer.alloc(0);
    socket.on('error', () => undefined);
    socket.on('data', (bytes: Buffer) => {
      held = Buffer.concat([held, bytes]);
      while (held.length >= HEADER_BYTES && held.length >= HEADER_BYTES + held.readUInt32BE(5)) {
        const frame = held.subarray(0, HEADER_BYTES + held.readUInt32BE(5));
        held = held.subarray(frame.length);
        const [opcode, ...parts] = replyTo(frame, script, prepared);
        const body = Buffer.concat(parts);
        socket.write(
          Buffer.concat([Buffer.of(0x84, 0), frame.subarray(2, 4), Buffer.of(opcode), int(body.length), body]),
        );
      }
    });
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    [Symbol.dispose]: () => {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

type Reply = readonly [opcode: number, ...body: Buffer[]];

function replyTo(frame: Buffer, script: Script, prepared: string[]): Reply {
  if (frame[0] !== 4) return encode({ code: 0x0a, message: `Invalid or unsupported protocol version: ${frame[0]}` });
  const body = frame.subarray(HEADER_BYTES);
  const query = (): string => body.toString('utf8', 4, 4 + body.readUInt32BE(0)).replaceAll(/\s+/g, ' ');
  switch (frame[4]) {
    case OPCODES.options:
      return [OPCODES.supported, short(0)];
    case OPCODES.query:
      if (query().startsWith('USE ')) return [OPCODES.result, int(RESULTS.keyspace), text(query().slice(5, -1))];
      return encode(script(query()));
    case OPCODES.prepare: {
      const markers = Array.from(query().matchAll(/\?/g), (): Value => (isOfNumbers(query()) ? 0 : ''));
      const parameters = [int(1), int(markers.length), int(0), ...columnsOf(Object.entries(markers))];
      const id = String(prepared.push(query()) - 1);
      return [OPCODES.result, int(RESULTS.prepared), text(id), ...parameters, int(1), int(0), ...columnsOf([])];
    }
    case OPCODES.execute:
      return encode(script(bound(body, prepared)));
    default:
      return [OPCODES.ready];
  }
}

/** The parameters of the table `format` are numbers. All others are taken for text. */
function isOfNumbers(query: string): boolean {
  return query.startsWith('INSERT INTO format');
}

function bound(body: Buffer, prepared: readonly string[]): string {
  const idEnd = 2 + body.readUInt16BE(0);
  const query = prepared[Number(body.toString('utf8', 2, idEnd))] ?? '';
  // The values follow the consistency, the flags and their number.
  let at = idEnd + 5;
  return query.replaceAll('?', () => {
    const value = body.subarray(at + 4, at + 4 + body.readUInt32BE(at));
    at += 4 + value.length;
    return isOfNumbers(query) ? String(value.readInt32BE()) : `'${value.toString()}'`;
  });
}

function encode(answer: Answer): Reply {
  if ('code' in answer) return [OPCODES.error, int(answer.code), text(answer.message)];
  const columns = Object.entries(answer[0] ?? {});
  const cells = answer.flatMap((row) => Object.values(row)).map(bytesOf);
  const rows = [int(answer.length), ...cells.flatMap((cell) => [int(cell.length), cell])];
  return [OPCODES.result, int(RESULTS.rows), int(1), int(columns.length), ...columnsOf(columns), ...rows];
}

function columnsOf(columns: readonly (readonly [string, Value])[]): Buffer[] {
  const typeOf = (value: Value): Buffer[] =>
    typeof value === 'object'
      ? [TYPES.map, TYPES.string, TYPES.string].map(short)
      : [short(TYPES[typeof value as keyof typeof TYPES])];
  return [text('keyspace'), text('table'), ...columns.flatMap(([name, value]) => [text(name), ...typeOf(value)])];
}

function bytesOf(value: Value): Buffer {
  if (typeof value === 'string') return Buffer.from(value);
  if (typeof value === 'object') {
    const cells = Object.entries(value).flat().map(bytesOf);
    return Buffer.concat([int(cells.length / 2), ...cells.flatMap((cell) => [int(cell.length), cell])]);
  }
  return typeof value === 'number' ? int(value) : Buffer.of(Number(value));
}
