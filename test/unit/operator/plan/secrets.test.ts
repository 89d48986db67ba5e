// When the Secrets of a cluster are written: both sides of every limit.
import { describe, expect, it } from 'vitest';
import {
  AUTHORITY_MILLIS,
  CERTIFICATE_MILLIS,
  lacksSecrets,
  secretTasks,
  trustedAuthorityIds,
} from '../../../../operator/plan/secrets.ts';
import type { ObservedAuthority, ObservedSecrets } from '../../../../operator/plan/secrets.ts';
import type { Observed } from '../../../../operator/plan/observed.ts';
import { plan } from '../../../../operator/plan/plan.ts';
import { observedScene } from '../../../stress/simulation/operator/scene.ts';

const DAY = 24 * 3_600_000;
const YEAR = 365 * DAY;
const HOSTS = ['localhost', 'orders-rw'];
const authority: ObservedAuthority = { id: 'now', from: 0, until: AUTHORITY_MILLIS };
const old: ObservedAuthority = { id: 'old', from: -YEAR, until: YEAR };
const complete: ObservedSecrets = {
  authority,
  ownsAuthority: true,
  certificate: { from: 0, until: CERTIFICATE_MILLIS, hosts: HOSTS, isCurrent: true },
  trusted: [authority],
  hasPassword: true,
  passwordError: null,
  hasToken: true,
  foreign: [],
  haveCurrentOwners: true,
  haveMetadata: true,
};

describe('the tasks', () => {
  const half = CERTIFICATE_MILLIS / 2;
  const certificate = { from: 0, until: CERTIFICATE_MILLIS, hosts: HOSTS, isCurrent: true };
  const lasting = { ...certificate, until: 100 * YEAR };
  it.each<[string, Partial<ObservedSecrets>, number, string[]]>([
    ['nothing', {}, 0, []],
    ['a missing authority', { authority: null }, 0, ['create-authority', 'issue-certificate']],
    ['a missing certificate', { certificate: null }, 0, ['issue-certificate']],
    [
      'a certificate of another authority',
      { certificate: { ...certificate, isCurrent: false } },
      0,
      ['issue-certificate'],
    ],
    ['another host', { certificate: { ...certificate, hosts: ['localhost'] } }, 0, ['issue-certificate']],
    ['a host too many', { certificate: { ...certificate, hosts: [...HOSTS, 'x'] } }, 0, ['issue-certificate']],
    ['hosts in another order', { certificate: { ...certificate, hosts: HOSTS.toReversed() } }, 0, []],
    ['a certificate just before half of its time', {}, half - 1, []],
    ['a certificate after half of its time', {}, half, ['issue-certificate']],
    ['an authority with a year left', { certificate: lasting }, AUTHORITY_MILLIS - YEAR, []],
    [
      'an authority with less than a year left',
      { certificate: lasting },
      AUTHORITY_MILLIS - YEAR + 1,
      ['renew-authority', 'write-bundle'],
    ],
    ['such an authority of the user', { certificate: lasting, ownsAuthority: false }, AUTHORITY_MILLIS - 1, []],
    ['an expired authority', {}, AUTHORITY_MILLIS, ['renew-authority', 'issue-certificate']],
    [
      'an expired authority of the user',
      { certificate: lasting, ownsAuthority: false },
      AUTHORITY_MILLIS,
      ['create-authority', 'issue-certificate'],
    ],
    ['a certificate that has not begun', { certificate: { ...certificate, from: 1 } }, 0, ['issue-certificate']],
    [
      'an authority that has not begun',
      { authority: { ...authority, from: 1 } },
      0,
      ['renew-authority', 'write-bundle'],
    ],
    ['a future authority of the user', { authority: { ...authority, from: 1 }, ownsAuthority: false }, 0, []],
    ['an old authority in the bundle, within a day', { trusted: [authority, old] }, DAY - 1, []],
    ['an old authority in the bundle, after a day', { trusted: [authority, old] }, DAY, ['write-bundle']],
    ['a bundle without the authority', { trusted: [old] }, 0, ['write-bundle']],
    ['a missing password', { hasPassword: false }, 0, ['create-password']],
    ['a missing token', { hasToken: false }, 0, ['create-token']],
  ])('for %s', (_, secrets, now, tasks) => {
    expect(secretTasks({ ...complete, ...secrets }, HOSTS, now)).toEqual(tasks);
  });

  it('are only those for password and token if the certificates are given', () => {
    const none = { ...complete, authority: null, certificate: null, trusted: [] };
    expect(secretTasks(none, null, 0)).toEqual([]);
    expect(secretTasks({ ...none, hasToken: false }, null, 0)).toEqual(['create-token']);
  });
});

