// 0.4.0 refuses the conditions that it does not know, and no release stores them.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { credentials } from '@grpc/grpc-js';
import { expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../src/client/index.ts';
import type { Search } from '../../src/client/index.ts';
import { readFilterMessage } from '../../src/client/read/read-requests.ts';
import { ConsumerGroupsClient, CreateGroupRequest } from '../../src/wire/gen/graveyar/v1/consumer_groups.ts';
import { serviceOfTest } from '../support/grpc/service-of-test.ts';
import { runInProcess } from '../support/processes/in-process.ts';
import { checkOutRelease } from '../support/releases/checkout.ts';
import { take, whileServing } from '../support/releases/run-release.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

it('0.4.0 refuses where, counts and event types', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  await whileServing('d5dd0d9f', { dataDirectory: path }, async ({ address, metricsUrl }) => {
    using client = new GraveyarClient(address);
    await client.append('s', [{ type: 't', data: { n: 1 } }]);
    for (const key of [{ data: 'n' }, { metadata: 'n' }]) {
      const where = { ...key, op: '>', value: 5 } as const;
      // The event meets the released condition, which also makes the read a load.
      const filter: Search = { kind: 'search', data: { key: 'n', value: 1 }, where };
      for (const events of [
        client.readAll({ filter }),
        client.readAll({ filter: { kind: 'search', where } }),
        client.subscribe({ filter }),
      ]) {
        await expect(take(events, 1)).rejects.toThrow('from 0.5.0 on for where');
      }
      await expect(client.groups.create('g', { filter: filter as never })).rejects.toThrow('filter.kind');
      const group = CreateGroupRequest.decode(Buffer.of());
      const all = { filter: readFilterMessage(filter), includeSystem: false };
      const request = { ...group, name: 'g', source: { kind: { $case: 'all', all } } } as const;
      const raw = new ConsumerGroupsClient(address, credentials.createInsecure());
      const refusal = await new Promise((resolve) => raw.createGroup(request, resolve)).finally(() => raw.close());
      expect(String(refusal)).toContain('is possible only in reads and subscriptions');
    }
    for (const command of ['read', 'tail', 'export -', 'read --count', 'types']) {
      const { code, stdout, stderr } = await runInProcess([
        ...command.split(' '),
        '--where',
        'n>5',
        '--address',
        address,
      ]);
      expect([code > 0, stdout, stderr]).toEqual([true, '', expect.stringContaining('from 0.5.0 on')]);
    }
    const routes = ['events?where=has+n', 'events/live?whereMetadata=has+n', 'events/count', 'event-types'];
    const answers = await Promise.all(routes.map((route) => fetch(new URL(`/api/v1/${route}`, metricsUrl))));
    expect(answers.map(({ status }) => status)).toEqual([400, 400, 404, 404]);
  });
});

it('claims no missing field when 0.5.0 answers, and still warns of what it knows', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  await whileServing('5e7bbda1', { dataDirectory: path }, async ({ address }) => {
    using client = new GraveyarClient(address);
    await client.append('s', [{ type: 't', data: { n: '1,5' } }]);
    const { stdout, stderr } = await runInProcess([
      'read',
      '--count',
      '--where',
      'n>1',
      '--where',
      'n!=x,y',
      '--address',
      address,
    ]);
    expect(stdout).toBe('0\n');
    expect(stderr).toMatch(/not a in x,y\nA comparison skips values.*\nno event matches\n$/);
  });
});

it.each(['json', 'parquet'])('warns whenever it continues a %s export with != that 0.5.0 began', async (format) => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const service = await serviceOfTest();
  await service.client().append('s', [{ type: 't', data: { a: 'x!=y' } }]);
  const flags = ['--resume', '--format', format, '--address', service.address];
  const runOld = (words: string[]) =>
    promisify(execFile)(process.execPath, [checkOutRelease('5e7bbda1').main, ...words]);
  for (const [name, begin, condition, warns] of [
    ['old', runOld, 'a!=null', true],
    ['equal', runOld, 'a="x!=y"', false],
    ['new', runInProcess, 'a!=null', false],
  ] as const) {
    const command = ['export', `${path}/${name}`, '--where', condition, ...flags];
    await begin(command);
    for (const { code, stderr } of [await runInProcess(command), await runInProcess(command)]) {
      expect([code, stderr.includes('!= passed over objects')], name).toEqual([0, warns]);
    }
  }
  await runOld(['export', `${path}/new`, '--where', 'a!=null', ...flags]);
});

it.each(['0e67bb42', '24eac4b2'] as const)('%s refuses a query with a field, and the SDK says why', async (release) => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  await whileServing(release, { dataDirectory: path }, async ({ address }) => {
    using client = new GraveyarClient(address);
    await client.append('s', [{ type: 't', data: { n: 1 } }]);
    const query = { items: [{ tags: ['x'] }, { types: ['t'], data: { key: 'n', value: 2 } }] };
    const reason = 'items[1]: names a field, which this server does not know';
    await expect(client.readAll({ filter: { kind: 'query', query } }).toArray()).rejects.toThrow(reason);
    const parts = [{ streamId: 's', events: [{ type: 'u' }] }];
    await expect(client.transaction(parts, { condition: { query } })).rejects.toThrow(reason);
    expect(await client.readStream('s').toArray()).toHaveLength(1);
  });
});
