// TLS and users are turned on for a running cluster, its authority is replaced, and its members
// move to a certificate of the user, while clients append: no append fails. Members are real
// processes; certificates and passwords come from the operator.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { createAuthority, issueCertificate } from '../../../src/runtime/certificates/issue-certificate.ts';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { ClientOptions } from '../../../src/client/index.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import type { Clock } from '../../../src/lib/clock.ts';
import { RELOAD_MILLIS } from '../../../src/runtime/net/tls/tls-files.ts';
import { startOperatedCluster } from '../../support/operator/operated-cluster.ts';
import type { OperatedCluster } from '../../support/operator/operated-cluster.ts';
import '../../support/processes/fast-rotation.ts';

/** The first run also builds the API server. */
const BUILD_MILLIS = 45 * 60_000;
const SETTLE_MILLIS = 300_000;
const FAST_ROTATION = new URL('../../support/processes/fast-rotation.ts', import.meta.url).href;
const SECRETS = '/api/v1/namespaces/secure/secrets';
const MEMBERS = 3;
const soon = { timeout: SETTLE_MILLIS, interval: 100 } as const;

let setup: OperatedCluster;

beforeAll(async () => {
  setup = await startOperatedCluster('secure', '127.77.9', [FAST_ROTATION]);
}, BUILD_MILLIS);

afterAll(() => setup.stop(), 120_000);

/** Waits until all members run with this mode, and everything is settled. */
async function settled(security: string | undefined): Promise<void> {
  const missing = async (): Promise<string | null> => {
    const now = (await setup.cluster.get())?.status?.security;
    return now === security ? setup.cluster.unsettled() : `status.security is ${String(now)}`;
  };
  await expect.poll(missing, soon).toBeNull();
}

/** Reads TLS files a hundred times as often, because the rotation is fast too. */
const clock: Clock = {
  ...systemClock,
  setTimer: (millis, callback) => systemClock.setTimer(millis === RELOAD_MILLIS ? millis / 100 : millis, callback),
};

function mounted(volume: string, key: string): string {
  return join(setup.node.secretsOf('foo-1-0'), volume, key);
}

function open(options: ClientOptions = {}): GraveyarClient {
  const addresses = ['foo-1-0', 'foo-2-0', 'foo-3-0'].map((pod) => `${setup.node.addressOf(pod)}:4000`);
  return new GraveyarClient(addresses, { discover: false, clock, ...options });
}

/** What applications need, from the Secrets. */
function secured(): ClientOptions {
  const credentials = { username: 'admin', password: readFileSync(mounted('admin', 'password'), 'utf8') };
  return { tls: { caFile: mounted('client-tls', 'ca.crt'), serverName: 'localhost' }, credentials };
}

/** Appends until the returned function is called, which resolves to the number of appends. */
function appending(options?: ClientOptions): () => Promise<number> {
  const client = open(options);
  let isStopped = false;
  const run = async (): Promise<number> => {
    let count = 0;
    for (; !isStopped; count++) await client.append('orders', [{ type: 'placed' }]);
    return count;
  };
  const running = run().finally(() => client.close());
  running.catch(() => undefined);
  return () => {
    isStopped = true;
    return running;
  };
}

