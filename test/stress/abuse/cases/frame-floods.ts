/**
 * Floods of HTTP/2 frames whose answers are never read (CVE-2019-9512, CVE-2019-9515), headers
 * without an end (CVE-2024-27983), and headers that are a thousand times larger when decompressed.
 */
import { connect } from 'node:net';
import { defined } from '../../../../src/lib/assert.ts';
import { parseHostPort } from '../../../../src/runtime/net/host-port.ts';
import {
  callHeaders,
  END_HEADERS,
  FRAME,
  frame,
  header,
  LAST_INDEXED,
  PREFACE,
} from '../../../support/grpc/http2-frames.ts';
import { memoryCase, repeat } from '../memory-case.ts';

const NONE = Buffer.alloc(0);
const WATCH = callHeaders('/grpc.health.v1.Health/Watch');
const FRAMES = 50_000;
const CALLS = 300;
/** How long each connection lasts. */
const HOLD_MILLIS = 1_000;

function flood(one: Buffer): Buffer {
  return Buffer.alloc(FRAMES * one.length, one);
}

/** The first call sends a header of 4,000 commas; each later one refers to it `times` times. */
function headerBomb(name: string, times: number): Buffer {
  const calls = Array.from({ length: CALLS }, (_, call) => {
    const more = call === 0 ? header(name, ','.repeat(4_000), true) : Buffer.alloc(times, LAST_INDEXED);
    return frame(FRAME.headers, END_HEADERS, 2 * call + 1, Buffer.concat([WATCH, more]));
  });
  return Buffer.concat(calls);
}

export default memoryCase(
  'frame-floods',
  'Floods of PING, SETTINGS and CONTINUATION frames, and header bombs, from clients that read nothing.',
  async (_, address, millis) => {
    const attacks = [
      flood(frame(FRAME.ping, 0, 0, Buffer.alloc(8))),
      flood(frame(FRAME.settings, 0, 0, NONE)),
      Buffer.concat([frame(FRAME.headers, 0, 1, WATCH), flood(frame(FRAME.continuation, 0, 1, header('a', 'b')))]),
      headerBomb('text', 15),
      headerBomb('list-bin', 4),
    ];
    const connections = await repeat(attacks.length, millis, async (lane) => {
      const socket = connect(defined(parseHostPort(address), 'the address of the server'));
      socket.on('error', () => undefined);
      socket.write(Buffer.concat([PREFACE, frame(FRAME.settings, 0, 0, NONE), attacks[lane] ?? NONE]));
      await new Promise((resolve) => setTimeout(resolve, HOLD_MILLIS));
      socket.destroy();
    });
    return `${connections} connections`;
  },
);
