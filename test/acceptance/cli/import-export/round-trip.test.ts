// What is read back can be written back. After a random history, rewriting the metadata changes
// nothing else, and every way to copy the store gives one that answers alike.
import { randomUUID } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, expect, it } from 'vitest';
import type { GraveyarClient, StreamMetadata } from '../../../../src/client/index.ts';
import { kurrentMethods } from '../../../../src/grpc/kurrent/methods.ts';
import { writeStreamName } from '../../../../src/wire/kurrent/stream-name.ts';
import { parseWithDigits, stringifyWithDigits } from '../../../../src/lib/text/exact-json.ts';
import { startService } from '../../../support/grpc/grpc-service.ts';
import type { GrpcService } from '../../../support/grpc/grpc-service.ts';
import { append, proposed, read, streamsClient } from '../../../support/kurrent/raw-streams.ts';
import { runInProcess } from '../../../support/processes/in-process.ts';
import { runs, TEST_SEED } from '../../../support/runs.ts';

const directory = mkdtempSync(join(tmpdir(), 'graveyar-round-trip-'));
afterAll(() => rmSync(directory, { recursive: true }));

const STREAMS = ['a', 'b', 'ü'];
const LONG = '{"owner":1234567890123456789,"rates":[0.1234567890123456789012,1e999]}';

type Step = { readonly stream: string } & (
  | { readonly kind: 'append'; readonly count: number }
  | { readonly kind: 'set'; readonly metadata: StreamMetadata }
  | { readonly kind: 'delete' | 'tombstone' }
  | { readonly kind: 'erase'; readonly revision: number }
);

const stream = fc.constantFrom(...STREAMS);
const metadata = fc.record(
  {
    maxCount: fc.integer({ min: 1, max: 6 }),
    maxAgeSeconds: fc.constant(86_400),
    truncateBefore: fc.constantFrom(0, 1, 3, 100),
    acl: fc.constantFrom({ read: ['ann'] }, { write: [], metadataRead: ['bob', '$all'] }),
    custom: fc.constantFrom({ team: 'Zoë' }, parseWithDigits(LONG)),
  },
  { requiredKeys: [] },
);
const steps = fc.array<Step>(
  fc.oneof(
    {
      weight: 10,
      arbitrary: fc.record({ stream, kind: fc.constant('append'), count: fc.integer({ min: 1, max: 4 }) }),
    },
    { weight: 4, arbitrary: fc.record({ stream, kind: fc.constant('set'), metadata }) },
    { weight: 2, arbitrary: fc.record({ stream, kind: fc.constant('set'), metadata: fc.constant({}) }) },
    { weight: 3, arbitrary: fc.record({ stream, kind: fc.constant('erase'), revision: fc.nat({ max: 4 }) }) },
    { weight: 2, arbitrary: fc.record({ stream, kind: fc.constantFrom('delete', 'delete', 'tombstone') }) },
  ),
  { maxLength: 14, size: 'max' },
);

/** The code of a refusal that a history may meet. */
function refusal(error: unknown): string {
  const { code = '' } = error as { code?: string };
  if (['STREAM_TOMBSTONED', 'STREAM_NOT_FOUND', 'BEYOND_END'].includes(code)) return code;
  throw error;
}

function play(client: GraveyarClient, step: Step): Promise<unknown> {
  if (step.kind === 'set') return client.setStreamMetadata(step.stream, { acl: {}, ...step.metadata });
  if (step.kind === 'erase') return client.eraseEvents(step.stream, [step.revision], { reason: 'asked' });
  if (step.kind !== 'append') return client.deleteStream(step.stream, { tombstone: step.kind === 'tombstone' });
  const events = Array.from({ length: step.count }, () => ({ type: 't', data: [randomUUID()], tags: ['tag'] }));
  return client.append(step.stream, events);
}

/** `exact`: all that a reader sees. `copied`: without revisions. `foreign`: what KurrentDB has. */
type Detail = 'exact' | 'copied' | 'foreign';

async function answers(client: GraveyarClient, detail: Detail): Promise<unknown[]> {
  const answer = async (name: string): Promise<unknown> => {
    const { metadata: found, deleted } = await client.streamMetadata(name);
    const events = await Array.fromAsync(client.readStream(name), (event) => [
      ...[event.id, event.type, event.text()],
      ...(detail === 'foreign' ? [] : [event.tags, event.contentType, event.erased]),
      ...(detail === 'exact' ? [event.revision] : []),
    ]).catch(refusal);
    const kept = JSON.stringify([
      found.maxCount,
      found.maxAgeSeconds,
      found.acl,
      found.custom && stringifyWithDigits(found.custom),
    ]);
    if (detail === 'exact') return { kept, events, deleted };
    return { kept, events: events === 'STREAM_NOT_FOUND' ? [] : events };
  };
  return Promise.all(STREAMS.map((name) => answer(name).catch(refusal)));
}

