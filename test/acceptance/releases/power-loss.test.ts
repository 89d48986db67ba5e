// The server of a release loses its power while RocksDB flushes, and ours starts next.
import { afterAll, expect, it } from 'vitest';
import { fillBlocks, leaveTwoLogs, logsIn, LOSSES, SMALL_FILES, untilKilled } from '../../support/disk/two-logs.ts';
import { nth } from '../../support/nth.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { runGraveyar } from '../../support/processes/server-process.ts';
import { checkOutRelease, RELEASES } from '../../support/releases/checkout.ts';
import type { ReleaseName } from '../../support/releases/checkout.ts';
import { plain } from '../../support/releases/run-release.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const directory = await temporaryDirectory();
afterAll(() => directory.remove());

/** Resolves with the events that the server had acknowledged. */
async function losePower(release: ReleaseName, dataDirectory: string): Promise<unknown[]> {
  const { main } = checkOutRelease(release);
  // A flush after which the log was cut could not be undone.
  const flags = [...SMALL_FILES, '--log-size', '1GiB'];
  const events = await leaveTwoLogs({ main, dataDirectory, flags }, fillBlocks, async (client) => {
    await fillBlocks(client);
    return plain(client.readAll());
  });
  LOSSES['is empty'](nth(logsIn(dataDirectory), 0));
  return events;
}

async function expectServed(dataDirectory: string, events: unknown[]): Promise<void> {
  const { code, stdout } = await runInProcess(['check', dataDirectory]);
  expect(code, stdout).toBe(0);
  expect(await untilKilled({ dataDirectory }, (client) => plain(client.readAll()))).toEqual(events);
}

it.each(RELEASES)('a store of %s is served whole', async (release) => {
  const path = `${directory.path}/${release}`;
  const events = await losePower(release, path);
  expect(events).toHaveLength(60);
  await expectServed(path, events);
});

it.each(['8288002e', 'f37e2640'] as const)('a store that %s has restored is served whole', async (release) => {
  const path = `${directory.path}/${release}`;
  const source = { ...checkOutRelease(release), dataDirectory: `${path}.source` };
  await untilKilled(source, async (client, address) => {
    await fillBlocks(client);
    const create = ['backup', 'create', '--address', address, '--to', `${path}.archive`];
    expect(await runGraveyar(create, source)).toMatchObject({ code: 0 });
  });
  const restore = ['backup', 'restore', '--from', `${path}.archive`, '--into', `${path}.restored`];
  expect(await runGraveyar(restore, source)).toMatchObject({ code: 0 });
  const restored = await losePower(release, `${path}.restored`);
  expect(restored).toHaveLength(90);
  await expectServed(`${path}.restored`, restored);
});

it('check finds a hole that 0.7.0 has moved into a table', async () => {
  const path = `${directory.path}/moved`;
  await losePower('f37e2640', path);
  const serve = ['serve', '--data-directory', path, '--port', '0', '--metrics-port', '0'];
  expect(await runGraveyar(serve, checkOutRelease('f37e2640'))).toMatchObject({ code: 4 });
  expect(await runInProcess(['check', path])).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('NOT sound') as string,
  });
  expect(await runGraveyar(serve)).toMatchObject({ code: 4 });
});
