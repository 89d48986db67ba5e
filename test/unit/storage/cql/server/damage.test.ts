// Wherever a node reports damaged data, its advice is for a database, not for a data directory.
import { randomBytes } from 'node:crypto';
import { expect, it, onTestFinished, vi } from 'vitest';
import { openCqlStore } from '../../../../../src/storage/cql/server/open-cql-store.ts';
import { createPipeline } from '../../../../../src/pipeline/create-pipeline.ts';
import { silentLogger } from '../../../../../src/runtime/telemetry/logger.ts';
import { memoryTables } from '../../../../support/cql/memory-tables.ts';
import { ANY, proposed } from '../../../../support/events.ts';

const { signal } = new AbortController();
const ADVICE = /is damaged: [^;]*; repair the keyspace [^;]*; [^;]* into a new keyspace$/;
const DAMAGE = { code: 'STORAGE_CORRUPT', message: expect.stringMatching(ADVICE) as string };
/** So large that its page is stored in chunks. */
const EVENT = { ...proposed(1), data: randomBytes(40_000) };

/** A leader over a database that has lost the chunks of all pages. */
async function start() {
  const tables = memoryTables();
  tables.log.addChunk = () => Promise.resolve(true);
  const warn = vi.fn();
  const open = async (id: number) => {
    const node = { id, name: `node-${id}`, endpoint: '' };
    const options = { node, logger: { ...silentLogger, warn }, followMillis: 1, recentBytes: 0 };
    const { store } = await openCqlStore(tables, { ...options, leaseMillis: 60_000 });
    onTestFinished(() => store.close());
    return store;
  };
  const leader = await open(1);
  await leader.grant(signal);
  const append = async (): Promise<void> => {
    const pipeline = createPipeline(leader);
    const streams = [{ streamId: 's', events: [EVENT], expectedVersion: ANY }];
    await pipeline.append({ streams, condition: null }, signal).finally(() => pipeline.stop());
    await leader.awaitLinearizable(signal);
  };
  return { leader, open, append, warn };
}

it('gives database advice in reads and decisions', async () => {
  const { leader, append } = await start();
  await append();
  await expect(Array.fromAsync(leader.readAll(0, 'forwards'))).rejects.toMatchObject(DAMAGE);
  await expect(leader.loadForDecision({ streams: new Map([['s', [EVENT]]]) })).rejects.toMatchObject(DAMAGE);
});

it('gives database advice in the log of a follower', async () => {
  const { open, append, warn } = await start();
  await open(2);
  await append();
  await expect
    .poll(() => warn.mock.lastCall?.[1] as unknown, { timeout: 20_000 })
    .toMatchObject({ reason: DAMAGE.message });
});

it('gives database advice when a node cannot take over', async () => {
  const { leader, open, append, warn } = await start();
  await append();
  await leader.close();
  await expect((await open(2)).failed).rejects.toMatchObject(DAMAGE);
  expect(warn).toHaveBeenCalledWith('leader takeover failed', { error: expect.objectContaining(DAMAGE) as unknown });
});
