// `graveyar query`.
import { expect, it } from 'vitest';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { startSecured } from '../../support/security/secured-service.ts';

const SUM = '.when({ $init: () => 0, sold(sum, e) {\r\nemit("out", "é", sum); return sum + e.data.cents } })';

it('prints results up to a point, follows links, names a bad event, and stores nothing', async () => {
  const service = await serviceOfTest();
  const client = service.client();
  const sold = (cents: number) => [{ type: 'sold', data: { cents } }];
  await client.transaction([{ streamId: 'till-1', events: sold(1), createdAt: Date.UTC(2020, 0, 1) * 1000 }], {
    sequence: true,
  });
  await client.append('till-2', [...sold(2), ...sold(4)]);
  await client.append(
    'links',
    ['1@till-2', '7@till-2', '0@gone'].map((to) => ({ type: '$>', data: Buffer.from(to) })),
  );
  await client.append('bad', [{ type: 'sold' }]);
  const query = (source: string, ...flags: string[]) =>
    runInProcess(
      ['query', '-', '--address', service.address, ...flags],
      [Buffer.from(`\uFEFF${source}${SUM}`, 'utf16le')],
    );

  const partitions = await query('fromCategory("till").foreachStream()');
  expect(partitions.stdout).toBe('{"partition":"till-1","result":1}\n{"partition":"till-2","result":6}\n');
  expect(partitions.stderr).toContain('3 emitted events were not stored');
  expect((await query('fromAll()', '--to-position', '2')).stdout).toBe('3\n');
  expect((await query('fromAll()', '--to-time', '2020-01-01T00:00:00Z', '--emitted')).stdout).toBe(
    '{"stream":"out","type":"é","data":0}\n',
  );
  expect((await query('fromStreams("links", "none")')).stdout).toBe('4\n');
  const failed = await query('fromAll()');
  expect([failed.code, failed.stdout]).toEqual([1, '']);
  expect(failed.stderr).toContain('failed at event 0 of "bad" (position 6): line 2: TypeError');
  expect(await Array.fromAsync(client.readAll({ includeSystem: true }))).toHaveLength(7);
});

it('refuses a stream that the user may not read, instead of answering without it', async () => {
  const service = await startSecured();
  await service.as().access.setRole('own', [{ actions: ['read'], streams: 'own' }]);
  await service.as().access.setUser('ann', { password: 'password 1', roles: ['own'] });
  const args = ['query', '-', '--address', service.address, '--username', 'ann'];
  const { stderr } = await runInProcess(args, [Buffer.from(`fromStreams("own", "other")${SUM}`)], {
    GRAVEYAR_PASSWORD: 'password 1',
  });
  expect(stderr).toMatch(/needs the action "read" on .*other/);
});
