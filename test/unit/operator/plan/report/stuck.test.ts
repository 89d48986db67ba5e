// A stuck member keeps its pod, its vote and its volume, and the status names the cause.
import { describe, expect, it } from 'vitest';
import { STUCK_CAUSES } from '../../../../../src/domain/stuck-member.ts';
import { member, planned, stepOf, three } from '../../../../stress/simulation/operator/plan-rows.ts';
import type { Scene } from '../../../../stress/simulation/operator/scene.ts';

const conditionOf = (scene: Scene, type: string): unknown =>
  planned(scene).status.conditions?.find((condition) => condition.type === type);

describe.each([...Object.entries(STUCK_CAUSES), ['later', 'it is stuck: later']])('the cause %s', (cause, text) => {
  const stuck = { stuck: cause, pod: { state: 'running', overdue: true } } as const;
  const followers = [member(2, stuck), member(3, stuck)];
  const all = [member(1, stuck), ...followers];
  const message: unknown = expect.stringContaining(text);

  it.each<[string, Scene, string]>([
    ['a follower', { members: [member(1), member(2, stuck), member(3)] }, 'MemberUnhealthy'],
    ['all followers', { members: [member(1), ...followers] }, 'MemberUnhealthy'],
    ['the only member', { members: [member(1, stuck)] }, 'MemberUnhealthy'],
    ['all members', { members: all }, 'MemberUnhealthy'],
    ['all members without a leader', { members: all, leader: null }, 'QuorumLost'],
  ])('of %s is reported, and changes nothing', (_, scene, reason) => {
    expect(planned(scene)).toMatchObject({ step: null, maintenance: [] });
    expect(conditionOf(scene, 'Degraded')).toMatchObject({ status: 'True', reason, message });
  });

  it('of the leader is reported, and moves the leadership', () => {
    const scene = { members: [member(1, stuck), member(2), member(3)] };
    expect(planned(scene)).toMatchObject({ step: { kind: 'transfer-leadership' }, maintenance: [] });
    expect(conditionOf(scene, 'Degraded')).toMatchObject({ status: 'True', reason: 'MemberUnhealthy', message });
  });

  it('of a learner is reported, and delays its promotion', () => {
    const scene = { members: [...three, member(2, { ...stuck, id: 201, role: 'learner' })] };
    expect(stepOf(scene)).toBe('nothing');
    expect(conditionOf(scene, 'Progressing')).toMatchObject({ message });
  });

  it('of a follower protects the volume of another, even before the leader knows of it', () => {
    const damaged = member(3, { quarantine: { kind: 'damaged', text: 'damaged: a page' } });
    expect(stepOf({ members: [member(1), member(2), damaged] })).toBe('delete-claim foo-3');
    expect(stepOf({ members: [member(1), member(2, { stuck: cause }), damaged] })).toBe('nothing');
  });

  it('of all followers holds back an update and a scale-down', () => {
    const members = [member(1), ...followers];
    expect(stepOf({ members, observed: { templateHash: 'next' } })).toBe('nothing');
    expect(stepOf({ members, replicas: 1 })).toBe('nothing');
  });
});
