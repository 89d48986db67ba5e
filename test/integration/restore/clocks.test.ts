// Commands on a machine whose clock or time zone differs from that of the store.
import { afterAll, afterEach, expect, it, vi } from 'vitest';
import { eventTimeOf, formatEventTime } from '../../../src/cli/events/event-time.ts';
import { GraveyarClient } from '../../../src/client/index.ts';
import { forksIn, LINEAGE_STREAM } from '../../../src/domain/store-identity.ts';
import { Numbering } from '../../../src/grpc/kurrent/values/numbering.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { appendRecords } from '../../../src/backup/append-records.ts';
import { openOrCreateArchive } from '../../../src/backup/open-archive.ts';
import { openTarget } from '../../../src/backup/targets/open-target.ts';
import { appendFork } from '../../../src/tools/own-events.ts';
import type { OpenStore } from '../../../src/tools/own-events.ts';
import { archived, History, SECOND, SHOP } from '../../support/backup/histories.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import { NEVER, restoreInMemory } from '../../support/restore/archived-store.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const HOUR = 3600 * SECOND;
const directory = await temporaryDirectory();
afterAll(directory.remove);
afterEach(() => void vi.unstubAllEnvs().restoreAllMocks());

/** Runs `graveyar backup` while the clock shows this time. Resolves with all that it prints. */
async function backupAt(time: number, ...args: string[]): Promise<string> {
  const { stdout, stderr } = await runInProcess(['backup', ...args], [], {}, { ...systemClock, nowMicros: () => time });
  return stdout + stderr;
}

it('a backup covers the time up to its start by the clock of the store', async () => {
  const server = await startServerProcess({ dataDirectory: `${directory.path}/data` });
  try {
    using client = new GraveyarClient(server.address, { deadlineMillis: 60_000 });
    await client.append('s', [{ type: 'placed' }]);
    for (const error of [2 * HOUR, -2 * HOUR]) {
      const archive = `${directory.path}/archive${error}`;
      const extract = (time: number): Promise<string> =>
        backupAt(0, 'extract', 's', '--from', archive, '--at', formatEventTime(time));
      const before = systemClock.nowMicros();
      await backupAt(before + error, 'create', '--to', archive, '--address', server.address);
      expect(await extract(systemClock.nowMicros())).toContain('the archive ends before that point');
      expect(await extract(before)).toContain('extracted 1 event');
    }
  } finally {
    await server.stop();
  }
});

it('"ago" and the window of a prune count from the time of the store', async () => {
  const path = `${directory.path}/pruned`;
  const target = await openTarget(path, { clock: systemClock, signal: NEVER, environment: {} });
  const source = new History().append('s').delete('s').append('t').source();
  await appendRecords(await openOrCreateArchive(target, SHOP, null), { ...source, currentAt: 10 * SECOND });
  const extract = (): Promise<string> => backupAt(0, 'extract', 's', '--from', path, '--at', '9s ago');
  expect(await backupAt(HOUR, 'prune', '--from', path, '--keep', '9s')).toContain('in 0 files');
  expect(await backupAt(9 * SECOND, 'prune', '--from', path, '--keep', '8s')).toContain('in 0 files');
  expect(await extract()).toContain('extracted 1 event');
  expect(await backupAt(HOUR, 'prune', '--from', path, '--keep', '8s')).toContain('in 1 file');
  expect(await extract()).toContain('reclaimed or pruned');
});

it('a fork with a slow clock reuses no position that KurrentDB clients saw in its parent', async () => {
  const { state } = await restoreInMemory(await archived(new Map(), new History().append('s')), null);
  const positions = async (): Promise<Numbering> =>
    new Numbering(await forksIn(state.reads.readStream(LINEAGE_STREAM, 0, 'forwards')));
  const lost = (await positions()).write(1_000_000);
  vi.spyOn(systemClock, 'nowMicros').mockReturnValue(HOUR);
  const store: OpenStore = { state, add: (group) => state.applyRecords(group).then(() => undefined) };
  await appendFork(store, { ...SHOP, lineage: 'second' }, 2);
  expect((await positions()).write(2)).toBeGreaterThan(lost);
});

it.each([
  ['Asia/Shanghai', 'Sun Mar  1 10:00:00 CST 2026', /several zones.*T16:00.* or .*T02:00/],
  ['UTC', '2026-03-01 10:00 pst', /T18:00.* or .*T02:00/],
  ['Europe/Berlin', '2026-10-25 02:00', /clocks are changed.*T00:00.* or .*T01:00/],
  ['Europe/Berlin', 'Oct 25 2026 02:59', /T00:59.* or .*T01:59/],
  ['Europe/Berlin', '2026/03/29 02:30', /T01:30.* or .*T00:30/],
  ['Australia/Lord_Howe', '2026-04-05 01:45', /T14:45.* or .*T15:15/],
])('in %s, "%s" is refused with its readings', (zone, text, message) => {
  vi.stubEnv('TZ', zone);
  expect(() => eventTimeOf('--at', text)).toThrow(message);
});

it.each([
  ['America/Chicago', 'Sun Mar  1 10:00:00 CST 2026', '2026-03-01T16:00Z'],
  ['America/Chicago', 'Sun Nov  1 01:30:00 CDT 2026', '2026-11-01T06:30Z'],
  ['UTC', '2026-03-01 10:00:00 +0800 CST', '2026-03-01T02:00Z'],
  ['UTC', 'Sun Mar 01 2026 10:00:00 GMT+0800 (CST)', '2026-03-01T02:00Z'],
  ['UTC', 'Sun Mar 1 10:00:00 2026 +0800', '2026-03-01T02:00Z'],
  ['UTC', 'Sun Mar  1 10:00:00 EST 2026', '2026-03-01T15:00Z'],
  ['Europe/Berlin', '2026-10-25 01:59', '2026-10-24T23:59Z'],
  ['Europe/Berlin', '2026-10-25 03:00', '2026-10-25T02:00Z'],
  ['Europe/Berlin', '2026-10-25 02:30+01', '2026-10-25T01:30Z'],
])('in %s, "%s" is %s', (zone, text, time) => {
  vi.stubEnv('TZ', zone);
  expect(eventTimeOf('--at', text)).toBe(Date.parse(time) * 1000);
});
