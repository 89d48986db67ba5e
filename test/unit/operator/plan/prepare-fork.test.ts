// `spec.bootstrap` is carried out or refused, whichever volumes exist.
import { describe, expect, it } from 'vitest';
import type { BootstrapSource } from '../../../../operator/api/bootstrap.ts';
import { AWAITED } from '../../../../operator/plan/fork/inspection.ts';
import type { VolumeContent, VolumeData } from '../../../../operator/plan/fork/inspection.ts';
import { member, planned, stepOf } from '../../../stress/simulation/operator/plan-rows.ts';
import type { Scene, SceneMember } from '../../../stress/simulation/operator/scene.ts';

const EMPTY: VolumeContent = { kind: 'empty' };
const ELSEWHERE: VolumeContent = { kind: 'awaited', error: 'no node matches', unschedulable: true };
const BACKUP: BootstrapSource = { fromBackup: { target: 's3://b' } };

function data(memberId: number, more: Partial<VolumeData> = {}): VolumeContent {
  const log = { term: 2, lastIndex: 10, voters: [1, 2, 3] };
  return { kind: 'data', clusterId: 'old', memberId, ...log, quarantined: false, defect: null, ...more };
}

function kept(number: number, more: Partial<SceneMember> = {}): SceneMember {
  return member(number, {
    role: 'none',
    answers: 'silent',
    pod: null,
    statefulSet: null,
    claim: { kept: true },
    ...more,
  });
}

function scene(
  bootstrap: BootstrapSource,
  contents: Record<string, VolumeContent>,
  members: Scene['members'] = [],
): Scene {
  const inspections = Object.entries(contents).map(([claim, content]) => ({
    name: claim,
    uid: '',
    claim,
    current: true,
    content,
  }));
  const resource = {
    bootstrap,
    whenDeleted: 'Delete',
    copies: bootstrap.fromVolumes?.includes('data-foo-1-0') ? ['foo-1'] : [],
  } as const;
  return { members, leader: null, replicas: 3, status: {}, resource, observed: { inspections } };
}

/** The decision, or else the condition Degraded. */
function outcome(of: Scene): string {
  const { status, step } = planned(of);
  expect(step).toBeNull();
  if (status.forkMember !== undefined) return `${status.forkMember} from ${status.forkVolume ?? 'all'}`;
  const degraded = status.conditions?.find(({ type }) => type === 'Degraded');
  return `${degraded?.reason ?? ''}: ${degraded?.message ?? ''}`;
}

describe('of several sources', () => {
  it.each<[string, Record<string, VolumeContent>, RegExp]>([
    ['the longest log is chosen', { a: data(1), b: data(2, { lastIndex: 11 }) }, /^foo-1 from b/],
    ['the term counts first', { a: data(1, { term: 3 }), b: data(2, { lastIndex: 11 }) }, /^foo-1 from a/],
    ['each is awaited', { a: data(1), b: data(2), c: AWAITED }, /^NotBootstrapped: .*reading the volume of c/],
    ['one without a node is passed over by a majority', { a: data(1), b: data(2), c: ELSEWHERE }, /^foo-1 from a/],
    ['a minority passes over none', { a: data(1), c: ELSEWHERE }, /^BootstrapWaits: .*c: no node matches.*remove it/],
    ['two copies of one member are no majority', { a: data(1), b: data(1), c: ELSEWHERE }, /^BootstrapWaits/],
    ['a learner does not count', { a: data(1), b: data(4), c: ELSEWHERE }, /^BootstrapWaits/],
    [
      'one that was set back does not count',
      { a: data(1), b: data(2, { quarantined: true }), c: ELSEWHERE },
      /^BootstrapWaits/,
    ],
    ['changing voters have no majority', { a: data(1, { voters: [] }), b: data(2), c: ELSEWHERE }, /^BootstrapWaits/],
    [
      'an unreadable one is refused',
      { a: data(1), b: data(2), c: { kind: 'failed', error: 'locked' } },
      /^BootstrapRefused: .*c: locked/,
    ],
    ['an empty one is refused', { a: data(1), b: EMPTY }, /^BootstrapRefused: the volume of b is empty/],
    [
      'a damaged newest one is refused',
      { a: data(1), b: data(2, { term: 3, defect: 'damaged' }) },
      /^BootstrapRefused: .*b: damaged/,
    ],
    [
      'different clusters are refused',
      { a: data(1), b: data(2, { clusterId: 'x' }) },
      /^BootstrapRefused: .*a of old, b of x/,
    ],
  ])('%s', (_, contents, expected) => {
    expect(outcome(scene({ fromVolumes: Object.keys(contents) }, contents))).toMatch(expected);
  });
});