it('an old authority is trusted for a day, unless it has expired', () => {
  expect(trustedAuthorityIds(authority, [old, authority], DAY - 1)).toEqual(['now', 'old']);
  expect(trustedAuthorityIds(authority, [{ ...old, until: DAY - 1 }], DAY - 1)).toEqual(['now']);
  expect(trustedAuthorityIds(authority, [old], DAY)).toEqual(['now']);
});

describe('while a Secret is missing that pods mount', () => {
  it.each<[string, Partial<ObservedSecrets>, boolean]>([
    ['none', {}, false],
    ['the authority', { authority: null }, false],
    ['the certificate', { certificate: null }, true],
    ['the password', { hasPassword: false }, true],
    ['the token', { hasToken: false }, true],
  ])('(%s)', (_, secrets, isLacking) => {
    expect(lacksSecrets({ ...complete, ...secrets }, HOSTS)).toBe(isLacking);
  });

  it('the plan writes it and takes no step', () => {
    const outdated = { statefulSet: { templateHash: 'old' }, pod: { templateHash: 'old' } };
    const members = [1, 2, 3].map((number) => ({ number, ...outdated }));
    const scene = (lacks: boolean) =>
      plan(observedScene({ members, observed: { lacksSecrets: lacks, secretTasks: ['create-token'] } }));
    expect(scene(true)).toMatchObject({ step: null, maintenance: [{ kind: 'write-secrets' }] });
    expect(scene(false).step).not.toBeNull();
  });
});

it('a cluster is not settled before its Secrets follow the policy, and degraded by a wrong one', () => {
  const members = [1, 2, 3].map((number) => ({ number }));
  const reasons = (observed: Partial<Observed>): string[] =>
    plan(observedScene({ members, observed })).status.conditions?.map(({ reason }) => reason) ?? [];
  expect(reasons({})).toContain('Settled');
  expect(reasons({ secretTasks: ['set-owners'] })).not.toContain('Settled');
  expect(reasons({ secretProblem: { reason: 'SecretConflict', message: '' } })).toContain('SecretConflict');
});

describe('status.security', () => {
  const members = [1, 2, 3].map((number) => ({ number }));
  const outdated = [{ number: 1, pod: { templateHash: 'old' } }, { number: 2 }, { number: 3 }];
  const status = { clusterId: 'c', security: 'Preferred' as const };
  it.each([
    ['is set when all members run with the mode', members, 'Preferred', {}, 'Preferred'],
    ['is not set before', outdated, 'Preferred', {}, undefined],
    ['stays during another rolling update', outdated, 'Preferred', status, 'Preferred'],
    ['is removed when the spec asks for another mode', outdated, 'Required', status, undefined],
    ['is not set without security', members, 'Disabled', status, undefined],
  ] as const)('%s', (_, all, security, before, expected) => {
    const observed = observedScene({ members: all, resource: { security } });
    const { resource } = observed;
    const made = plan({ ...observed, resource: { ...resource, status: { ...resource.status, ...before } } });
    expect(made.status.security).toBe(expected);
  });
});