it('are turned on in two rolling updates, and not at once', { timeout: 3 * SETTLE_MILLIS }, async () => {
  const { cluster } = setup;
  await cluster.create(MEMBERS);
  await settled(undefined);
  const stopPlain = appending();
  await expect(cluster.change({ security: { mode: 'Required' } })).rejects.toThrow('set it to Preferred');
  await cluster.change({ security: { mode: 'Preferred' } });
  await settled('Preferred');

  const stopSecured = appending(secured());
  expect(await stopPlain()).toBeGreaterThan(0);
  await cluster.change({ security: { mode: 'Required' } });
  await settled('Required');
  expect(await stopSecured()).toBeGreaterThan(0);

  const { tls = {} } = secured();
  const refused: [string, ClientOptions, RegExp][] = [
    ['without TLS', { connectMillis: 1 }, /^(?:Unavailable|DeadlineExceeded)Error$/],
    ['without a user', { tls }, /^UnauthenticatedError$/],
    [
      'with a wrong password',
      { tls, credentials: { username: 'admin', password: 'wrong horse' } },
      /^UnauthenticatedError$/,
    ],
  ];
  for (const [what, options, name] of refused) {
    const stranger = open({ ...options, deadlineMillis: 5_000 });
    await expect(stranger.append('orders', [{ type: 'placed' }]), what).rejects.toMatchObject({
      name: expect.stringMatching(name) as unknown,
    });
    stranger.close();
  }
});

it('use another authority after its Secret was deleted', { timeout: 2 * SETTLE_MILLIS }, async () => {
  const authorities = (): string[] => readFileSync(mounted('client-tls', 'ca.crt'), 'utf8').split(/(?<=END .*\n)/);
  const [old] = authorities();
  const stop = appending(secured());
  await setup.plane.api.delete(`${SECRETS}/foo-authority`);
  await expect.poll(() => authorities().length, soon).toBe(2);
  expect(authorities()[1]).toBe(old);
  const [next = ''] = authorities();
  // It trusts only the new one, so it can append once the members present its certificates.
  const modern = open({ ...secured(), tls: { ca: Buffer.from(next), serverName: 'localhost' }, deadlineMillis: 2_000 });
  const accepts = (): Promise<boolean> =>
    modern.append('orders', [{ type: 'placed' }]).then(
      () => true,
      () => false,
    );
  await expect.poll(accepts, soon).toBe(true);
  modern.close();
  expect(await stop()).toBeGreaterThan(0);
  await settled('Required');
});

it('move to a certificate of another authority', { timeout: 2 * SETTLE_MILLIS }, async () => {
  const { cluster, plane } = setup;
  const stop = appending(secured());
  await cluster.change({ tls: { peers: { secretName: 'company' } } });
  await expect.poll(() => cluster.unsettled(), soon).toContain('Secret secure/company cannot be read');

  const period = { from: new Date(Date.now() - 3_600_000), until: new Date(Date.now() + 3_600_000) };
  const authority = createAuthority({ name: 'company', ...period });
  const subject = { name: 'foo', hosts: ['*.foo-peers.secure.svc'], purposes: ['server', 'client'] as const };
  const { certificate, key } = issueCertificate(authority, { ...subject, ...period });
  const stringData = { 'tls.crt': certificate, 'tls.key': key, 'ca.crt': authority.certificate };
  await plane.api.create(SECRETS, { metadata: { name: 'company' }, stringData });
  await settled('Required');
  expect((await cluster.get())?.status?.tls).toEqual({ secrets: { client: 'foo-tls', peers: 'company' } });
  expect(readFileSync(mounted('peer-tls', 'tls.crt'), 'utf8')).toBe(certificate);
  expect(await stop()).toBeGreaterThan(0);
});

it('have Secrets that follow the policy of the volumes', { timeout: SETTLE_MILLIS }, async () => {
  const owners = async (): Promise<unknown[]> => {
    const own = await setup.plane.api.list(`${SECRETS}?labelSelector=graveyar.dev/cluster`);
    return own.flatMap(({ metadata }) => ('ownerReferences' in metadata ? [metadata.ownerReferences] : []));
  };
  expect(await owners()).toHaveLength(4);
  await setup.cluster.change({ storage: { whenDeleted: 'Retain' } });
  await settled('Required');
  expect(await owners()).toEqual([]);
});

it('admit clients without a user again in the mode Preferred', { timeout: SETTLE_MILLIS }, async () => {
  await setup.cluster.change({ security: { mode: 'Preferred' } });
  await settled('Preferred');
  expect(await appending()()).toBe(1);
});
