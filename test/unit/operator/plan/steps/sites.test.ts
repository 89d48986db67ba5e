// The refusals and reports of hibernation, of a standby and of its primary.
import { describe, expect, it } from 'vitest';
import type { ClusterStatus } from '../../../../../operator/api/cluster-status.ts';
import type { MemberAnswer } from '../../../../../operator/plan/observed.ts';
import { RESUME_MILLIS } from '../../../../../operator/plan/steps/hibernation.ts';
import { certificateHosts } from '../../../../../operator/resources/security.ts';
import { member, planned, silent, stepOf, three } from '../../../../simulation/operator/plan-rows.ts';
import { observedScene } from '../../../../simulation/operator/scene.ts';
import type { Scene, SceneMember } from '../../../../simulation/operator/scene.ts';
import { clusterWith } from '../../../../support/operator/cluster-specs.ts';

const FOLLOWS = { primaryDomain: 'east.test', host: 'foo-0-0.west.test' };
const PROMOTES = { ...FOLLOWS, promote: 'PrimaryIsStoppedOrCutOff' } as const;
const COMPLETE = { standby: { completeUntil: '2026-05-04T03:00:00Z', claimUid: 'claim-foo-0' } };
const STOPPED = { pod: null, statefulSet: null, answers: 'silent' } as const;

function standby(answer: Partial<MemberAnswer> = {}, more: Partial<SceneMember> = {}): SceneMember {
  const usual = observedScene({ members: [member(0, { role: 'learner' })] }).answers.get('foo-0') as MemberAnswer;
  return member(0, { answers: { ...usual, lagSeconds: 1, ...answer }, ...more });
}

const following = (...members: SceneMember[]): Scene => ({ members, status: {}, resource: { standby: FOLLOWS } });
const promoting = (status: ClusterStatus, ...members: SceneMember[]): Scene => ({
  members,
  status,
  resource: { standby: PROMOTES },
});
const reasonOf = (scene: Scene, type: string): string | undefined =>
  planned(scene).status.conditions?.find((one) => one.type === type)?.reason;

describe('a standby', () => {
  it.each<[string, SceneMember]>([
    ['StandbyCurrent', standby({ lagSeconds: 60 })],
    ['StandbyBehind', standby({ lagSeconds: 61 })],
    ['PrimaryUnreachable', standby({ leaderId: null })],
    ['StandbyUnusable', standby({ role: 'removed' })],
    ['StandbyUnreachable', member(0, silent)],
    ['StandbyBehind', member(0, { answers: { kind: 'waiting', memberId: 1, snapshot: '5 %' } })],
    ['AwaitingPrimary', member(0, { answers: 'waiting' })],
  ])('reports %s, and takes no step', (reason, one) => {
    expect([reasonOf(following(one), 'Replicating'), stepOf(following(one))]).toEqual([reason, 'nothing']);
  });

  it('is not reported as starting when it has lost its primary', () => {
    const scene = { ...following(standby({ leaderId: null })), status: COMPLETE };
    expect([reasonOf(scene, 'Progressing'), reasonOf(scene, 'Ready')]).toEqual(['Standby', 'PrimaryUnreachable']);
  });

  it.each([
    [{}, 'False'],
    [{ stuck: 'behind' }, 'Unknown'],
  ])('has a deadline for a later snapshot only if it is stuck: %j', (more, status) => {
    const scene = {
      ...following(standby({ snapshot: '5 %', ...more }, { pod: { state: 'running' } })),
      status: COMPLETE,
    };
    expect(planned(scene).status.conditions).toContainEqual(expect.objectContaining({ type: 'Stalled', status }));
  });

  it('shows its lag only while it reports it', () => {
    const { status } = planned(following(standby({ lagSeconds: 121 })));
    expect(status.standby).toEqual({ ...COMPLETE.standby, lagSeconds: 121 });
    expect(planned({ ...following(member(0, silent)), status }).status.standby).toEqual(COMPLETE.standby);
  });

  it('starts nothing beside the volumes of a former primary', () => {
    const kept = member(1, STOPPED);
    for (const scene of [following(kept), promoting(COMPLETE, standby(), kept)]) {
      expect([reasonOf(scene, 'Degraded'), stepOf(scene)]).toEqual(['StandbyRefused', 'nothing']);
    }
  });
});

describe('a promotion', () => {
  it('needs no answer of the standby', () => {
    const { status } = planned(promoting(COMPLETE, member(0, silent)));
    expect(status).toMatchObject({ forkMember: 'foo-1', forkVolume: 'data-foo-0-0' });
  });

  it.each<[string, Scene]>([
    ['a new object without volumes', promoting({})],
    ['a new object beside the old volume of the standby', promoting({}, standby())],
    ['a standby that catches up only after the statement', promoting({ standby: {} }, standby())],
    [
      'a first copy that was interrupted',
      promoting(planned(following(standby({}, { pod: { state: 'running' } }))).status, member(0, silent)),
    ],
    ['a replaced volume', promoting(COMPLETE, member(0, { ...silent, claim: { uid: 'new' } }))],
    ['an emptied volume', promoting(COMPLETE, member(0, { answers: 'waiting' }))],
    ['a volume that is being deleted', promoting(COMPLETE, standby({}, { claim: { deleting: true } }))],
    ['a damaged volume', promoting(COMPLETE, standby({ quarantine: { kind: 'damaged', text: 'a bit' } }))],
  ])('is refused for %s', (_, scene) => {
    const next = { ...scene, status: planned(scene).status };
    expect([reasonOf(next, 'Degraded'), planned(next).status.forkMember]).toEqual(['PromotionRefused', undefined]);
  });

  it('is not repeated by a new installation, which never starts empty', () => {
    expect(planned(promoting({}, member(0, STOPPED), ...three)).status.clusterId).toBe('c0ffee');
    expect(reasonOf(promoting({}, member(1, { role: 'none' })), 'Degraded')).toBe('BootstrapRefused');
  });
});

it('keeps a removed peerDomain in the certificates until a leader shows that it is unused', () => {
  const scene = { members: three, status: { clusterId: 'c0ffee', peerDomains: ['east.test'] } };
  const hosts = (one: Scene): string[] => certificateHosts({ ...clusterWith({}), status: planned(one).status });
  expect(hosts({ ...scene, leader: null })).toContain('*.east.test');
  expect(hosts(scene)).not.toContain('*.east.test');
});

it('warns of nothing in a hibernation, and advises no recovery while the members start again', () => {
  const members = [1, 2, 3].map((number) => member(number, STOPPED));
  const asleep = planned({ members, status: planned({ members: three }).status, resource: { hibernate: true } });
  expect(asleep.events).toEqual([]);
  const { status } = planned({ members, status: asleep.status });
  const after = (millis: number): string | undefined => {
    const now = new Date(Date.parse(observedScene({ members }).now) + millis).toISOString();
    return reasonOf({ members, status, observed: { now } }, 'Degraded');
  };
  expect([after(RESUME_MILLIS - 1), after(RESUME_MILLIS)]).toEqual(['Resuming', 'QuorumLost']);
});
