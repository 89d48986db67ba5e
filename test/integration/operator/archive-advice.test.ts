// The real errors of archives reach the status in the words of the chart's values.
import { expect, it } from 'vitest';
import { observePod } from '../../../operator/observe/observe-stateful-set.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { errorMessage } from '../../../src/lib/error-message.ts';
import { readKeyFile } from '../../../src/backup/format/encryption.ts';
import { openArchive, openOrCreateArchive } from '../../../src/backup/open-archive.ts';
import { s3Requests } from '../../../src/backup/targets/s3-requests.ts';
import { memoryTarget } from '../../support/backup/memory-target.ts';
import { clusterWith } from '../../support/operator/cluster-specs.ts';

const fromBackup = { target: 's3://b', credentialsSecretName: 's3', encryptionSecretName: 'old-key' };

async function openWithoutKey(lineage: string): Promise<unknown> {
  const target = memoryTarget(new Map());
  await openOrCreateArchive(target, { clusterId: 'c', lineage: 'a', ancestors: [] }, Buffer.alloc(32));
  return openArchive(target, { lineage, key: null });
}

function requestThatFails(error: object): Promise<unknown> {
  const ask = s3Requests('s3://b', 'b', { clock: systemClock, signal: new AbortController().signal, environment: {} });
  return ask('list', 0, () => Promise.reject(Object.assign(new Error('refused'), error)));
}

it.each<[string, () => Promise<unknown>]>([
  ['bootstrap.fromBackup.lineage', () => openWithoutKey('b')],
  ['bootstrap.fromBackup.encryptionSecretName', () => openWithoutKey('a')],
  ['Secret old-key', () => readKeyFile('/etc/graveyar/restore-encryption/key')],
  ['Secret s3', () => requestThatFails({ name: 'CredentialsProviderError' })],
  ['bootstrap.fromBackup.region', () => requestThatFails({ message: 'Region is missing' })],
])('a failed restore names %s, and no flag', async (advice, fail) => {
  const message = await fail().then(() => '', errorMessage);
  const initContainerStatuses = [{ name: 'restore', state: { terminated: { exitCode: 2, message } } }];
  const pod = { spec: { nodeName: 'node' }, status: { initContainerStatuses } };
  const { error } = observePod(clusterWith({ bootstrap: { fromBackup } }), pod, undefined);
  expect(error).toContain(advice);
  expect(error).not.toMatch(/--[a-z]|AWS_PROFILE|AWS_REGION/);
});
