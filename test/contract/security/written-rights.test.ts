// Rights are never wider than they were written, and no omission takes a restriction away.
import { describe, expect, it } from 'vitest';
import { PermissionDeniedError } from '../../../src/client/index.ts';
import { encodeChange } from '../../../src/security/access-events.ts';
import { parseGrant, printGrant } from '../../../src/security/grant-text.ts';
import { ADMIN, startSecured } from '../../support/security/secured-service.ts';
import { basic } from '../../support/web/api-client.ts';
import { webOfTest } from '../../support/web/web-of-test.ts';

const ANN = { username: 'ann', password: 'password 1' };

async function scene() {
  const service = await startSecured();
  const admin = service.as();
  await admin.access.setUser('ann', { password: ANN.password, roles: ['reader'] });
  return { service, admin, ann: service.as(ANN) };
}

it('a change of metadata removes an ACL only if it says so', async () => {
  const { service, admin, ann } = await scene();
  await admin.append('salaries', [{ type: 'paid' }]);
  await admin.setStreamMetadata('salaries', { acl: { read: ['payroll'] } });
  const refusal = { field: 'metadata.acl', message: expect.stringContaining('would remove the ACL') as unknown };
  await expect(admin.setStreamMetadata('salaries', { maxCount: 9 })).rejects.toMatchObject(refusal);
  const { port } = await webOfTest(service);
  const request = { method: 'PUT', body: '{"metadata":{"maxCount":9,"acl":null}}', headers: basic(ADMIN) };
  expect((await fetch(`http://127.0.0.1:${port}/api/v1/streams/salaries/metadata`, request)).status).toBe(400);
  await admin.deleteStream('salaries');
  await expect(admin.setStreamMetadata('salaries', {})).rejects.toMatchObject(refusal);
  await admin.append('salaries', [{ type: 'paid' }]);
  await expect(ann.readStream('salaries').toArray()).rejects.toThrow(PermissionDeniedError);

  await admin.setStreamMetadata('salaries', { maxCount: 9, acl: {} });
  expect((await admin.streamMetadata('salaries')).metadata).toEqual({ maxCount: 9 });
  await admin.setStreamMetadata('salaries', { maxCount: 8 });
  expect(await ann.readStream('salaries').toArray()).toHaveLength(1);
});

it.each([
  ['$settings', '{"$userStreamAcl":{"$r":"support","$w":[],"$mr":[],"$mw":[]}}', '$userStreamAcl: lacks $d;'],
  ['$settings', '{"$systemStreamAcl":{"$r":"support"}}', 'lacks $r, $w, $d, $mr, $mw'],
])('a default ACL of %s is refused if it omits a restriction: %s', async (stream, document, message) => {
  const { admin } = await scene();
  await expect(admin.access.setDefaultAcl(stream, document)).rejects.toThrow(message);
  expect(await admin.access.defaultAcl()).toEqual([]);
});

describe('an action on the cluster', () => {
  const limited = { actions: ['read', 'full-backup'], streams: 'acme-*' } as const;

  it('takes only the pattern *', async () => {
    const { admin } = await scene();
    await expect(admin.access.setRole('acme', [limited])).rejects.toThrow('cannot limit full-backup');
    await admin.access.setRole('acme', [{ ...limited, streams: '*' }]);
    await expect(admin.access.setRole('acme', [limited])).rejects.toThrow('cannot limit full-backup');
  });

  it('keeps a pattern that an earlier release has stored, while other grants change', async () => {
    const { service, admin } = await scene();
    const events = [encodeChange({ kind: 'role', value: { name: 'acme', grants: [limited] } }, null)];
    const part = { streamId: '$roles', events, expectedVersion: { kind: 'any' } } as const;
    await service.pipeline.append({ streams: [part], condition: null }, new AbortController().signal);
    await admin.access.setRole('acme', [{ ...limited, actions: ['full-backup'] }]);
    await expect(admin.access.setRole('acme', [{ ...limited, actions: ['users'] }])).rejects.toThrow('limit users');
  });
});

describe('a written grant', () => {
  it.each([
    ['read, append', 'names no streams'],
    ['read,full-backup', 'names no streams'],
    ['read on orders-1, orders-2', 'has a list of streams'],
    ['read on orders-1,orders-*', 'has a list of streams'],
  ])('is refused: %s', (text, reason) => {
    expect(parseGrant(text)).toContain(reason);
  });

  it('needs no streams for actions on the cluster', () => {
    expect(parseGrant('cluster-read,users')).toEqual({ actions: ['cluster-read', 'users'], streams: '*' });
  });

  it.each(['orders-*', 'Doe, Jo', '"quoted"', 'lights on off'])('reads back as it was printed: %s', (streams) => {
    const grant = { actions: ['read', 'append'], streams };
    expect(parseGrant(printGrant(grant))).toEqual(grant);
  });
});
