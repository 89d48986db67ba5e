// A handler learns when its event is taken away, and a stuck handler keeps no other stream waiting.
// The server and the client have separate clocks, which only the test advances.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { ConsumeOptions, Delivery, GraveyarClient } from '../../../src/client/index.ts';
import { DEFAULT_GROUP_SETTINGS } from '../../../src/domain/consumer-group.ts';
import type { GroupSettings } from '../../../src/domain/consumer-group.ts';
import { openGroups } from '../../support/consumer-groups/groups-in-memory.ts';
import { eventually } from '../../support/eventually.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { nth } from '../../support/nth.ts';
import { runCli } from '../../support/run-cli.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { ROOT } from '../../tooling/source-tree.ts';

const LIMIT = DEFAULT_GROUP_SETTINGS.acknowledgeMillis;

interface Scene {
  readonly client: GraveyarClient;
  readonly clientClock: ManualClock;
  readonly serverClock: ManualClock;
  /** Appends one event to each of this many streams. */
  readonly append: (streams: number) => Promise<unknown>;
  /** Starts a worker whose handlers wait for `release`. The list grows with their deliveries. */
  readonly stuckWorker: (options?: ConsumeOptions) => Delivery[];
  readonly release: () => void;
}

async function scene(settings: Partial<GroupSettings> = {}): Promise<Scene> {
  const clientClock = new ManualClock();
  // grpc-js compares deadlines with the real time.
  clientClock.micros = Date.now() * 1000;
  const serverClock = new ManualClock();
  const { groups, pipeline } = await openGroups(serverClock);
  const client = (await serviceOfTest({ groups, pipeline })).client({ clock: clientClock, discover: false });
  await client.groups.create('g', { settings });
  const released = Promise.withResolvers<undefined>();
  const release = (): void => released.resolve(undefined);
  const stuckWorker = (options: ConsumeOptions = {}): Delivery[] => {
    const begun: Delivery[] = [];
    const handle = (_event: unknown, delivery: Delivery): Promise<void> => {
      begun.push(delivery);
      return released.promise;
    };
    const worker = client.consume('g', handle, options);
    onTestFinished(() => {
      release();
      return worker.stop();
    });
    return begun;
  };
  const append = (length: number): Promise<unknown> =>
    Promise.all(Array.from({ length }, (_, at) => client.append(`s-${at}`, [{ type: 't' }])));
  return { client, clientClock, serverClock, append, stuckWorker, release };
}

const aborted = (deliveries: readonly Delivery[]): boolean[] => deliveries.map(({ signal }) => signal.aborted);

