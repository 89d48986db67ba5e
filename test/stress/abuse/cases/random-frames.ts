/**
 * Valid calls of every kind, with random HTTP/2 frames between their own, cut off at any byte.
 * Unlike random bytes, these reach calls in each of their states.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import { defined } from '../../../../src/lib/assert.ts';
import { parseHostPort } from '../../../../src/runtime/net/host-port.ts';
import { eventually } from '../../../support/eventually.ts';
import { APPEND_REQUEST } from '../../../support/grpc/append-message.ts';
import { framed } from '../../../support/grpc/framed.ts';
import { callHeaders, END_HEADERS, FRAME, frame, header, PREFACE } from '../../../support/grpc/http2-frames.ts';
import { encodeFields, pathOf, sampleCalls } from '../../../support/kurrent/sample-calls.ts';
import { SeededRandom } from '../../../support/seeded-random.ts';
import { pause } from '../../../support/within.ts';
import type { AbuseCase } from '../abuse-case.ts';
import { startHonestClient } from '../honest-client.ts';
import { startVictim } from '../victim-server.ts';

const AT_A_TIME = 20;
const END_STREAM = 1;
const NONE = Buffer.alloc(0);
const CALLS = Object.entries<readonly Uint8Array[]>({
  '/graveyar.v1.EventStore/AppendEvent': [APPEND_REQUEST],
  '/graveyar.v1.EventStore/AppendSession': [NONE, NONE],
  '/graveyar.v1.EventStore/ReadAll': [NONE],
  '/graveyar.v1.EventStore/Subscribe': [encodeFields({ 2: {} })],
  '/graveyar.v1.ConsumerGroups/Consume': [encodeFields({ 1: 'fuzzed::g', 3: 10 }), NONE],
  '/grpc.health.v1.Health/Watch': [NONE],
  '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo': [encodeFields({ 7: '' })],
  '/no.Such/Method': [NONE],
  ...Object.fromEntries(
    Object.entries(sampleCalls('fuzzed'))
      .filter(([method]) => !/Users|Tombstone/.test(method))
      .map(([method, requests]) => [pathOf(method), requests.map(encodeFields)]),
  ),
});
const HEADERS = [
  ...['1n', '2m', 'soon'].map((time) => header('grpc-timeout', time)),
  ...['gzip', 'unknown'].map((encoding) => header('grpc-encoding', encoding)),
  header('content-length', '3'),
  header('expect', '100-continue'),
];

function disturbance(random: SeededRandom, stream: number): Buffer {
  const number = Buffer.of(random.chance(0.2) ? 0x7f : 0, 0, 0, random.below(14));
  const frames = [
    frame(FRAME.reset, 0, stream, number),
    frame(FRAME.data, random.below(2), stream, NONE),
    frame(FRAME.data, random.below(2), stream, Buffer.concat([Buffer.of(random.below(3)), number, number])),
    frame(FRAME.headers, END_HEADERS | random.below(2), stream, header('trailer', '1')),
    frame(FRAME.settings, 0, 0, Buffer.concat([Buffer.of(0, random.between(1, 6)), number])),
    frame(FRAME.goAway, 0, 0, Buffer.concat([Buffer.alloc(4), number])),
    frame(random.below(11), random.below(256), random.chance(0.5) ? stream : 0, number),
  ];
  return random.pick(frames) ?? NONE;
}

function framesOfCall(random: SeededRandom, stream: number): Buffer[] {
  const [path, requests] = defined(random.pick(CALLS), 'a call');
  const headers = Buffer.concat([callHeaders(path), ...HEADERS.filter(() => random.chance(0.04))]);
  return [
    frame(FRAME.headers, END_HEADERS | (random.chance(0.05) ? END_STREAM : 0), stream, headers),
    ...requests.map((request) => frame(FRAME.data, 0, stream, framed(request))),
    frame(FRAME.data, random.chance(0.8) ? END_STREAM : 0, stream, NONE),
  ].flatMap((one) => (random.chance(0.15) ? [one, disturbance(random, stream)] : [one]));
}

async function attack(address: string, random: SeededRandom): Promise<void> {
  const socket = connect({ ...defined(parseHostPort(address), 'the address of the server'), noDelay: true });
  socket.on('error', () => undefined).resume();
  await once(socket, 'connect');
  const calls = [1, 3, 5, 7].flatMap((stream) => framesOfCall(random, stream));
  let left = Buffer.concat([PREFACE, frame(FRAME.settings, 0, 0, NONE), ...calls]);
  while (left.length > 0 && random.chance(0.9)) {
    const length = random.between(1, 1_000);
    socket.write(left.subarray(0, length));
    left = left.subarray(length);
    await pause(random.below(30));
  }
  socket.destroy();
}

async function activeCalls(metricsUrl: string): Promise<number> {
  const text = await (await fetch(`${metricsUrl}/metrics`)).text();
  const counts = Array.from(text.matchAll(/^graveyar_calls_in_flight\S* (\d+)$/gm), ([, count]) => Number(count));
  return counts.reduce((sum, count) => sum + count);
}

const randomFrames: AbuseCase = {
  name: 'random-frames',
  attack: 'Valid calls with resets, trailers, settings and invalid frames between their own frames.',
  limit: 'the server keeps running, logs no error, and ends every call',
  async run(context) {
    const server = await startVictim(context);
    const client = await startHonestClient(context, server.address);
    const [rounds, seed] = context.long ? [600, Date.now()] : [10, 1];
    const random = new SeededRandom(seed);
    const errors = () => server.log.filter(({ level }) => level === 'error' || level === 'fatal');
    try {
      for (let round = 0; round < rounds; round++) {
        await Promise.all(Array.from({ length: AT_A_TIME }, () => attack(server.address, random.fork('attack'))));
      }
      const { appends } = await client.measure();
      await client.stop();
      await eventually('all calls to end', async () => (await activeCalls(server.metricsUrl)) === 0);
      if (errors().length > 0) throw new Error('the server has logged errors');
      return { held: true, measured: `seed ${seed}; ${rounds * AT_A_TIME} connections; ${appends} appends` };
    } catch (error) {
      return { held: false, measured: `seed ${seed}; ${String(error)}; ${JSON.stringify(errors().slice(-1))}` };
    }
  },
};

export default randomFrames;
