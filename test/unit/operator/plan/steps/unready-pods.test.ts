// Pods that are unready for a cause outside the server: a sidecar, a gate, or too little memory.
import { describe, expect, it } from 'vitest';
import { STEADY_MILLIS } from '../../../../../operator/plan/steps/leadership-transfer.ts';
import { member, planned, stepOf, three } from '../../../../stress/simulation/operator/plan-rows.ts';
import type { Scene } from '../../../../stress/simulation/operator/scene.ts';

const unready = { state: 'running', serverReady: true, unreadyCause: 'unready: [proxy]' } as const;
const conditionOf = (scene: Scene, type: string) => planned(scene).status.conditions?.find((one) => one.type === type);

describe('a leader with an unready pod', () => {
  const scene = (leader: object, others: object = {}): Scene => ({
    members: [member(1, { pod: { ...unready, ...leader } }), member(2, { pod: others }), member(3, { pod: others })],
  });

  it('hands over once that has lasted, and the status names the cause', () => {
    expect(stepOf(scene({ readinessMillis: STEADY_MILLIS - 1 }))).toBe('nothing');
    expect(stepOf(scene({ readinessMillis: STEADY_MILLIS }))).toBe('transfer-leadership foo-2');
    expect(conditionOf(scene({}), 'Available')?.message).toContain('[proxy]');
  });

  it('stays while no other pod is steadily ready', () => {
    expect(stepOf(scene({}, unready))).toBe('nothing');
    expect(stepOf(scene({}, { readinessMillis: STEADY_MILLIS - 1 }))).toBe('nothing');
  });

  it('first stops being preferred, so that it does not take the leadership back', () => {
    const observed = { zones: { preferred: 'a', ofMembers: new Map([['foo-1', 'a']]), error: null } };
    const preferred = planned({ ...scene({ flags: ['preferredLeader'] }), observed });
    expect(preferred).toMatchObject({ step: null, maintenance: [{ member: 'foo-1', flag: 'preferredLeader' }] });
    expect(planned({ ...scene({}), observed })).toMatchObject({
      step: { kind: 'transfer-leadership' },
      maintenance: [],
    });
  });
});

describe('a low memory limit', () => {
  const resource = { lowMemoryLimit: '128Mi' };
  const old = [1, 2].map((number) => member(number, { pod: { templateHash: 'old' } }));

  it('is applied with a warning', () => {
    expect(stepOf({ members: [...old, member(3)], resource })).toBe('delete-pod foo-2');
    expect(conditionOf({ members: three, resource }, 'Warning')?.reason).toBe('MemoryLimitTooLow');
    expect(conditionOf({ members: three, resource }, 'Ready')?.status).toBe('True');
  });

  it('reaches the next member only after a minute without a failure', () => {
    const stepAfter = (readinessMillis: number) =>
      stepOf({ members: [...old, member(3, { pod: { readinessMillis } })], resource });
    expect([59_999, 60_000].map(stepAfter)).toEqual(['nothing', 'delete-pod foo-2']);
  });

  it('spares the last sound member in an outage', () => {
    const failed = { pod: { state: 'running', lastTermination: 'OOMKilled' } } as const;
    const members = [
      member(1, { pod: { state: 'running', templateHash: 'old' } }),
      member(2, failed),
      member(3, failed),
    ];
    expect(conditionOf({ members, leader: null }, 'Progressing')?.message).toContain('updating foo-1');
    expect(conditionOf({ members, leader: null, resource }, 'Progressing')?.message).not.toContain('updating foo-1');
  });

  it('stops the rollout, and is named, when a member has failed with it', () => {
    const scene = { members: [...old, member(3, { pod: { lastTermination: 'OOMKilled' } })], resource };
    expect(stepOf(scene)).toBe('nothing');
    expect(conditionOf(scene, 'Degraded')?.message).toMatch(/foo-3 has failed.*128Mi/);
  });
});
