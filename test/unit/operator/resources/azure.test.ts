// A backup on Azure: what pods get, and what the operator refuses.
import { expect, it } from 'vitest';
import { validCluster } from '../../../../operator/resources/additions/valid-spec.ts';
import { withChartValueNames } from '../../../../operator/resources/archive-advice.ts';
import { clusterWith } from '../../../support/operator/cluster-specs.ts';
import { podOf } from '../../../support/operator/every-cluster.ts';

const backup = { target: 'azure://shop/backups/orders', credentialsSecretName: 'azure' };

it('a pod gets each key that the Secret may have, and advice names the Secret', () => {
  const keys = podOf(clusterWith({ backup }), 'orders-1').container.env?.flatMap(
    (one) => one.valueFrom?.secretKeyRef ?? [],
  );
  const names = ['CONNECTION_STRING', 'KEY', 'SAS_TOKEN'].map((name) => `AZURE_STORAGE_${name}`);
  expect(keys).toEqual(names.map((key) => ({ name: 'azure', key, optional: true })));
  const advice = `set ${names[0]}, ${names[1]} or ${names[2]}`;
  expect(withChartValueNames(advice, 'backup', backup)).toBe(
    `${advice} in Secret azure (backup.credentialsSecretName)`,
  );
});

it('a region, with which no server would start, is refused', () => {
  expect(() => validCluster(clusterWith({ backup: { ...backup, region: 'a' } }))).toThrow(
    'backup.region is only for S3',
  );
});
