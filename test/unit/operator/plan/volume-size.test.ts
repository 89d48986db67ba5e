// The size of volumes: which claims are resized and when, and what the conditions report.
import { describe, expect, it } from 'vitest';
import type {
  ObservedClaim,
  ObservedFailure,
  ObservedResource,
  ObservedStatefulSet,
} from '../../../../operator/plan/observed.ts';
import { hold, member, planned, silent, stepOf, three } from '../../../stress/simulation/operator/plan-rows.ts';
import type { Scene, SceneMember } from '../../../stress/simulation/operator/scene.ts';
import { CLUSTER_ID } from '../../../stress/simulation/operator/scene.ts';

const wanted = (storageBytes: number, reachedBytes: number | null = 1000): { resource: Partial<ObservedResource> } => ({
  resource: { storageBytes, reachedBytes },
});
const claimed = (requestedBytes: number, capacityBytes: number, more: Partial<ObservedClaim> = {}) =>
  ({ claim: { requestedBytes, capacityBytes, ...more } }) as const;
const stuck = { resizeError: 'ControllerResizeInfeasible: the pool is full', expansion: 'failed' } as const;

/** `<member> <bytes>` of each claim to resize. */
function resized(scene: Scene): string[] {
  return planned(scene).maintenance.flatMap((one) =>
    one.kind === 'resize-claim' ? [`${one.member} ${one.bytes}`] : [],
  );
}

const condition = (scene: Scene, type: string): string => {
  const found = planned(scene).status.conditions?.find((one) => one.type === type);
  return `${found?.status} ${found?.reason}: ${found?.message}`;
};

describe('volumes', () => {
  const full: SceneMember = member(2, { ...silent });
  it.each<readonly [string, Scene, readonly string[]]>([
    ['stay unchanged if they have the requested size', { members: three }, []],
    ['grow together', { members: three, ...wanted(2000) }, ['foo-1 2000', 'foo-2 2000', 'foo-3 2000']],
    [
      'grow next after one has grown',
      { members: [member(1, claimed(2000, 2000)), member(2)], ...wanted(2000) },
      ['foo-2 2000'],
    ],
    [
      'grow next if one cannot grow',
      { members: [member(1, claimed(2000, 1000, stuck)), member(2)], ...wanted(2000) },
      ['foo-2 2000'],
    ],
    [
      'grow if their member is down, even while another one is growing',
      { members: [member(1, claimed(2000, 1000)), full, member(3)], ...wanted(2000) },
      ['foo-2 2000', 'foo-3 2000'],
    ],
    [
      'grow together without a leader if all members are down',
      { members: three.map((one) => ({ ...one, ...silent })), leader: null, ...wanted(2000) },
      ['foo-1 2000', 'foo-2 2000', 'foo-3 2000'],
    ],
    ['stay unchanged if they are large enough', { members: [member(1, claimed(1000, 4000))], ...wanted(2000) }, []],
    [
      'stay unchanged while the cluster is paused',
      { members: three, resource: { storageBytes: 2000, paused: true } },
      [],
    ],
    [
      'stay unchanged until they are bound',
      { members: [member(1, claimed(1000, 0, { phase: 'Pending' }))], ...wanted(2000) },
      [],
    ],
    [
      'stay unchanged if they are being deleted',
      { members: [member(1, claimed(1000, 1000, { deleting: true })), member(2)], ...wanted(2000) },
      ['foo-2 2000'],
    ],
    [
      'stay unchanged if they belong to another cluster',
      { members: [member(1, claimed(2000, 2000)), member(2, { role: 'none', answers: 'foreign' })], ...wanted(2000) },
      [],
    ],
    ['keep a request of somebody else', { members: [member(1, claimed(2000, 1000, { expansion: 'overdue' }))] }, []],
    ['follow a lowered spec', { members: [member(1, claimed(2000, 1000, { isOwnRequest: true }))] }, ['foo-1 1001']],
    ['catch up with all others', { members: [member(1, claimed(3000, 3000)), member(2)] }, ['foo-2 3000']],
    ['never shrink', { members: [member(1, claimed(2000, 2000))] }, []],
  ])('%s', (_, scene, expected) => {
    expect(resized(scene)).toEqual(expected);
  });
});

