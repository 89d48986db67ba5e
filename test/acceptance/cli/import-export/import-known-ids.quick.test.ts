// `graveyar import` skips a line for its id only if the store has the same event, or cannot tell.
import { describe, expect, it } from 'vitest';
import { importInto } from '../../../support/client/import-into.ts';
import { eventId } from '../../../support/events.ts';
import { serviceOfTest } from '../../../support/grpc/service-of-test.ts';
import { runInProcess } from '../../../support/processes/in-process.ts';
import { ADMIN, startSecured } from '../../../support/security/secured-service.ts';

const fileOf = (...lines: readonly object[]): string =>
  lines.map((line) => `${JSON.stringify({ stream: 's', type: 't', ...line })}\n`).join('');
const line = (n: number, more: object = {}): object => ({ id: eventId(n), data: n, ...more });

describe.each([[[]], [['--dry-run']]])('with %j', (mode) => {
  it.each([
    ['type', { type: 'other' }],
    ['data', { data: 'masked' }],
    ['metadata', { metadata: {} }],
    ['tags', { tags: ['a'] }],
  ])('a known id with another %s stops the import before any later line', async (field, change) => {
    const target = await serviceOfTest();
    await importInto(target, fileOf(line(0), line(1), line(2)));
    const file = fileOf(line(2), line(3), line(0, change), line(4));
    const { code, stdout, stderr } = await importInto(target, file, ...mode);
    expect(stdout + stderr).toContain(`line 3: revision 0 of stream "s" has the same "id", but differs in "${field}"`);
    expect([code, (await target.client().readAll().toArray()).length]).toEqual([1, 3]);
  });

  it('each of many known events is compared', async () => {
    const target = await serviceOfTest();
    const lines = Array.from({ length: 250 }, (_, n) => line(n, { stream: `s${n % 110}` }));
    await importInto(target, fileOf(...lines));
    const again = await importInto(target, fileOf(...lines), '--json', ...mode);
    expect(JSON.parse(again.stdout)).toMatchObject({ duplicates: 250, notCompared: 0 });
    const changed = fileOf(...lines.with(249, line(249, { stream: 's29', data: 0 })));
    const { stdout, stderr } = await importInto(target, changed, ...mode);
    expect(stdout + stderr).toContain('line 250: revision 2 of stream "s29"');
  });

  it('a link that people wrote differs by its revision', async () => {
    const target = await serviceOfTest();
    const link = (dataText: string): string => fileOf({ id: eventId(1), type: '$>', dataText });
    await importInto(target, link('1@a'));
    expect(await importInto(target, link('1@a'), ...mode)).toMatchObject({ code: 0 });
    expect(await importInto(target, link('2@a'), ...mode)).toMatchObject({ code: 1 });
  });

  it('erased and removed events stay skipped, and are counted', async () => {
    const target = await serviceOfTest();
    const client = target.client();
    await importInto(target, fileOf(line(0), line(1), line(2), line(3)));
    await client.setStreamMetadata('s', { truncateBefore: 1 });
    await client.eraseEvents('s', [1], { reason: 'test' });
    const before = await client.readAll().toArray();
    const file = fileOf(line(0, { data: 9 }), line(1, { data: 9 }), line(2), { id: eventId(3), erased: true });
    const { stdout, stderr } = await importInto(target, file, '--json', ...mode);
    expect(JSON.parse(stdout)).toMatchObject({ events: 4, duplicates: 4, notCompared: 3 });
    expect(stderr).toMatch(/erased in the file, but .*\n.*3 existing events were not compared/);
    expect(await client.readAll().toArray()).toEqual(before);
  });

  it.each(['nothing', 'others'])('events stay skipped, and are counted, for a user who reads %s', async (streams) => {
    const target = await startSecured();
    const { password } = ADMIN;
    await target.as().access.setRole('loader', [
      { actions: ['append'], streams: '*' },
      { actions: [streams === 'others' ? 'read' : 'append'], streams },
    ]);
    await target.as().access.setUser('ann', { password, roles: ['loader'] });
    const run = (file: string, ...flags: string[]) => {
      const args = ['import', '-', '--json', '--address', target.address, '--username', 'ann', ...flags];
      return runInProcess(args, [Buffer.from(file)], { GRAVEYAR_PASSWORD: password });
    };
    await run(fileOf(line(0)));
    const { stdout } = await run(fileOf(line(0, { data: 9 }), line(1)), ...mode);
    expect(JSON.parse(stdout)).toMatchObject({ events: 2, duplicates: 1, notCompared: 1 });
  });

  it('--keep-revisions refuses a known event at another revision', async () => {
    const target = await serviceOfTest();
    await importInto(target, fileOf(line(0)));
    const { code, stdout, stderr } = await importInto(
      target,
      fileOf(line(0, { revision: 1 })),
      '--keep-revisions',
      ...mode,
    );
    expect([code === 0, stdout + stderr]).toEqual([
      false,
      expect.stringMatching(/line 1: revision 0 .* differs in "revision"/),
    ]);
  });

  it('a tombstone for a stream with events in the file is refused', async () => {
    const file = `${fileOf({})}{"stream":"s","streamMetadata":{},"tombstone":true}\n`;
    const { stdout, stderr } = await importInto(await serviceOfTest(), file, ...mode);
    expect(stdout + stderr).toContain('line 2: stream "s" is tombstoned in the file, but exists in this store');
  });
});

it('does not say that the store is empty when a later import fails at once', async () => {
  const target = await serviceOfTest();
  await importInto(target, fileOf(line(0)));
  expect((await importInto(target, fileOf({ type: '' }))).stderr).toMatch(/\nthis run has imported no event\n$/);
});
