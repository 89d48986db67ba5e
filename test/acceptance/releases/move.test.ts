// Releases before 0.5.0 copied a source without the record of a move, and renumbered its streams.
import { expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { moving } from '../../support/kurrent/moving.ts';
import { DELETION, SourceServer } from '../../support/kurrent/source-server.ts';
import { MAIN, runGraveyar } from '../../support/processes/server-process.ts';
import { checkOutRelease, LAST_RELEASE } from '../../support/releases/checkout.ts';
import { whileServing } from '../../support/releases/run-release.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const RELEASE = 'd5dd0d9f';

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

it.each(['began', 'finished'])('leaves a copy that 0.4.0 %s to the command of 0.8.0', async (stage) => {
  const { path: dataDirectory, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const source = new SourceServer();
  const { url } = await source.listen();
  fill(source);
  const run = (main: string, address: string, ...flags: string[]) =>
    runGraveyar(['import', '--from', url, '--address', address, ...flags], { main });
  await whileServing(RELEASE, { dataDirectory }, async ({ address }) => {
    const flags = stage === 'began' ? ['--events-only'] : [];
    expect(await run(checkOutRelease(RELEASE).main, address, ...flags)).toMatchObject({ code: 0 });
  });
  const later = stage === 'began' ? [`2@s ${source.append('s').data}`] : [];

  await whileServing(null, { dataDirectory }, async ({ address }) => {
    using client = new GraveyarClient(address);
    const before = await client.readAll({ includeSystem: true }).toArray();
    const { code, stderr } = await run(MAIN, address);
    expect([code, stderr]).toEqual([1, expect.stringContaining('this store is not new')]);
    expect(await client.readAll({ includeSystem: true }).toArray()).toEqual(before);

    expect(await run(checkOutRelease(LAST_RELEASE).main, address)).toMatchObject({ code: 0 });
    const events = await Array.fromAsync(client.readAll(), (one) => `${one.revision}@${one.streamId} ${one.text()}`);
    expect(events).toEqual(['1@s {"n":4}', '0@links 1@s', ...later]);
    expect(await client.serverProjections.get('p')).toMatchObject({ status: 'stopped' });
  });
});

it('completes a move that the command of 0.8.0 began', async () => {
  const { source, member, target, move, revisions } = await moving();
  fill(source);
  const begun = ['import', '--from', member.url, '--address', target.address, '--events-only'];
  expect(await runGraveyar(begun, { main: checkOutRelease(LAST_RELEASE).main })).toMatchObject({ code: 0 });
  source.append('s');
  expect(await move()).toMatchObject({ isComplete: true, differences: 0 });
  expect(await revisions('s')).toEqual([3, 4]);
});