async function graveyar({ address }: GrpcService, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runInProcess([...args, '--address', address]);
  expect(code, stdout + stderr).toBe(0);
  return stderr;
}

async function withStore(work: (service: GrpcService) => Promise<void>): Promise<void> {
  const service = await startService({ more: kurrentMethods });
  await work(service).finally(() => service.stop());
}

/** Reads the metadata and writes it back, as an SDK of KurrentDB does. */
async function rewriteCompatibly({ address }: GrpcService, name: string): Promise<void> {
  const client = streamsClient(address);
  const streamIdentifier = writeStreamName(`$$${name}`);
  const stream = { streamIdentifier, revisionOption: { $case: 'start', start: {} } } as const;
  const found = await read(client, { streamOption: { $case: 'stream', stream } });
  const first = 'code' in found ? undefined : found[0];
  const data = first?.$case === 'event' ? first.event.event?.data : undefined;
  if (data === undefined) return;
  const event = proposed(randomUUID(), { data, metadata: { type: '$metadata', 'content-type': 'application/json' } });
  const options = { streamIdentifier, expectedStreamRevision: { $case: 'any', any: {} } } as const;
  const contents = [
    { $case: 'options', options } as const,
    { $case: 'proposedMessage', proposedMessage: event } as const,
  ];
  expect(await append(client, contents)).toMatchObject({ result: { $case: 'success' } });
}

async function check<T>(property: fc.Property<T>): Promise<void> {
  const seed = TEST_SEED;
  console.log(`TEST_SEED=${seed}`);
  await fc.assert(property, { seed, numRuns: runs(20), endOnFailure: true });
}

it('changes nothing else when metadata is read and written back', { timeout: 120_000 }, async () => {
  const rewrites = async (history: readonly Step[], source: GrpcService): Promise<void> => {
    const client = source.client();
    for (const step of history) await play(client, step).catch(refusal);
    const before = await answers(client, 'exact');
    for (const name of STREAMS) await rewriteCompatibly(source, name);
    expect(await answers(client, 'exact')).toEqual(before);
    for (const name of STREAMS) {
      const state = await client.streamMetadata(name).catch(refusal);
      if (typeof state === 'string') continue;
      await graveyar(source, 'stream', 'set', name, '--acl-delete', 'none');
      await client.setStreamMetadata(name, state.metadata);
    }
    expect(await answers(client, 'exact')).toEqual(before);
  };
  const beyondEnd: Step[] = [
    { stream: 'a', kind: 'set', metadata: { truncateBefore: 100 } },
    { stream: 'a', kind: 'append', count: 2 },
  ];
  await withStore((source) => rewrites(beyondEnd, source));
  await check(fc.property(steps, (history) => withStore((source) => rewrites(history, source))));
});

it('copies a store by export and import, resumed at any point, or directly', { timeout: 240_000 }, async () => {
  const property = fc.property(steps, steps, fc.nat({ max: 150 }), (early, late, percent) =>
    withStore(async (source) => {
      const client = source.client();
      const [whole, resumed] = [join(directory, randomUUID()), join(directory, randomUUID())];
      for (const step of early) await play(client, step).catch(refusal);
      await graveyar(source, 'export', resumed);
      const bytes = readFileSync(resumed);
      const cut = Math.floor((bytes.length * Math.min(percent, 100)) / 100);
      // Without a complete line, a file is not known to be an export.
      truncateSync(resumed, cut > bytes.indexOf('\n') ? cut : 0);
      for (const step of late) await play(client, step).catch(refusal);
      await graveyar(source, 'export', resumed, '--resume');
      const notes = await graveyar(source, 'export', whole);
      const copies = async (detail: Detail, ...args: string[]): Promise<void> =>
        withStore(async (target) => {
          const copy = target.client();
          await graveyar(target, 'import', ...args);
          expect(await answers(copy, detail), args.join(' ')).toEqual(await answers(client, detail));
          const stored = await copy.readAll({ includeSystem: true }).toArray();
          await graveyar(target, 'import', ...args);
          expect(await copy.readAll({ includeSystem: true }).toArray()).toHaveLength(stored.length);
          // A stream that no note names is alike in its revisions too.
          const isUnnamed = (_: unknown, at: number): boolean => !notes.includes(`"${STREAMS[at] ?? ''}"`);
          if (detail === 'foreign') return;
          for (const store of readFileSync(args[0] ?? '').length > 0 ? [target, source] : [])
            await graveyar(store, 'import', ...args, '--verify');
          const expected = (await answers(client, 'exact')).filter(isUnnamed);
          expect((await answers(copy, 'exact')).filter(isUnnamed)).toEqual(expected);
        });
      await copies('copied', whole, '--keep-times');
      await copies('copied', resumed);
      await graveyar(source, 'export', `${whole}.kept`, '--keep-revisions');
      await copies('exact', `${whole}.kept`, '--keep-revisions');
      await copies('foreign', '--from', `kurrentdb://${source.address}?tls=false`);
    }),
  );
  await check(property);
});
