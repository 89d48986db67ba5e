// Where a move is impossible, `import --from` makes the plain copy that 0.4.0 made.
import { expect, it, onTestFinished, vi } from 'vitest';
import { GraveyarClient } from '../../src/client/index.ts';
import { LEVEL_0_4, memberOutdated } from '../../src/domain/feature-level.ts';
import { serviceOfTest } from '../support/grpc/service-of-test.ts';
import { moving } from '../support/kurrent/moving.ts';
import { DELETION } from '../support/kurrent/source-server.ts';
import type { SourceServer } from '../support/kurrent/source-server.ts';
import { runGraveyar, startServerProcess } from '../support/processes/server-process.ts';
import { Scene } from '../support/projections/scene.ts';
import { checkOutRelease } from '../support/releases/checkout.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const { main } = checkOutRelease('d5dd0d9f');

/** A server of 0.4.0, and a source whose revisions and links a plain copy changes. */
async function scene() {
  const directory = await temporaryDirectory();
  let server = await startServerProcess({ dataDirectory: directory.path, main });
  onTestFinished(() => server.stop().then(directory.remove));
  const target = {
    address: server.address,
    client() {
      const client = new GraveyarClient(server.address);
      onTestFinished(() => client.close());
      return client;
    },
  };
  const upgrade = async (): Promise<void> => {
    await server.stop();
    server = await startServerProcess({ dataDirectory: directory.path });
    target.address = server.address;
  };
  const parts = await moving(target);
  fill(parts.source);
  return { ...parts, upgrade };
}

function fill(source: SourceServer): void {
  source.fill('s', 4);
  source.setMetadata('s', '{"$tb":3}', 3);
  source.scavenge('s', 0, 1);
  source.append('links', { type: '$>', data: '3@s' });
  source.append('deleted');
  source.setMetadata('deleted', DELETION, 'deleted');
  source.append('closed');
  source.tombstone('closed');
  source.append('$projections-p', { type: '$ProjectionUpdated', data: '{"query":"fromAll().when({})"}' });
}

async function contentOf(client: GraveyarClient): Promise<string[]> {
  expect(await client.serverProjections.get('p')).toMatchObject({ status: 'stopped' });
  const events = await client.readAll().toArray();
  return events.map(({ revision, streamId, data }) => `${revision}@${streamId} ${Buffer.from(data).toString()}`);
}

const COPIED = ['1@s {"n":4}', '0@links 1@s'];

it('copies into a server of 0.4.0, unless a flag needs a move', async () => {
  const { client, run, move } = await scene();
  for (const flag of ['--follow', '--take-over']) {
    const { code, stderr } = await run(flag);
    expect([code, stderr]).toEqual([1, expect.stringContaining('upgrade it to 0.5.0')]);
  }
  const { code, stderr } = await run('--dry-run');
  expect([code, stderr]).toEqual([0, expect.stringContaining('plain copy')]);
  expect(await move()).toMatchObject({ events: 5, duplicates: 0, renumbered: ['s'], isPlainCopy: true });
  expect(await contentOf(client)).toEqual(COPIED);
});

it.each(['began', 'finished'])('repeats an import that 0.4.0 %s, after the upgrade', async (stage) => {
  const { source, member, target, run, move, upgrade } = await scene();
  const flags = stage === 'began' ? ['--events-only'] : [];
  const first = await runGraveyar(['import', '--from', member.url, '--address', target.address, ...flags], { main });
  expect(first.code).toBe(0);
  await upgrade();
  const later = stage === 'began' ? [`2@s ${source.append('s').data}`] : [];
  expect(await move()).toMatchObject({ events: 5 + later.length, duplicates: 5, renumbered: ['s'] });
  const { code, stderr } = await run();
  expect([code, stderr]).toEqual([0, expect.stringContaining('plain copy')]);
  expect(await contentOf(target.client())).toEqual([...COPIED, ...later]);
});

it('names the streams whose ACLs come after their events', async () => {
  const { source, run } = await scene();
  source.append('salaries');
  source.setMetadata('salaries', '{"$acl":{"$r":"payroll"}}');
  for (const flags of [['--dry-run'], ['--events-only'], []]) {
    expect((await run(...flags)).stdout).toContain('stream "salaries" gets its ACL last');
  }
});

it('copies into a cluster that still has an older member', async () => {
  await using cluster = await Scene.open();
  vi.spyOn(cluster.store, 'refusalAtLevel').mockImplementation((level) =>
    level > LEVEL_0_4 ? memberOutdated(2, 'old') : null,
  );
  const { source, move, revisions } = await moving(await serviceOfTest({ pipeline: cluster.pipeline }));
  source.fill('s', 2);
  expect(await move()).toMatchObject({ isPlainCopy: true });
  expect(await revisions('s')).toEqual([0, 1]);
});