describe('a size that was set by mistake', () => {
  const asked = (capacity = 1000): Scene => ({
    members: [member(1, claimed(9_000_000, capacity, stuck)), member(2), member(3)],
  });

  it('is lowered on claims, as far as Kubernetes allows', () => {
    expect(resized({ ...asked(), ...wanted(3000) })).toEqual(['foo-1 3000', 'foo-2 3000', 'foo-3 3000']);
    expect(resized({ ...asked(), ...wanted(1000) })).toEqual(['foo-1 1001']);
    expect(resized({ ...asked(), ...wanted(1001) })).toEqual(['foo-1 1001', 'foo-2 1001', 'foo-3 1001']);
    const lowered = member(1, claimed(1001, 1000));
    expect(resized({ members: [lowered, member(2)], ...wanted(1000) })).toEqual([]);
    expect(condition({ members: [lowered, member(2), member(3)], ...wanted(1000) }, 'Progressing')).toMatch(/Settled/);
  });

  it('blocks no other change', () => {
    const old = { pod: { templateHash: 'old' } };
    const lastFailures = [{ action: 'resize-claim', member: 'foo-1', message: 'it is forbidden' }];
    const members = [member(1), member(2), member(3, old)];
    expect(stepOf({ members, ...wanted(9_000_000), observed: { lastFailures } })).toBe('delete-pod foo-3');
    expect(stepOf({ members: three, replicas: 5, ...wanted(9_000_000) })).toBe('apply-stateful-set foo-4');
  });

  hold([
    [
      'deletes the StatefulSet if there is no volume yet',
      { members: [founding({ storageBytes: 9000 })], status: {}, ...wanted(1000, null) },
      'delete-stateful-set foo-1',
    ],
    ['then deletes the claim', { members: [founding({})], status: {}, ...wanted(1000, null) }, 'delete-claim foo-1'],
    [
      'keeps a claim that is being bound to a volume',
      { members: [founding({}, 'Binding')], status: {}, ...wanted(1000, null) },
      'nothing',
    ],
    [
      'keeps a claim that has the requested size',
      { members: [founding({})], status: {}, ...wanted(9000, null) },
      'nothing',
    ],
  ]);

  function founding(statefulSet: Partial<ObservedStatefulSet>, phase: ObservedClaim['phase'] = 'Pending'): SceneMember {
    const pod = { state: 'unscheduled' } as const;
    return member(1, { role: 'none', answers: 'silent', pod, statefulSet, ...claimed(9000, 0, { phase }) });
  }
});

