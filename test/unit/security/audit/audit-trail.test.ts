// The stream `$audit` and the lines about appends and reads: nothing twice, and bounded.
import { setImmediate } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { StoreError } from '../../../../src/domain/errors.ts';
import type { RecordedEvent } from '../../../../src/domain/event.ts';
import { readMetadataRules } from '../../../../src/domain/removal/stream-metadata.ts';
import { createPipeline } from '../../../../src/pipeline/create-pipeline.ts';
import type { CallerPipeline } from '../../../../src/pipeline/event-pipeline.ts';
import {
  AUDIT_STREAM,
  AuditTrail,
  BACKLOG_BYTES_MAX,
  BACKLOG_MILLIS_MAX,
  DIFFERENT_MAX,
  PART_BYTES,
} from '../../../../src/security/audit/audit-trail.ts';
import type { AuditStreamOptions } from '../../../../src/security/audit/audit-trail.ts';
import { MemoryStore } from '../../../support/store/memory-store.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import type { LogFields } from '../../../../src/runtime/telemetry/logger.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const { signal } = new AbortController();
const DAY_MILLIS = 24 * 3600 * 1000;
/** For busy machines. */
const PATIENCE = { timeout: 20_000 };

type Wrap = (pipeline: CallerPipeline) => Pick<CallerPipeline, 'append' | 'metadata'>;

async function scene(stream: Partial<AuditStreamOptions> | null, wrap: Wrap = (pipeline) => pipeline) {
  const store = await MemoryStore.open();
  const pipeline = createPipeline(store);
  const clock = new ManualClock();
  const lines: LogFields[] = [];
  const warnings: LogFields[] = [];
  const logger = {
    ...silentLogger,
    info: (message: string, fields: LogFields = {}) => message === 'audit' && lines.push(fields),
    warn: (message: string, fields: LogFields = {}) => message.startsWith('audit') && warnings.push(fields),
  };
  const events: RecordedEvent[] = [];
  const follower = pipeline.follow(AUDIT_STREAM, (event) => void events.push(event));
  const options =
    stream === null ? null : { retentionMillis: 90 * DAY_MILLIS, leads: () => true, send: null, ...stream };
  const trail = new AuditTrail({ pipeline: wrap(pipeline), clock, logger, stream: options });
  onTestFinished(async () => {
    trail.stop();
    follower.stop();
    await pipeline.stop();
  });
  const stored = (): unknown[] => events.map(({ data }) => JSON.parse(new TextDecoder().decode(data)) as unknown);
  return { trail, clock, lines, warnings, stored, pipeline };
}

it('makes one event of equal entries, and keeps it for the retention', async () => {
  const { trail, clock, lines, stored, pipeline } = await scene({});
  for (const user of ['ann', 'bob', 'ann']) trail.record({ user }, true);
  clock.advance(1_000);
  await expect.poll(stored, PATIENCE).toEqual([
    { user: 'ann', count: 2 },
    { user: 'bob', count: 1 },
  ]);
  expect(lines).toEqual([]);
  const metadata = await pipeline.metadata(AUDIT_STREAM, { kind: 'local' }, signal);
  expect(readMetadataRules(metadata?.data ?? new Uint8Array(0)).maxAgeSeconds).toBe((90 * DAY_MILLIS) / 1000);
});

it('stores nothing twice when the outcome of an append was unknown', async () => {
  let failures = 0;
  const { trail, clock, stored } = await scene({}, (pipeline) => ({
    metadata: (...args) => pipeline.metadata(...args),
    append: async (append, own) => {
      const result = await pipeline.append(append, own);
      if (append.streams[0]?.streamId !== AUDIT_STREAM || ++failures > 2) return result;
      throw new StoreError('OUTCOME_UNKNOWN', 'unknown', { reason: 'unknown' });
    },
  }));
  trail.record({ user: 'ann' }, true);
  await expect
    .poll(() => {
      clock.advance(1_000);
      return failures;
    }, PATIENCE)
    .toBe(3);
  trail.record({ user: 'bob' }, true);
  await expect
    .poll(() => {
      clock.advance(1_000);
      return stored();
    }, PATIENCE)
    .toEqual([
      { user: 'ann', count: 1 },
      { user: 'bob', count: 1 },
    ]);
});

it('sends the entries of a follower to the leader in parts, and stores none twice if an answer is lost', async () => {
  const leader = await scene({});
  const sizes: number[] = [];
  const { trail, clock } = await scene({
    leads: () => false,
    send: async (entries) => {
      await leader.trail.append(entries);
      sizes.push(entries.reduce((bytes, { id, json }) => bytes + id.length + json.length, 0));
      if (sizes.length === 2) throw new Error('the connection broke');
    },
  });
  const entries = Array.from({ length: 300 }, (_, index) => ({ target: String(index).padEnd(500) }));
  for (const entry of entries) trail.record(entry, true);
  await expect
    .poll(() => {
      clock.advance(1_000);
      return leader.stored();
    }, PATIENCE)
    .toEqual(entries.map((entry) => ({ ...entry, count: 1 })));
  expect(sizes.length).toBeGreaterThan(3);
  expect(Math.max(...sizes)).toBeLessThanOrEqual(PART_BYTES);
});

