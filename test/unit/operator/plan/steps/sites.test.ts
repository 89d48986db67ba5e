// The refusals and reports of hibernation, of a standby and of its primary.
import { describe, expect, it } from 'vitest';
import type { ClusterStatus } from '../../../../../operator/api/cluster-status.ts';
import type { MemberAnswer, Observed } from '../../../../../operator/plan/observed.ts';
import { RESUME_MILLIS } from '../../../../../operator/plan/steps/hibernation.ts';
import { certificateHosts } from '../../../../../operator/resources/security.ts';
import { member, planned, silent, stepOf, three } from '../../../../stress/simulation/operator/plan-rows.ts';
import { observedScene } from '../../../../stress/simulation/operator/scene.ts';
import type { Scene, SceneMember } from '../../../../stress/simulation/operator/scene.ts';
import { clusterWith } from '../../../../support/operator/cluster-specs.ts';

const FOLLOWS = { primaryDomain: 'east.test', host: 'foo-0-0.west.test' };
const PROMOTES = { ...FOLLOWS, promote: 'PrimaryIsStoppedOrCutOff' } as const;
const COMPLETE = { standby: { completeUntil: '2026-05-04T03:00:00Z', claimUid: 'claim-foo-0' } };
const FULL = { level: 'full', freeBytes: 1, reserveBytes: 2 };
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
const told = (scene: Scene, type: string): string => {
  const found = planned(scene).status.conditions?.find((one) => one.type === type);
  return [found?.status, found?.reason, found?.message].join(' ');
};

describe('a standby', () => {
  it('shows one healthy member', () => {
    const scene = following(standby());
    expect(planned(scene).status).toMatchObject({ replicas: 1, readyReplicas: 1 });
    expect([reasonOf(scene, 'Ready'), reasonOf(scene, 'Degraded')]).toEqual(['Standby', 'Healthy']);
  });

  it.each<Partial<SceneMember>>([
    { pod: { templateHash: 'old', deleting: true } },
    { pod: { templateHash: 'old' }, statefulSet: { deleting: true } },
  ])('is not Ready while its old pod still replicates: %j', (more) => {
    expect(told(following(standby({}, more)), 'Ready')).toMatch(/^False RollingUpdate/);
  });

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

  it.each([
    standby({ stuck: 'behind', disk: FULL }, { pod: { state: 'running' } }),
    standby({ lagSeconds: 61, disk: FULL }),
    member(0, { answers: { kind: 'waiting', memberId: 1, stuck: 'behind', disk: FULL } }),
  ])('blames its full disk, and not the bandwidth: %#', (one) => {
    const message = told({ ...following(one), status: COMPLETE }, 'Ready');
    expect(message).toMatch(/^False .*its disk is full; raise spec\.storage\.size/);
    expect(message).not.toContain('bandwidth');
  });

  it('corrects progress that a wrong clock has recorded', () => {
    const status = { standby: { ...COMPLETE.standby, completeUntil: '2026-07-04T00:00:00Z' } };
    expect(planned({ ...following(standby()), status }).status.standby?.completeUntil).toBe('2026-05-04T03:02:00Z');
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

describe('a hibernating cluster', () => {
  const { status } = planned({ members: three });
  const gone = { ...STOPPED, claim: null };

  it.each<[Partial<SceneMember>[], RegExp]>([
    [[STOPPED, STOPPED, STOPPED], /^True Hibernated/],
    [[STOPPED, STOPPED, { ...STOPPED, claim: { phase: 'Lost' } }], /^False VolumeLost .*data-foo-3-0. End the hib/],
    [[STOPPED, gone, gone], /^False VolumeLost .*fromVolumes: \[data-foo-1-0\]/],
    [[gone, gone, gone], /^False VolumeLost .*fromBackup/],
  ])('reports lost volumes, with the remedy that fits: %#', (all, expected) => {
    const members = all.map((one, index) => member(index + 1, one));
    expect(told({ members, status, resource: { hibernate: true } }, 'Ready')).toMatch(expected);
  });

  it.each([
    ['Hibernated', STOPPED],
    ['VolumeLost', gone],
  ])('that is a standby reports %s', (reason, one) => {
    const resource = { hibernate: true, standby: FOLLOWS };
    expect(reasonOf({ members: [member(0, one)], status: COMPLETE, resource }, 'Ready')).toBe(reason);
  });
});

describe('the trust between the sites', () => {
  const HANDSHAKE = 'the TLS handshake with the member failed: certificate signature failure';
  const resource = { standbyHost: FOLLOWS.host };

  /** Returns the answer of a member of both sites whose new connections fail. */
  function failing(name: string, connectionError: string | undefined, connectionErrorSubcode?: string): MemberAnswer {
    const { answers } = observedScene({ members: [member(1), member(0, { role: 'learner' })] });
    const answer = answers.get(name) as MemberAnswer;
    const peerAddress = `${FOLLOWS.host}:4002`;
    return {
      ...answer,
      members: answer.members.map((one) => ({ ...one, peerAddress, connectionError, connectionErrorSubcode })),
    };
  }

  function primary(error: string | undefined, observed: Partial<Observed> = {}): Scene {
    const subcode = error === HANDSHAKE ? 'HANDSHAKE_FAILED' : undefined;
    return { members: [member(1, { answers: failing('foo-1', error, subcode) })], resource, observed };
  }

  it.each([
    ['True NewAuthority', primary(undefined, { hasNewAuthority: true })],
    ['False HandshakeFailed', primary(HANDSHAKE)],
  ])('is reported by a primary that still replicates as %s, with one Warning', (start, scene) => {
    expect(told(scene, 'Replicating')).toMatch(new RegExp(`^${start} .*copy .* of the Secret foo-authority`));
    expect(reasonOf(scene, 'Ready')).toBe('Settled');
    const { events, status } = planned(scene);
    expect(events.filter(({ type }) => type === 'Warning')).toHaveLength(1);
    expect(planned({ ...scene, status }).events).toEqual([]);
  });

  it.each([100, null])('is reported by a standby with the leader %s', (leaderId) => {
    const scene = {
      ...following(standby({ ...failing('foo-0', HANDSHAKE, 'HANDSHAKE_FAILED'), leaderId })),
      status: COMPLETE,
    };
    expect(told(scene, 'Degraded')).toMatch(/^True HandshakeFailed .*signature failure.* to the Secret foo-authority/);
  });

  it('is blamed by the subcode of an error, whatever its words', () => {
    const answers = failing('foo-1', 'other words', 'HANDSHAKE_FAILED');
    expect(reasonOf({ members: [member(1, { answers })], resource }, 'Replicating')).toBe('HandshakeFailed');
  });

  it('is not blamed for other errors', () => {
    expect(reasonOf(primary('connection refused'), 'Replicating')).toBe('StandbyCurrent');
  });

  it.each<[string, string, string?]>([
    ['other words', 'copy tls.crt', 'HANDSHAKE_FAILED'],
    ['other words', 'to keep its events, promote the standby', 'OTHER_CLUSTER'],
    ['connection refused', 'Check that the standby runs'],
  ])('has a remedy for a standby that cannot be added: %s', (message, remedy, subcode) => {
    const lastFailures = [{ action: 'add-standby', member: FOLLOWS.host, message, subcode }];
    const text = told({ members: three, resource, observed: { lastFailures } }, 'Ready');
    expect(text).toContain(remedy);
    expect(text.split(message)).toHaveLength(2);
  });
});
