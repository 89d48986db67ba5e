// Secrets that are missing or broken: members start, the status names them, and a repair arrives.
import { beforeEach, describe, expect, it } from 'vitest';
import type { ClusterSpecInput } from '../../../../operator/api/cluster-spec.ts';
import type { GraveyarCluster } from '../../../../operator/api/graveyar-cluster.ts';
import { ApiError } from '../../../../operator/kubernetes/api-error.ts';
import type { Secret } from '../../../../operator/observe/kinds.ts';
import { readAuthorities } from '../../../../operator/observe/members/member-authorities.ts';
import { OptionalSecrets, VARIABLE_BYTES_MAX } from '../../../../operator/observe/optional-secrets.ts';
import { podTemplate, templateHash } from '../../../../operator/resources/pod-template.ts';
import { ManualClock } from '../../../support/manual-clock.ts';
import { clusterWith } from '../../../support/operator/cluster-specs.ts';
import { ScriptedApi } from '../../../support/operator/scripted-api.ts';
import { testTls } from '../../../support/test-certificate.ts';

type Spec = Partial<ClusterSpecInput>;

const limits = { signal: new AbortController().signal };
const NAME = 'late';
const TARGET = 's3://backups';
const COMPLETE = { AWS_ACCESS_KEY_ID: 'a', AWS_SECRET_ACCESS_KEY: 'b', key: 'c', 'ca.crt': testTls.cert };
const CREDENTIALS: Spec = { backup: { target: TARGET, credentialsSecretName: NAME } };
const VARIABLES: Spec[] = [
  CREDENTIALS,
  { env: [{ name: 'A', valueFrom: { secretKeyRef: { name: NAME, key: 'AWS_ACCESS_KEY_ID' } } }] },
  { envFrom: [{ secretRef: { name: NAME } }] },
];
const volumes = [{ name: 'a', secret: { secretName: NAME } }];
const READ_AT_START: Spec[] = [
  ...VARIABLES,
  { backup: { target: TARGET, authoritySecretName: NAME } },
  { volumes, volumeMounts: [{ name: 'a', mountPath: '/a', subPath: 'key' }] },
];
const FOLLOWED: Spec[] = [
  { backup: { target: TARGET, encryptionSecretName: NAME } },
  { volumes },
  { volumes: [{ name: 'a', projected: { sources: [{ secret: { name: NAME } }] } }] },
];

let api: ScriptedApi;
let cluster: GraveyarCluster;
beforeEach(() => {
  api = new ScriptedApi();
});

function put(contents: Record<string, string | Buffer>): void {
  const entries = Object.entries(contents).map(([key, value]) => [key, Buffer.from(value).toString('base64')] as const);
  const secret: Secret = { data: Object.fromEntries(entries) };
  api.objects.set(`shop/${NAME}`, secret);
}

/** Records the status, and resolves to the messages. By default, the operator remembers nothing. */
async function check(secrets = new OptionalSecrets(api, new ManualClock())): Promise<string> {
  const { status, unusable } = await secrets.of(cluster, limits);
  cluster = { ...cluster, status };
  return unusable.map(({ message }) => message).join();
}

/** Whether the pod's references to the Secret are optional. */
function references(): Set<unknown> {
  const found = new Set<unknown>();
  JSON.stringify(podTemplate(cluster, 'orders-1'), (_, part: Record<string, unknown> | undefined) => {
    if ((part?.['secretName'] ?? part?.['name']) === NAME) found.add(part?.['optional']);
    return part;
  });
  return found;
}

it.each([...READ_AT_START, ...FOLLOWED])('members start without the Secret of %j, and get it later', async (spec) => {
  cluster = clusterWith(spec);
  expect(await check()).toMatch(/^Secret late \(.+\) does not exist$/);
  expect(references()).toEqual(new Set([true]));
  const without = templateHash(cluster);
  put(COMPLETE);
  expect(await check()).toBe('');
  const repaired = templateHash(cluster);
  expect(repaired !== without).toBe(READ_AT_START.includes(spec));
  await check();
  api.objects.clear();
  await check();
  expect(templateHash(cluster)).toBe(repaired);
});

describe.each(VARIABLES)('the variables of %j', (spec) => {
  it.each([
    ['is UTF-16', Buffer.from('key', 'utf16le')],
    ['is no text', Buffer.from([0xff])],
    ['is too long', Buffer.alloc(VARIABLE_BYTES_MAX + 1, 'a')],
  ])('are withheld while a value %s', async (_, value) => {
    cluster = clusterWith(spec);
    put({ ...COMPLETE, AWS_ACCESS_KEY_ID: value });
    expect(await check()).toContain('UTF-8 text of at most 127 KiB in AWS_ACCESS_KEY_ID');
    expect(references().size).toBe(0);
    put({ ...COMPLETE, AWS_ACCESS_KEY_ID: 'a'.repeat(VARIABLE_BYTES_MAX) });
    expect(await check()).toBe('');
    expect(references().size).toBe(1);
  });
});

it('names a missing key and a broken authority, and notices the repair after five seconds', async () => {
  const clock = new ManualClock();
  const secrets = new OptionalSecrets(api, clock);
  cluster = clusterWith({ backup: { target: TARGET, credentialsSecretName: NAME, authoritySecretName: NAME } });
  put({ AWS_ACCESS_KEY_ID: 'a', 'ca.crt': 'none' });
  await check(secrets);
  put(COMPLETE);
  clock.advance(4_999);
  expect(await check(secrets)).toMatch(/no key "AWS_SECRET_ACCESS_KEY".*no certificate in ca.crt/);
  clock.advance(1);
  expect(await check(secrets)).toBe('');
});

it.each([true, false])('leaves a reference with optional=%s to Kubernetes', async (optional) => {
  cluster = clusterWith({ envFrom: [{ secretRef: { name: NAME, optional } }] });
  expect(await check()).toBe('');
  expect(references()).toEqual(new Set([optional]));
});

it.each([true, false])('restarts no member because the API server fails (the Secret exists: %s)', async (exists) => {
  cluster = clusterWith(CREDENTIALS);
  const hash = templateHash(cluster);
  if (exists) put(COMPLETE);
  for (const failure of [null, new ApiError('UNAVAILABLE', 'away'), null]) {
    api.failure = failure;
    await check();
    expect(templateHash(cluster)).toBe(hash);
  }
});

it('needs no right to these Secrets', async () => {
  cluster = clusterWith(CREDENTIALS);
  api.failure = new ApiError('FORBIDDEN', 'no right');
  expect(await check()).toBe('');
});

it('does not move members to a certificate without its key', async () => {
  const status = { tls: { secrets: { client: 'old' } } };
  cluster = { ...clusterWith({ tls: { client: { secretName: NAME } } }), status };
  const found = async (): Promise<unknown> => (await readAuthorities(api, cluster, limits)).get(NAME);
  put({ 'ca.crt': testTls.cert, 'tls.crt': testTls.cert });
  expect(await found()).toEqual({ error: expect.stringContaining('shop/late has no usable tls.crt') as unknown });
  put({ 'ca.crt': testTls.cert, 'tls.crt': testTls.cert, 'tls.key': testTls.key });
  expect(await found()).not.toHaveProperty('error');
});

it('a Secret for Azure needs one of its keys', async () => {
  cluster = clusterWith({ backup: { target: 'azure://shop/backups', credentialsSecretName: NAME } });
  put(COMPLETE);
  expect(await check()).toContain('needs one of the keys AZURE_STORAGE_CONNECTION_STRING');
  put({ AZURE_STORAGE_SAS_TOKEN: 'sig=a' });
  expect(await check()).toBe('');
});
