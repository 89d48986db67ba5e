// A cluster from copied volumes (`spec.bootstrap.fromVolumes`): the plan records the member that
// forks them, creates it, and adopts its cluster. The copies are never used or deleted.
import { describe, expect, it } from 'vitest';
import { memberStatefulSet } from '../../../../operator/resources/member-stateful-set.ts';
import { templateHash } from '../../../../operator/resources/pod-template.ts';
import { clusterWith } from '../../../support/operator/cluster-specs.ts';
import { member, planned, stepOf } from '../../../stress/simulation/operator/plan-rows.ts';
import type { Scene } from '../../../stress/simulation/operator/scene.ts';

const COPIES = ['foo-1', 'foo-2'];
/** The claims of the copies, and what else there is. */
const scene = (status: object, more: Scene['members'] = [], leader: number | null = null): Scene => ({
  members: [...COPIES.map((_, index) => member(index + 1, { role: 'none', pod: null, statefulSet: null })), ...more],
  leader,
  replicas: 3,
  status,
  resource: { bootstrap: { fromVolumes: ['data-foo-1-0', 'data-foo-2-0'] }, copies: COPIES },
});

describe('with copied volumes', () => {
  it('the member that the status names is created', () => {
    expect(stepOf(scene({ forkMember: 'foo-3' }))).toBe('apply-stateful-set foo-3');
  });

  it('no cluster without events is bootstrapped', () => {
    const { step, status } = planned(scene({ forkMember: 'foo-3' }, [member(3, { role: 'none' })]));
    expect(step).toBeNull();
    expect(status).not.toHaveProperty('clusterId');
  });

  it('the new cluster is adopted, and other members get free numbers, too', () => {
    const { status } = planned(scene({ forkMember: 'foo-3' }, [member(3)], 3));
    expect(status).toMatchObject({ clusterId: 'c0ffee' });
    expect(status).not.toHaveProperty('forkMember');
    expect(stepOf(scene({ clusterId: 'c0ffee' }, [member(3)], 3))).toBe('apply-stateful-set foo-4');
  });

  it('the copies stay when the cluster is complete', () => {
    expect(stepOf(scene({ clusterId: 'c0ffee' }, [member(3), member(4), member(5)], 3))).toBe('nothing');
  });
});

describe('without spec.bootstrap.fromVolumes', () => {
  it('the field is named when a member refuses to start on a copy', () => {
    const error = 'Error (exit code 11): /data belongs to owner shop/foo, but this process has owner staging/foo';
    const refusing = member(1, {
      role: 'none',
      answers: 'silent',
      pod: { state: 'failing', error, refusesVolume: true },
    });
    const { conditions } = planned({ members: [refusing], leader: null, status: {} }).status;
    expect(conditions?.find(({ type }) => type === 'Degraded')?.message).toMatch(
      /copies.*spec\.bootstrap\.fromVolumes/,
    );
  });
});

describe('the pod that forks copied volumes', () => {
  const cluster = clusterWith({ bootstrap: { fromVolumes: ['copy-a', 'copy-b'] } });
  const forking = { ...cluster, status: { forkMember: 'orders-1' } };
  const specOf = (of: typeof cluster) => memberStatefulSet(of, 'orders-1').spec?.template.spec;

  it('mounts only the chosen copy, and no other member forks', () => {
    const chosen = { ...cluster, status: { ...forking.status, forkVolume: 'copy-b' } };
    const claims = specOf(chosen)?.volumes?.flatMap(
      ({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? [],
    );
    expect(claims).toEqual(['copy-b']);
    const specOfOther = (of: typeof cluster) => memberStatefulSet(of, 'orders-2').spec?.template.spec;
    expect(specOfOther(chosen)).toEqual(specOfOther(clusterWith()));
  });

  it('mounts the copies until the cluster exists', () => {
    const { initContainers, volumes } = specOf(forking) ?? {};
    expect(initContainers?.[0]?.args).toEqual([
      ...['cluster', 'fork', '/copies/copy-1', '/copies/copy-2'],
      ...['--into=/data', '--name=orders-1', '--owner=shop/orders'],
    ]);
    const claims = volumes?.flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? []);
    expect(claims).toEqual(['copy-a', 'copy-b']);
    const existing = { ...cluster, status: { clusterId: 'c' } };
    expect(specOf(existing)).toEqual(specOf(clusterWith()));
    expect(templateHash(existing)).not.toBe(templateHash(forking));
  });
});