describe('the signal of a delivery is aborted', () => {
  it('after handlerMillisMax, before onError is asked, and for no other handler', async () => {
    const { client, clientClock, append, stuckWorker } = await scene();
    const seen: boolean[][] = [];
    const begun: Delivery[] = stuckWorker({ handlerMillisMax: 500, onError: () => void seen.push(aborted(begun)) });
    await append(1);
    await eventually('the first handler', () => begun.length === 1);
    clientClock.advance(499);
    await client.append('other', [{ type: 't' }]);
    await eventually('the second handler', () => begun.length === 2);
    expect(aborted(begun)).toEqual([false, false]);
    clientClock.advance(1);
    await eventually('onError', () => seen.length > 0);
    expect(seen).toEqual([[true, false]]);
    expect(String(nth(begun, 0).signal.reason)).toContain('did not return within');
  });

  it('when its handler has thrown, because work that the handler began may go on', async () => {
    const { client, append } = await scene();
    const begun: Delivery[] = [];
    const worker = client.consume('g', (_event, delivery) => {
      if (begun.push(delivery) === 1) throw new Error('failed');
    });
    await append(2);
    await eventually('both handlers', () => begun.length === 2);
    await worker.stop();
    expect(aborted(begun)).toEqual([true, false]);
  });

  it('when the server has got no extension in time', async () => {
    const { serverClock, append, stuckWorker } = await scene();
    const begun = stuckWorker();
    await append(1);
    await eventually('the handler', () => begun.length === 1);
    serverClock.advance(LIMIT);
    await eventually('the second attempt', () => begun.length === 2);
    expect(aborted(begun)).toEqual([true, false]);
  });

  it('when its process was frozen for the time limit, and prefetched events are not begun', async () => {
    const { clientClock, append, stuckWorker, release } = await scene();
    await append(2);
    const begun = stuckWorker({ concurrency: 1 });
    await eventually('the handler', () => begun.length === 1);
    clientClock.jump(LIMIT - 1);
    expect(aborted(begun)).toEqual([false]);
    clientClock.jump(LIMIT);
    expect(aborted(begun)).toEqual([true]);
    release();
    clientClock.advance(100);
    await eventually('both events again', () => begun.length === 3);
    expect(begun.map(({ attempt }) => attempt)).toEqual([1, 2, 2]);
  });

  it('as soon as its consumer begins to leave', async () => {
    const { client, append } = await scene();
    await append(1);
    const deliveries = client.deliveries('g');
    const delivery = await deliveries.next();
    const closed = deliveries.close();
    expect(delivery?.signal.aborted).toBe(true);
    await closed;
  });

  it('when the consumer group is deleted, which sends SIGTERM to a command of the CLI', async () => {
    const { path, remove } = await temporaryDirectory();
    onTestFinished(remove);
    const { address, client: connect } = await serviceOfTest();
    const client = connect();
    await client.groups.create('g');
    await client.append('s', [{ type: 't' }]);
    const file = join(path, 'begun');
    const command = `trap 'echo terminated' TERM; (touch '${file}'; exec sleep 30) & wait`;
    const consumed = runCli(ROOT, ['consume', 'g', '--limit', '1', '--exec', command, '--address', address]);
    await eventually('the command', () => existsSync(file));
    await client.groups.delete('g');
    expect((await consumed).stdout).toBe('terminated\n');
  });
});

it.each<Partial<GroupSettings>>([{}, { strategy: 'round-robin' }, { inFlightMax: 1 }, { bufferEvents: 5 }])(
  'gives another consumer all events that a stuck consumer has not begun, with %o',
  async (settings) => {
    // Without retries, an event would be parked if its return counted as an attempt.
    const patient = { ...settings, retriesMax: 0, acknowledgeMillis: 3_600_000 };
    const { client, clientClock, serverClock, append, stuckWorker, release } = await scene(patient);
    await append(101);
    const begun = stuckWorker({ concurrency: 1 });
    await eventually('the stuck handler', () => begun.length === 1);
    const attempts: number[] = [];
    const other = client.consume('g', (_event, { attempt }) => attempts.push(attempt));
    onTestFinished(() => other.stop());
    await expect
      .poll(() => {
        clientClock.advance(500);
        serverClock.advance(500);
        return attempts.length;
      })
      .toBe(100);
    expect(new Set(attempts)).toEqual(new Set([1]));
    expect(aborted(begun)).toEqual([false]);

    release();
    await other.stop();
    await append(10);
    await eventually('the first consumer to go on', () => begun.length === 11);
  },
);

describe('a worker that stops itself', () => {
  it.each(['handler', 'onError'])('finishes although its %s awaits the stop', async (place) => {
    const { client, clientClock, append } = await scene();
    await append(1);
    const stop = async (): Promise<undefined> => {
      await Promise.resolve();
      const stopped = worker.stop();
      clientClock.advance(1_000);
      await stopped;
    };
    const fail = () => Promise.reject(new Error('no good'));
    const worker = client.consume('g', place === 'handler' ? stop : fail, { onError: stop });
    await worker.finished;
    expect(worker.metrics).toMatchObject({ handled: place === 'handler' ? 1 : 0, running: 0 });
  });

  it('has left when a stop resolves that the handler has not awaited', async () => {
    const { client, clientClock, append } = await scene();
    await append(1);
    const stopped = Promise.withResolvers<unknown>();
    const worker = client.consume('g', async () => {
      stopped.resolve(worker.stop());
      clientClock.advance(999);
      await client.append('other', [{ type: 't' }]);
    });
    await stopped.promise;
    expect([worker.isConnected, worker.metrics.handled]).toEqual([false, 1]);
  });
});
