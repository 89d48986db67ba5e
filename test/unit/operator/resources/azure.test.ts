// A backup on Azure: what pods get, and when the operator holds the target back.
import { describe, expect, it } from 'vitest';
import { heldBack, validCluster, withLastValidSpec } from '../../../../operator/resources/additions/valid-spec.ts';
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

describe('a change from S3 to Azure', () => {
  const status = withLastValidSpec({ clusterId: 'c' }, clusterWith({ backup: { target: 's3://b' } }));
  const changed = { ...clusterWith({ backup }), status };

  it.each([
    [['0.7.0+a', '0.6.0+b'], 's3://b'],
    [[undefined], 's3://b'],
    [['0.7.0+a', '0.10.0', '1.0.0'], undefined],
    [[], undefined],
  ])('with members of %j keeps %s', (versions, target) => {
    expect(heldBack(changed, versions)?.cluster.spec.backup?.target).toBe(target);
  });

  it('goes on with a new image, also once that is recorded', () => {
    const upgraded = clusterWith({ backup, image: { reference: 'graveyar_db:new' } });
    for (const one of [status, withLastValidSpec(status, upgraded)]) {
      expect(heldBack({ ...upgraded, status: one }, ['0.6.0'])).toBeNull();
    }
  });

  it('stays held while no member answers', () => {
    expect(heldBack(changed, ['0.6.0'])?.awaitsUpgrade).toBe(true);
    expect(heldBack({ ...changed, status: { ...status, awaitsUpgrade: true } }, [])?.awaitsUpgrade).toBe(true);
  });

  it('is held in the words that the operator of 0.7.0 writes and reads', () => {
    const message =
      'spec.backup.target is on Azure, but members run a release before 0.7.0, which would not start with it; set spec.image.reference to 0.7.0 or later';
    expect(heldBack(changed, ['0.6.0'])?.specError).toBe(message);
    const rest = { reason: 'InvalidObject', lastTransitionTime: '2026-01-01T00:00:00Z', observedGeneration: 1 };
    const conditions = [{ type: 'Degraded', status: 'True', message, ...rest } as const];
    expect(heldBack({ ...changed, status: { ...status, conditions } }, [])?.specError).toContain('before 0.7.0');
  });
});