it('logs each second while the leader does not answer', async () => {
  const { trail, clock, lines } = await scene({ leads: () => false, send: () => new Promise(() => undefined) });
  for (const user of ['ann', 'bob']) {
    trail.record({ user }, false);
    clock.advance(1_000);
    await setImmediate();
    expect(lines.at(-1)).toEqual({ user, count: 1 });
  }
});

/** The event id, and the JSON around the target. */
const OVERHEAD_BYTES = 36 + JSON.stringify({ target: '', count: 1 }).length;

it.each([
  { millis: BACKLOG_MILLIS_MAX, bytes: 100, kept: 1 },
  { millis: BACKLOG_MILLIS_MAX + 1_000, bytes: 100, kept: 0 },
  { millis: 1_000, bytes: BACKLOG_BYTES_MAX, kept: 1 },
  { millis: 1_000, bytes: BACKLOG_BYTES_MAX + 1, kept: 0 },
])('keeps $kept entry of $bytes bytes over an outage of $millis ms', async ({ millis, bytes, kept }) => {
  let sent = 0;
  let passed = 0;
  const { trail, clock, warnings } = await scene({
    leads: () => false,
    send: async (entries) => {
      if (passed < millis) throw new Error('there is no leader');
      sent += await Promise.resolve(entries.length);
    },
  });
  trail.record({ target: 'x'.repeat(bytes - OVERHEAD_BYTES) }, true);
  for (; passed <= millis; passed += 1_000) {
    clock.advance(1_000);
    await setImmediate();
  }
  expect(sent).toBe(kept);
  expect(warnings).toMatchObject(kept === 1 ? [] : [{ count: 1 }]);
});

it('stores nothing on a follower that cannot send to the leader', async () => {
  const asked: string[] = [];
  const { trail, clock, lines } = await scene({ leads: () => false }, (pipeline) => ({
    metadata: (...args) => pipeline.metadata(...args),
    append: (append, own) => {
      asked.push('append');
      return pipeline.append(append, own);
    },
  }));
  trail.record({ user: 'ann' }, true);
  trail.record({ user: 'bob' }, false);
  clock.advance(1_000);
  await expect.poll(() => lines, PATIENCE).toEqual([{ user: 'bob', count: 1 }]);
  expect(asked).toEqual([]);
});

it('counts what is too much for one second, and still has room for refusals', async () => {
  const { trail, clock, stored } = await scene({});
  for (let i = 0; i < DIFFERENT_MAX + 5; i++) trail.record({ target: i }, false);
  trail.record({ outcome: 'denied' }, true);
  clock.advance(1_000);
  await expect.poll(() => stored().length, PATIENCE).toBe(DIFFERENT_MAX + 2);
  expect(stored().slice(-2)).toEqual([
    { outcome: 'denied', count: 1 },
    { outcome: 'left out: too many', count: 5 },
  ]);
});

it('writes the last lines when it stops', async () => {
  const { trail, lines } = await scene(null);
  trail.record({ target: 's' }, false);
  trail.stop();
  expect(lines).toEqual([{ target: 's', count: 1 }]);
});

it.each([
  [0, 1_000],
  [3_000, 3_000],
  [60_000, 5_000],
])('with %i ms of grace, waits %i ms for the leader before it warns', async (graceMillis, millis) => {
  const { trail, clock, warnings } = await scene({ leads: () => false, send: () => new Promise(() => undefined) });
  trail.record({ user: 'ann' }, true);
  const flushed = trail.flush(graceMillis);
  clock.advance(millis - 1);
  await setImmediate();
  expect(warnings).toEqual([]);
  clock.advance(1);
  await flushed;
  expect(warnings).toHaveLength(1);
});

it('asks another member to try again when its entries are stored too slowly', async () => {
  const { trail, clock } = await scene({}, () => ({
    metadata: () => Promise.resolve(null),
    append: () => new Promise(() => undefined),
  }));
  const stored = trail.append([]);
  await setImmediate();
  clock.advance(10_000);
  await expect(stored).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN', retryable: true });
});

it('stores the last entries at once when it is flushed', async () => {
  const { trail, stored } = await scene({});
  trail.record({ user: 'ann' }, true);
  await trail.flush();
  trail.stop();
  await expect.poll(stored, PATIENCE).toEqual([{ user: 'ann', count: 1 }]);
});
