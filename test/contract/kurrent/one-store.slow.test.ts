// One contract for both protocols: the table of expected versions, and random operations by both
// against one model.
import { randomUUID } from 'node:crypto';
import * as fc from 'fast-check';
import { expect, it, onTestFinished } from 'vitest';
import type { Expected } from '../../../src/client/index.ts';
import { leaderAndFollower } from '../../support/cql/cql-subjects.ts';
import { memoryTables } from '../../support/cql/memory-tables.ts';
import { compatibleProtocol, outcomeOf, ownProtocol } from '../../support/kurrent/both-protocols.ts';
import type { PlainEvent, Protocol } from '../../support/kurrent/both-protocols.ts';
import { compatibleService } from '../../support/kurrent/compatible-service.ts';
import { loadSdk, sdkClient } from '../../support/kurrent/node-sdk.ts';
import { checkVersionTable, event } from '../../support/kurrent/version-table.ts';
import { runs } from '../../support/runs.ts';

const WAYS = ['own', 'Append', 'BatchAppend'] as const;

async function protocols(engine = 'memory'): Promise<Record<(typeof WAYS)[number], Protocol>> {
  // The newer SDK cuts times to seconds.
  const sdk = await loadSdk('@eventstore/db-client');
  const cql = engine === 'CQL' ? await leaderAndFollower(memoryTables()) : null;
  onTestFinished(() => cql?.close());
  const service = await compatibleService(cql === null ? {} : { pipeline: cql.client });
  const client = sdkClient(sdk, service.address);
  return {
    own: ownProtocol(service.client()),
    Append: compatibleProtocol(sdk, client, false),
    BatchAppend: compatibleProtocol(sdk, client, true),
  };
}

it.each(WAYS)('%s: expected versions and repetitions follow the table', async (way) => {
  const protocol = (await protocols())[way];
  // Our own API recognises a repetition by its ids alone.
  expect(await checkVersionTable(protocol, way === 'own' ? 'conflict' : 'tombstoned')).toEqual(
    way === 'own' ? [1, 1] : ['conflict', 'conflict'],
  );
});

/** The model of a stream. */
class Stream {
  readonly name = randomUUID();
  readonly events: PlainEvent[] = [];
  state: 'missing' | 'exists' | 'tombstoned' = 'missing';
  first = 0;
  maxCount = Infinity;
  hasMetadata = false;
  last: { readonly events: PlainEvent[]; readonly expected: Expected } | null = null;

  append(events: PlainEvent[], expected: Expected, isOwn: boolean): number | string {
    if (this.state === 'tombstoned') return this.state;
    const holding = ['any', this.events.length - 1, this.state === 'exists' ? 'stream-exists' : 'no-stream'];
    if (!isOwn && expected === 'stream-exists' && this.state === 'missing') {
      // KurrentDB's clients have one error for deleted and for tombstoned streams.
      if (this.events.length > 0) return 'tombstoned';
      if (this.hasMetadata) holding.push(expected);
    }
    if (!holding.includes(expected)) return 'conflict';
    this.state = 'exists';
    this.last = { events, expected };
    return this.events.push(...events) - 1;
  }

  /** Removed events stay removed. */
  read(): unknown[] | string {
    this.first = Math.max(this.first, this.events.length - this.maxCount);
    if (this.state !== 'exists') return this.state;
    return this.events.map((one, revision) => ({ ...one, revision, metadata: { text: one.text } })).slice(this.first);
  }
}

const steps = fc.record({
  kind: fc.constantFrom('append', 'append', 'append', 'append', 'repeat', 'delete', 'retain'),
  writer: fc.constantFrom(...WAYS),
  reader: fc.constantFrom(...WAYS),
  expected: fc.oneof(fc.constantFrom<Expected>('any', 'any', 'no-stream', 'stream-exists'), fc.nat(4)),
  formats: fc.array(fc.boolean(), { minLength: 1, maxLength: 3 }),
  number: fc.integer({ min: 1, max: 6 }),
  isFirst: fc.boolean(),
});
type Step = typeof steps extends fc.Arbitrary<infer T> ? T : never;

async function apply(
  { kind, writer, expected, formats, number }: Step,
  protocol: Protocol,
  stream: Stream,
): Promise<void> {
  const {
    name,
    last,
    state,
    events: { length },
  } = stream;
  if (kind === 'append') {
    const events = formats.map(event);
    expect(await outcomeOf(protocol.append(name, events, expected))).toBe(
      stream.append(events, expected, writer === 'own'),
    );
  } else if (kind === 'repeat' && state === 'exists' && last !== null) {
    expect(await protocol.append(name, last.events, last.expected)).toBe(length - 1);
  } else if (kind === 'delete' && state === 'exists') {
    await protocol.remove(name, number === 1);
    stream.state = number === 1 ? 'tombstoned' : 'missing';
    stream.first = length;
    if (writer !== 'own') stream.maxCount = Infinity;
  } else if (kind === 'retain' && state !== 'tombstoned') {
    const counts = formats[0] === true;
    await protocol.retain(name, counts ? { maxCount: number } : { truncateBefore: number });
    stream.hasMetadata = true;
    stream.maxCount = counts ? number : Infinity;
    if (!counts) stream.first = Math.max(stream.first, Math.min(number, length));
  }
}

it.each(['memory', 'CQL'])('random operations by both protocols agree with one model: %s', async (engine) => {
  const ways = await protocols(engine);
  const property = fc.property(fc.array(steps, { minLength: 10, maxLength: 30 }), async (all) => {
    const [first, second] = [new Stream(), new Stream()];
    for (const step of all) {
      const stream = step.isFirst ? first : second;
      await apply(step, ways[step.writer], stream);
      const backwards = step.number % 2 === 0;
      const read = ways[step.reader].read(stream.name, backwards ? 'backwards' : 'forwards');
      expect([await outcomeOf(read.then((events) => (backwards ? events.reverse() : events)))]).toMatchObject([
        stream.read(),
      ]);
    }
  });
  await fc.assert(property, { numRuns: runs(engine === 'CQL' ? 15 : 60) });
  expect(await ways.Append.read(null, 'forwards')).toEqual(await ways.own.read(null, 'forwards'));
});
