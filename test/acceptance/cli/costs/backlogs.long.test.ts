// A full budget slows a job, and never stops it. Each job gets a backlog of ten times its share of
// the memory. It must finish without reading the events over and over, or name the limit.
// To run one case, pass `-t '256 MiB.* 5000 bytes.*webhook'`.
import { createServer } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../../src/client/index.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { MiB } from '../../../../src/lib/sizes.ts';
import { planMemory } from '../../../../src/server/resources/memory-plan.ts';
import { eventually } from '../../../support/eventually.ts';
import { startServerProcess } from '../../../support/processes/server-process.ts';
import type { ServerProcess } from '../../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../../support/temporary-directory.ts';
import { SECRET } from '../../../support/webhooks/verify.ts';
import { webhookFlags } from '../../../support/webhooks/webhook-life.ts';
import { listen } from '../../../support/webhooks/webhook-scene.ts';

/** The index builder has no share in the plan. This is its fixed memory with four indexes. */
const INDEX_BYTES = 15 * MiB;
/** An event takes about this much in the store, besides its data. */
const OVERHEAD_BYTES = 64;
/** A job may read its backlog this many times. */
const READS_MAX = 4;

/** Returns the number of events that a job has finished. */
type Progress = () => number | Promise<number>;

describe.each([256, 1024])('with %i MiB,', (mebibytes) => {
  describe.each([200, 5000, 500_000, limits.eventBytes])('in events of %i bytes,', (size) => {
    let directory: TemporaryDirectory;
    let server: ServerProcess;
    let client: GraveyarClient;
    let count = 0;
    let end = 0;

    async function start(...more: string[]): Promise<void> {
      server = await startServerProcess({
        main: join(import.meta.dirname, 'metered-main.ts'),
        dataDirectory: join(directory.path, 'data'),
        flags: ['--memory-limit', `${mebibytes}MiB`, ...webhookFlags(directory.path), ...more],
      });
      client = new GraveyarClient(server.address, { deadlineMillis: 60_000 });
    }

    async function stop(): Promise<void> {
      client.close();
      await server.stop();
    }

    async function bytesRead(): Promise<number> {
      const { length } = server.log;
      const cost = () => server.log.slice(length).find(({ message }) => message === 'cost');
      server.kill('SIGUSR2');
      await eventually('the meter', () => cost() !== undefined);
      return Number(cost()?.['read']);
    }

    /** Estimates the backlog's events below a position. System events take positions too. */
    function eventsBelow(position: number): number {
      return Math.floor(count * Math.min(1, position / end));
    }

    async function indexed(): Promise<number> {
      return eventsBelow(Math.min(...(await client.indexes.list()).indexes.map((one) => one.end)));
    }

    /** Appends transactions of about 1 MiB to new streams, until the store has this much data. */
    async function fillTo(bytes: number): Promise<void> {
      const data = Buffer.from(`${'{"n":1,"text":"'.padEnd(size - 2, 'x')}"}`);
      const streams = Math.min(limits.streamsPerTransaction, Math.ceil(MiB / size));
      const event = { type: 'added', contentType: 'application/json', data };
      const events = Array.from({ length: Math.ceil(MiB / size / streams) }, () => event);
      for (; count * size < bytes; count += streams * events.length) {
        const parts = Array.from({ length: streams }, (_, n) => ({ streamId: `order-${count + n}`, events }));
        end = 1 + Math.max(...(await client.transaction(parts)).map(({ lastPosition }) => lastPosition));
      }
      await eventually('the built-in indexes', async () => (await indexed()) === count);
    }

    function subscription(): Progress {
      const events = client.subscribe({})[Symbol.asyncIterator]();
      onTestFinished(() => events.return().then(() => undefined));
      let got = 0;
      return async () => {
        const until = Math.min(count, got + count / 10);
        while (got < until && (await events.next()).done !== true) got += 1;
        return got;
      };
    }

    async function webhook(): Promise<Progress> {
      const got = new Set<number>();
      const receiver = createServer((request, response) => {
        const accept = (body: string): void => {
          for (const [, position] of body.matchAll(/"position":"(\d+)"/g)) got.add(Number(position));
          response.end();
        };
        text(request).then(accept, () => response.destroy());
      });
      const url = `http://127.0.0.1:${await listen(receiver)}`;
      // With a request for each of the smallest events, the test would take many minutes.
      await client.groups.create('hook', { webhook: { url, secret: SECRET, batchMax: size < 1000 ? 100 : 1 } });
      onTestFinished(() => client.groups.delete('hook'));
      return () => got.size;
    }

    async function projection(): Promise<Progress> {
      // A script can count the largest events, but cannot read their data.
      const handlers = `{ $init: () => 0, $any: (sum, e) => sum + ${size < MiB ? 'e.data.n' : 1} }`;
      await client.serverProjections.create('sum', `fromAll().foreachStream().when(${handlers})`);
      onTestFinished(() => client.serverProjections.stop('sum'));
      return async () => {
        // Each `get` reads events to measure the lag, which would count as the work of the job.
        const done = eventsBelow(1 + ((await client.serverProjections.state('sum')).position ?? -1));
        return done < count ? done : (await client.serverProjections.get('sum')).handledEvents;
      };
    }

    async function index(): Promise<Progress> {
      await client.indexes.create('n', { data: 'n' });
      onTestFinished(() => client.indexes.drop('n').then(() => undefined));
      return indexed;
    }

    async function archiver(): Promise<Progress> {
      await stop();
      await start('--archive-to', join(directory.path, 'archive'));
      onTestFinished(() => stop().then(() => start()));
      return async () => eventsBelow((await client.cluster.status()).archive?.archivedEvents ?? 0);
    }

    beforeAll(async () => {
      directory = await temporaryDirectory();
      await start();
    });
    afterAll(() => stop().finally(directory.remove));

    const plan = planMemory(mebibytes * MiB);
    const jobs = [
      { begin: webhook, share: plan.consumerGroups },
      { begin: projection, share: plan.projections },
      { begin: index, share: INDEX_BYTES },
      { begin: archiver, share: planMemory(plan.total, 0, 'directory').archive },
      // A subscription catches up in the memory for responses, which exceeds that for live events.
      { begin: subscription, share: plan.responses },
    ];
    // The jobs share one store, which grows from each job to the next.
    for (const { begin, share } of jobs.sort((a, b) => a.share - b.share)) {
      if (begin === projection && mebibytes === 256) {
        it('the projection names the limit', async () => {
          await expect(projection()).rejects.toThrow(/no room for scripts.*\d+MiB of memory \(--memory-limit\)/);
        });
        continue;
      }
      it(`the ${begin.name} finishes`, async ({ annotate }) => {
        await fillTo(10 * Math.max(share, size));
        // The archiver runs in a new process.
        const before = begin === archiver ? 0 : await bytesRead();
        const progress = await begin();
        let reads = 0;
        for (let done = 0; done < count;) {
          const last = done;
          await eventually(`more than ${last} of ${count} events`, async () => {
            done = await progress();
            reads = ((await bytesRead()) - before) / (count * (size + OVERHEAD_BYTES));
            expect(reads, `reads of the backlog after ${done} of ${count} events`).toBeLessThan(READS_MAX);
            return done > last;
          });
        }
        await annotate(`${count} events were read ${reads.toFixed(2)} times`);
      });
    }
  });
});
