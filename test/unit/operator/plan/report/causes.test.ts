// The status tells what the operator cannot see from what is down, and gives the known causes.
import { describe, expect, it } from 'vitest';
import { member, planned, three } from '../../../../stress/simulation/operator/plan-rows.ts';
import type { Scene, SceneMember } from '../../../../stress/simulation/operator/scene.ts';
import { observedScene } from '../../../../stress/simulation/operator/scene.ts';

function told(scene: Scene, type: string): string {
  const found = planned(scene).status.conditions?.find((one) => one.type === type);
  return `${found?.status} ${found?.reason}: ${found?.message}`;
}

describe('a cluster that the operator cannot see', () => {
  const { status } = planned({ members: three });
  const hidden = (numbers: number[], pod: SceneMember['pod'] = {}): Scene => ({
    members: three.map((one) => (numbers.includes(one.number) ? { ...one, answers: 'silent', pod } : one)),
    status,
  });
  const silentNode = { state: 'running', serverReady: true } as const;

  it.each([
    ['its leader', hidden([1]), 3],
    ['its followers', hidden([2, 3]), 3],
    ['any member', hidden([1, 2, 3]), 3],
    ['any node', hidden([1, 2, 3], silentNode), 0],
    ['the majority', { ...hidden([2, 3]), leader: null }, 3],
  ])('is not reported as down without an answer from %s', (_, scene, ready) => {
    expect(told(scene, 'Available')).toMatch(/^Unknown/);
    expect(told(scene, 'Degraded')).toMatch(/^True MembersUnreachable/);
    expect(planned(scene).status.readyReplicas).toBe(ready);
  });

  it('gets no advice to recover while a majority may still run', () => {
    const message = told({ ...hidden([2, 3], silentNode), leader: null }, 'Degraded');
    expect(message).toMatch(/^True QuorumLost/);
    expect(message).not.toContain('bootstrap');
  });
});

it.each<[Partial<SceneMember>, string]>([
  [{ claim: { deleting: true } }, 'foo-2: its volume claim is being deleted'],
  [{ behind: 5_000 }, 'foo-2: it follows foo-1, and has not caught up'],
  [{ answers: 'alone' }, 'foo-2: it knows no leader'],
  [{ pod: { state: 'running', lastTermination: 'OOMKilled' } }, 'it restarted after OOMKilled'],
  [
    { pod: { lastTermination: 'OOMKilled' } },
    'False Healthy: every member is healthy; foo-2 restarted after OOMKilled',
  ],
  [{ pod: { deleting: true, stuckTerminating: 'the remedy' } }, 'True PodStuckTerminating: the remedy'],
])('describes a member with %j', (fault, text) => {
  expect(told({ members: [member(1), member(2, fault), member(3)] }, 'Degraded')).toContain(text);
});

it.each([[[1]], [[1, 2, 3]], [[1, 3]]])('gives each cause once when the pods %j fail without a leader', (numbers) => {
  const fault = { answers: 'silent', pod: { state: 'failing', error: 'OOMKilled' } } as const;
  const members = three.map((one) => (numbers.includes(one.number) ? { ...one, ...fault } : one));
  const message = told({ members, leader: null, status: planned({ members: three }).status }, 'Degraded');
  expect(message.match(/OOMKilled/g)).toHaveLength(numbers.length);
});

it('repeats why members say that they are not ready', () => {
  const scene = { members: three, leader: null };
  const notReady = 'the name cannot be resolved';
  const answers = new Map([...observedScene(scene).answers].map(([name, one]) => [name, { ...one, notReady }]));
  expect(told({ ...scene, observed: { answers } }, 'Degraded')).toContain(notReady);
});

it.each([
  ['a', null, 'True InZone'],
  ['b', null, 'False AwaitingTransfer: foo-2 will lead'],
  ['c', null, 'False NoVoterInZone: no voter runs in c: foo-1 in a, foo-2 in b, foo-3 in no zone'],
  ['c', 'forbidden', 'Unknown ZoneUnknown: forbidden'],
])('reports on the preferred zone %s, and stays ready', (preferred, error, text) => {
  const ofMembers = new Map(Object.entries({ 'foo-1': 'a', 'foo-2': 'b' }));
  const scene = { members: three, observed: { zones: { preferred, ofMembers, error } } };
  expect(told(scene, 'LeaderInZone')).toContain(text);
  expect(told(scene, 'Ready')).toMatch(/^True/);
});

describe('a deleted pod', () => {
  const { status } = planned({ members: three });
  const withFirst = (pod: SceneMember['pod']): Scene => ({
    members: [member(1, { answers: 'silent', pod: pod ?? null }), member(2), member(3)],
    status,
  });

  it.each<SceneMember['pod']>([null, { deleting: true }, { state: 'running', overdue: true }, { state: 'failing' }])(
    'is named as the cause while members follow its server: %j',
    (pod) => {
      expect(told(withFirst(pod), 'Available')).toMatch(/^False LeaderNotReady: members still follow foo-1/);
      expect(told(withFirst(pod), 'Degraded')).toMatch(/^True MembersUnreachable.*may still run on its node/);
      expect(JSON.stringify(planned(withFirst(pod)).status)).not.toContain('network polic');
    },
  );

  it('of the only member is not blamed on network policies', () => {
    const scene = { members: [member(1, { answers: 'silent', pod: { deleting: true } })] };
    expect(told(scene, 'Degraded')).toContain('its pod is being deleted');
    expect(JSON.stringify(planned(scene).status)).not.toContain('network polic');
  });

  it('is not suspected while the pod of the leader is ready', () => {
    for (const type of ['Available', 'Degraded']) expect(told(withFirst({}), type)).toContain('network policies');
  });
});

it.each([
  ['full', 'behind', 'its disk is full'],
  ['exhausted', 'log', 'its disk is full'],
  ['full', 'leader', 'no answer from a leader'],
  ['ample', 'behind', 'bandwidth'],
])('explains a voter with a disk that is %s and the cause %s', (level, stuck, text) => {
  const disk = { level, freeBytes: 1, reserveBytes: 2 };
  for (const state of ['ready', 'running'] as const) {
    const members = [member(1), member(2, { stuck, disk, pod: { state } }), member(3)];
    expect(told({ members }, 'Degraded')).toContain(text);
  }
});

it('explains a learner with a full disk', () => {
  const learner = member(2, {
    role: 'learner',
    stuck: 'behind',
    disk: { level: 'full', freeBytes: 1, reserveBytes: 2 },
  });
  expect(told({ members: [member(1), learner], replicas: 3 }, 'Progressing')).toContain('its disk is full');
});
