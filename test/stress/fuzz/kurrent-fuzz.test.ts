// Invalid messages and headers for every method of the compatible API. The server must answer each
// call with a proper status, log no internal error and release its memory. TEST_SEED
// replays a run; GRAVEYAR_FUZZ_ROUNDS makes it longer.
import { status } from '@grpc/grpc-js';
import { describe, expect, it } from 'vitest';
import { limits } from '../../../src/domain/limits.ts';
import { kurrentMethods } from '../../../src/grpc/kurrent/methods.ts';
import { ByteBudget } from '../../../src/lib/flow/byte-budget.ts';
import { eventually } from '../../support/eventually.ts';
import { compatibleService } from '../../support/kurrent/compatible-service.ts';
import { headers, login } from '../../support/kurrent/raw-streams.ts';
import { callMethod, encodeFields, sampleCalls } from '../../support/kurrent/sample-calls.ts';
import type { Fields } from '../../support/kurrent/sample-calls.ts';
import { ADMIN, startSecured } from '../../support/security/secured-service.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { mutated } from './mutated.ts';
import { TEST_SEED } from '../../support/runs.ts';

const seed = TEST_SEED;
const rounds = Number(process.env['GRAVEYAR_FUZZ_ROUNDS'] ?? 4);
/** Statuses for mistakes of the caller. */
const EXPECTED = [0, 1, 3, 5, 6, 8, 9, 10, 11, 16];
const HEADERS = ['requires-leader', 'connection-name', 'authorization'];
const TEXTS = ['', '$', '$$', '$$$', '$all', '$ce-', '$et-', '$>', 'a::b', '\0', '^(?!(', 'x' + '😀'.repeat(700)];
const NUMBERS = [0, 1, 2, 7, 2 ** 31, 2 ** 32 - 1, 2 ** 53, 2 ** 63];
const ALL = { 2: { 1: { 1: 1, 2: 1 } }, 7: { 2: { 1: '^(?!(a$))', 2: ['t', 'u'] }, 3: 1, 5: 1 } };
/** Reads of the whole store, and subscriptions. */
const READS: Fields[] = [
  { 1: { ...ALL, 3: 1, 5: 9 } },
  { 1: { ...ALL, 6: {} } },
  { 1: { 1: { 1: { 3: '$et-t' }, 2: 1 }, 6: {} } },
];

/** A valid message, in which some values are extreme and some fields are missing. */
function extreme(value: unknown, random: SeededRandom): unknown {
  if (Array.isArray(value)) return value.map((item) => extreme(item, random));
  if (typeof value === 'object' && value !== null) {
    const kept = Object.entries(value).filter(() => random.below(15) > 0);
    return Object.fromEntries(kept.map(([field, item]) => [field, extreme(item, random)]));
  }
  const others = typeof value === 'string' ? TEXTS : NUMBERS;
  return random.below(4) > 0 ? value : others[random.below(others.length)];
}

function memoryOf(bytes: number) {
  const [requests, responses] = [new ByteBudget('requests', bytes), new ByteBudget('responses', bytes)];
  return { requests, responses, requestBytesMax: limits.requestBytes, callsMax: 1000 };
}

describe(`the compatible API with invalid input (seed ${seed})`, () => {
  it('answers every call with a proper status', async () => {
    const random = new SeededRandom(seed);
    const memory = memoryOf(2 ** 30);
    const service = await startSecured({ more: kurrentMethods, memory });
    const { client } = service.raw();
    const noise = (low: number, range: number): Buffer =>
      Buffer.from(Array.from({ length: random.below(60) }, () => low + random.below(range)));
    const damaged = (fields: Fields): Buffer => {
      const kind = random.below(10);
      if (kind < 6) return encodeFields(kind === 0 ? fields : (extreme(fields, random) as Fields));
      return kind === 9 ? noise(0, 256) : mutated(encodeFields(fields), random);
    };
    const attack = async (method: string, sample: readonly Fields[]): Promise<void> => {
      const sent = login(ADMIN);
      const header = HEADERS[random.below(12)];
      if (header !== undefined) sent.set(header, noise(0x21, 94).toString());
      const requests = sample.map(damaged);
      const { code, details, metadata } = await callMethod(
        client,
        method,
        requests,
        sent,
        method === 'Streams/Read' ? 1 : Infinity,
      );
      // Clients expect INTERNAL for invalid settings.
      if (metadata.get('exception')[0] === 'persistent-subscription-failed') return;
      // They expect UNKNOWN for the deletion of a running projection.
      if (method === 'Projections/Delete' && details.startsWith('disable the projection')) return;
      // They expect UNKNOWN for a projection that exists too.
      if (method === 'Projections/Create' && details.includes('received Conflict instead')) return;
      // KurrentDB denies writes to $all even to administrators.
      if (code === status.PERMISSION_DENIED && requests.some((one) => one.includes('$all'))) return;
      expect(EXPECTED, `${method}: ${details}: ${requests.map((one) => one.toString('hex')).join(' ')}`).toContain(
        code,
      );
    };
    for (let round = 0; round < rounds; round++) {
      const reads = READS.map((read): [string, Fields[]] => ['Streams/Read', [read]]);
      for (const [method, sample] of [...Object.entries(sampleCalls(`fuzz-${round}`)), ...reads]) {
        await Promise.all(Array.from({ length: 25 }, () => attack(method, sample)));
      }
    }
    expect([service.errors, service.fatal]).toEqual([[], []]);
    await eventually(
      'all calls to end',
      () => service.server.liveCalls + memory.requests.used + memory.responses.used === 0,
    );
  });

  it('stops decoding a message with too many fields', async () => {
    const { client } = (await compatibleService()).raw();
    const failure = async (fields: number): Promise<string> =>
      (await callMethod(client, 'StreamsService/AppendRecords', [Buffer.alloc(2 * fields, '1200', 'hex')], headers({})))
        .details;
    expect(await failure(500_001)).toContain('too many fields');
  });

  it.each([
    ['Streams/Append', 1],
    ['Streams/BatchAppend', 0],
  ])('refuses small messages of %s beyond the memory for requests', async (method, at) => {
    const { client } = (await compatibleService({ memory: memoryOf(20_000) })).raw();
    const message = encodeFields(sampleCalls('s')[method]?.[at] ?? {});
    expect(await callMethod(client, method, new Array<Buffer>(200).fill(message), headers({}))).toMatchObject({
      code: 8,
    });
  });
});