describe('with a maximum,', () => {
  const filled = (freeBytes: number, bytesMax: number, totalBytes = 1000): Scene => ({
    members: [member(1, { disk: { level: 'ample', freeBytes, reserveBytes: 100, totalBytes } }), member(2)],
    resource: { bytesMax },
  });

  it('all volumes grow by half when one has less than a third left', () => {
    expect(resized(filled(300 + 100, 9000))).toEqual([]);
    expect(resized(filled(399, 9000))).toEqual(['foo-1 1500', 'foo-2 1500']);
    expect(resized(filled(399, 1200))).toEqual(['foo-1 1200', 'foo-2 1200']);
    expect(resized(filled(399, 0))).toEqual([]);
    const { status, events } = planned(filled(399, 9000));
    expect(status).toMatchObject({ volumeSize: '1000', grownSize: '1500' });
    expect(events.filter(({ reason }) => reason === 'ResizingVolume')).toHaveLength(2);
  });

  it('the fullest volume is first, as a quota may have room for only one', () => {
    const disk = { level: 'ample', freeBytes: 200, reserveBytes: 100, totalBytes: 960 } as const;
    const scene = { members: [member(1), member(2, { disk })], resource: { bytesMax: 9000 } };
    expect(resized(scene)).toEqual(['foo-2 1500', 'foo-1 1500']);
  });

  it('a report from before an expansion causes no warning', () => {
    expect(condition(filled(200, 9000, 250), 'Warning')).toMatch(/^False/);
  });

  it('a warning stays while its member does not answer', () => {
    const { status } = planned(filled(200, 0));
    expect(condition({ members: [member(1, silent), member(2)], status }, 'Warning')).toMatch(/^True VolumeTooSmall/);
    expect(condition({ members: [member(1), member(2, silent)], status }, 'Warning')).toMatch(/^False/);
  });

  it('the status remembers a low volume in a field', () => {
    const { status } = planned(filled(200, 0));
    expect(status.lowVolumes).toEqual(['foo-1']);
    const scene = { members: [member(1, silent), member(2)], status: { ...status, conditions: [] } };
    expect(planned(scene).status.lowVolumes).toEqual(['foo-1']);
  });

  it('a hibernation waits for the growth', () => {
    const asleep = (capacity: number): Scene => ({
      members: [
        member(1, {
          ...claimed(1500, capacity, { isOwnRequest: true }),
          answers: 'silent',
          pod: null,
          statefulSet: null,
        }),
      ],
      resource: { hibernate: true, grownBytes: 1500, bytesMax: 9000 },
    });
    expect(condition(asleep(1000), 'Ready')).toMatch(/^False.*growing volumes to 1500/);
    expect(condition(asleep(1500), 'Ready')).toMatch(/^True/);
  });

  it.each<readonly [string, Scene, RegExp]>([
    [
      'a slow disk',
      { members: [member(1, { disk: { level: 'ample', freeBytes: 900, reserveBytes: 100, slowSyncMillis: 2000 } })] },
      /^True DiskSlow.*foo-1.*2,000 ms/,
    ],
    ['the maximum', filled(900, 1000), /^True VolumeAtMaximum/],
    ['a shared file system', filled(200, 9000, 50_000), /^True VolumeTooSmall.*the size of the claim/],
    ['a quota', { ...filled(900, 9000), observed: { growthRefusal: 'a quota' } }, /^True VolumeCannotGrow.*a quota/],
  ])('a warning names %s, and the cluster stays ready', (_, scene, warning) => {
    expect(resized(scene)).toEqual([]);
    expect(condition(scene, 'Warning')).toMatch(warning);
    expect(condition(scene, 'Ready')).toMatch(/^True/);
  });
});

it('copies the data to a replaced volume once that has grown, or cannot', () => {
  const stepWith = (claim: object, more: Partial<Scene> = {}): string => {
    const empty = member(3, { ...claim, answers: { kind: 'waiting', memberId: 301 } });
    return stepOf({ members: [member(1, claimed(4000, 4000)), member(2), empty], ...more });
  };
  expect(stepWith(claimed(4000, 1000))).toBe('nothing');
  expect(stepWith(claimed(4000, 4000))).toBe('add-learner foo-3');
  expect(stepWith(claimed(4000, 1000, { expansion: 'overdue' }))).toBe('add-learner foo-3');
  expect(stepWith(claimed(4000, 1000, stuck))).toBe('add-learner foo-3');
  // The operator lowers this request, and the volume may then grow.
  expect(stepWith(claimed(9000, 1000, stuck))).toBe('nothing');
  const lastFailures = [{ action: 'resize-claim', member: 'foo-3', message: 'forbidden' }];
  expect(stepWith(claimed(9000, 1000, stuck), { observed: { lastFailures } })).toBe('add-learner foo-3');
});

it('gives a new member a volume that holds the data', () => {
  const scene = { members: [member(1, claimed(4000, 4000))], replicas: 3, ...wanted(1000) };
  expect(planned(scene).step).toEqual({ kind: 'apply-stateful-set', member: 'foo-2', claimBytes: 4000 });
});

describe('the volume size in the status', () => {
  const reached = (scene: Scene): string | undefined => planned(scene).status.volumeSize;
  const status = { clusterId: CLUSTER_ID, volumeSize: '1000' };

  it.each<readonly [string, Scene, string | undefined]>([
    ['is that of the spec if one volume has it', { members: three }, '1000'],
    ['stays until one volume has grown', { members: three, status, ...wanted(2000) }, '1000'],
    [
      'grows with the first volume',
      { members: [member(1, claimed(2000, 2000)), member(2)], status, ...wanted(2000) },
      '2000',
    ],
    ['does not shrink', { members: three, status: { ...status, volumeSize: '2000' }, ...wanted(1000, 2000) }, '2000'],
    [
      'ignores a volume that is larger than its claim',
      { members: [member(1, claimed(1000, 9000))], status, ...wanted(2000) },
      '1000',
    ],
    [
      'is unknown before the first volume exists',
      { members: [member(1, claimed(1000, 0, { phase: 'Pending' }))], status: {} },
      undefined,
    ],
  ])('%s', (_, scene, expected) => {
    expect(reached(scene)).toBe(expected);
  });
});