describe.each<[string, BootstrapSource]>([
  ['from volumes', { fromVolumes: ['a'] }],
  ['from a backup', BACKUP],
])('a cluster %s', (_, source) => {
  const beside = (content: VolumeContent, instance = kept(1)): Scene =>
    scene(source, { a: data(1), 'data-foo-1-0': content }, [instance]);

  it.each<[string, Scene, RegExp]>([
    ['an empty volume', beside(EMPTY), /^foo-2 from/],
    ['a lost volume', beside(AWAITED, kept(1, { claim: { phase: 'Lost' } })), /^foo-2 from/],
    ['an empty member that runs already', beside(AWAITED, member(1, { role: 'none' })), /^foo-2 from/],
    ['a volume that is not read yet', beside(AWAITED), /^NotBootstrapped/],
    ['a volume that is being deleted', beside(EMPTY, kept(1, { claim: { deleting: true } })), /^NotBootstrapped/],
    ['a volume without a node', beside(ELSEWHERE), /^BootstrapWaits: .*data-foo-1-0.*delete the claim/],
    ['a pod of the earlier cluster', beside(EMPTY, kept(1, { pod: {} })), /^BootstrapWaits: .*foo-1-0/],
    ['a volume with data', beside(data(2)), /^BootstrapRefused: .*data-foo-1-0 holds cluster old/],
    ['a member with data', beside(AWAITED, member(1)), /^BootstrapRefused: .*data-foo-1-0 holds cluster/],
    [
      'a stray claim',
      { ...scene(source, {}), observed: { strayClaims: ['data-foo-1-7'] } },
      /^BootstrapRefused: .*data-foo-1-7/,
    ],
  ])('beside %s', (_what, of, expected) => {
    expect(outcome(of)).toMatch(expected);
    expect(planned(of).maintenance.filter(({ kind }) => !kind.includes('inspect'))).toEqual([]);
    expect(planned(of).status.bootstrap).toEqual(outcome(of).startsWith('foo-2') ? source : undefined);
  });
});

describe('a recovery from the last of three volumes', () => {
  const source = { fromVolumes: ['data-foo-1-0'] };
  const volumes = [kept(1), kept(2), kept(3)];
  const contents = { 'data-foo-1-0': data(1), 'data-foo-2-0': EMPTY, 'data-foo-3-0': EMPTY };
  const maintenanceOf = (of: Scene): string[] => planned(of).maintenance.map(({ kind }) => kind);

  it('reads all three, but not while the survivor still runs', () => {
    expect(planned(scene(source, {}, volumes)).maintenance).toEqual(
      Object.keys(contents).map((claim) => ({ kind: 'inspect-volume', claim })),
    );
    const running = scene(source, contents, [kept(1, { pod: { deleting: true } }), kept(2), kept(3)]);
    expect(outcome(running)).toMatch(/^BootstrapWaits/);
    expect(maintenanceOf(running)).not.toContain('inspect-volume');
  });

  it('creates a new member, and deletes the inspectors', () => {
    const read = scene(source, contents, volumes);
    expect(outcome(read)).toBe('foo-4 from data-foo-1-0');
    const started = [kept(1), member(2, { role: 'none' }), member(3, { role: 'none' })];
    const begun = { ...read, members: started, status: planned(read).status };
    expect(stepOf(begun)).toBe('apply-stateful-set foo-4');
    expect(maintenanceOf(begun).filter((kind) => kind === 'end-inspection')).toHaveLength(3);
  });
});
