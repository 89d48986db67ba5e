// A consumer group on a stream with the name of one of KurrentDB's views says what was meant.
import { expect, it } from 'vitest';
import { groupAdapter } from '../../../operator/declared/objects/group-adapter.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { ADMIN } from '../../support/security/secured-service.ts';
import { basic } from '../../support/web/api-client.ts';
import { webOfTest } from '../../support/web/web-of-test.ts';
import { SECRET } from '../../support/webhooks/verify.ts';
import { webhookScene } from '../../support/webhooks/webhook-scene.ts';

it.each([
  ['$ce-order', '--stream-prefix order-'],
  ['$et-was paid', "--type 'was paid'"],
  ['$all', 'without --stream'],
])('warns of %s in the CLI, the SDK and the operator', async (stream, flag) => {
  const service = await serviceOfTest();
  const advice: unknown = expect.stringContaining(flag);
  const groups = (...words: string[]) => runInProcess(['groups', ...words, '--address', service.address]);
  expect(await groups('create', 'g', '--stream', stream)).toMatchObject({
    code: 0,
    stdout: 'created: g\n',
    stderr: advice,
  });
  expect([await groups('show', 'g'), await groups('list')]).toMatchObject([{ stdout: advice }, { stdout: advice }]);

  const warnings: string[] = [];
  const client = service.client({ onWarning: (warning) => void warnings.push(warning) });
  await client.groups.ensure('g', { stream });
  await client.groups.create('plain', { stream: stream.slice(1) });
  expect(warnings).toEqual([advice]);
  expect(await groupAdapter.find({ client, name: 'g', call: () => ({}) })).toMatchObject({ warnings });
});

it('warns over HTTP, also of a webhook', async () => {
  const { service, receiver } = await webhookScene();
  const api = (await webOfTest(service)).api.with(basic(ADMIN));
  const source = { streamId: '$et-paid' };
  const warning = { sourceWarning: expect.stringMatching(/ordinary stream.*--type paid/) as unknown };
  expect(await api.ok('POST /groups', { name: 'g', delayedSource: source, settings: { delayMillis: 1 } })).toEqual(
    warning,
  );
  expect(await api.ok('GET /groups/g')).toMatchObject({ group: warning });
  const webhook = { url: receiver.url, secret: SECRET };
  expect(await api.ok('POST /webhooks', { group: { name: 'h', source }, webhook })).toEqual(warning);
  expect(await api.ok('POST /groups', { name: 'plain', source: { streamId: 'paid' } })).toEqual({});
});