describe('the conditions', () => {
  const status = { clusterId: CLUSTER_ID, volumeSize: '1000' };
  const refused: ObservedFailure = { action: 'resize-claim', member: 'foo-1', message: 'StorageClass slow cannot' };

  it('name the volumes that are growing', () => {
    const scene: Scene = { members: [member(1, claimed(2000, 2000)), member(2), member(3)], ...wanted(2000) };
    expect(condition(scene, 'Progressing')).toBe('True GrowingVolumes: growing volumes to 2000: foo-2, foo-3');
    expect(condition(scene, 'Degraded')).toMatch(/^False Healthy/);
  });

  it('say why a volume cannot grow, and what to do', () => {
    const infeasible: Scene = { members: [member(1, claimed(2000, 1000, stuck)), member(2)], status, ...wanted(2000) };
    const remedy = 'spec.storage.size can be set back to 1000';
    expect(condition(infeasible, 'Degraded')).toBe(
      `True VolumeExpansionStuck: volume expansion is stuck. foo-1: ${stuck.resizeError}. ${remedy}`,
    );
    const scene: Scene = { members: three, status, ...wanted(2000), observed: { lastFailures: [refused] } };
    expect(condition(scene, 'Degraded')).toBe(
      `True VolumeExpansionStuck: volume expansion is stuck. foo-1: ${refused.message}. ${remedy}. If the storage class cannot expand, replace one volume at a time: delete the claim data-foo-1-0 now`,
    );
  });

  it('name an expansion that does not end, which degrades only if the operator has begun it', () => {
    const endless = (isOwnRequest: boolean): Scene => ({
      members: [member(1, claimed(1500, 1000, { expansion: 'overdue', isOwnRequest }))],
      resource: { grownBytes: 1500, bytesMax: 9000 },
    });
    expect(condition(endless(true), 'Degraded')).toMatch(/^True VolumeExpansionStuck.*spec.hibernate/);
    expect(condition(endless(false), 'Degraded')).toMatch(/^False/);
    expect(condition(endless(false), 'Warning')).toMatch(/^True VolumeExpansionStuck/);
  });

  it('report no problem if no member uses the volume', () => {
    const kept = member(2, { ...claimed(2000, 1000, { ...stuck, kept: true }), statefulSet: null, pod: null });
    const scene: Scene = { members: [member(1, claimed(2000, 2000)), kept], status, ...wanted(2000) };
    expect(condition(scene, 'Degraded')).not.toMatch(/VolumeExpansionStuck/);
  });

  it('report no problem after the size was set back', () => {
    const scene: Scene = { members: three, status, ...wanted(1000), observed: { lastFailures: [refused] } };
    expect(condition(scene, 'Degraded')).toMatch(/^False Healthy/);
  });
});

describe('a file system that grows only after a restart of its pod', () => {
  const pending = claimed(2000, 1000, { resizeNeedsRestart: true });
  const two = [member(1, claimed(2000, 2000)), member(3, claimed(2000, 2000))];
  hold([
    ['causes a restart', { members: [...two, member(2, pending)], ...wanted(2000) }, 'delete-pod foo-2'],
    [
      'causes a restart if the member is down',
      { members: [...two, member(2, { ...silent, ...pending })], ...wanted(2000) },
      'delete-pod foo-2',
    ],
    [
      'causes a restart without a leader',
      { members: three.map((one) => ({ ...one, ...silent, ...pending })), leader: null, ...wanted(2000) },
      'delete-pod foo-1',
    ],
    [
      'causes no restart while the member is needed for the quorum',
      { members: [member(1, claimed(2000, 2000)), member(2, pending), member(3, silent)], ...wanted(2000) },
      'nothing',
    ],
  ]);
});
