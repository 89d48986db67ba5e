// Updates and drains of a cluster whose members are sick.
import { describe, expect, it } from 'vitest';
import { hold, member, planned, silent } from '../../../../stress/simulation/operator/plan-rows.ts';
import type { Scene, SceneMember } from '../../../../stress/simulation/operator/scene.ts';

type Fault = Partial<SceneMember>;
const unready = { pod: { state: 'running', overdue: true } } as const;
const old = { pod: { ...unready.pod, templateHash: 'old' } } as const;
const doomed = { claim: { deleting: true } };
const sceneOf = (faults: readonly Fault[], leader: number | null = null): Scene => ({
  members: faults.map((fault, index) => member(index + 1, fault)),
  leader,
});

/** Returns the scene as it is so many seconds after the operator first saw it. */
function after(seconds: number, faults: readonly Fault[], leader: number | null = null): Scene {
  const scene = sceneOf(faults, leader);
  const { status } = planned({ ...scene, observed: { now: '2026-05-04T03:02:00Z' } });
  return { ...scene, status, observed: { now: `2026-05-04T03:02:${seconds}Z` } };
}

describe('a new template, while no member serves,', () => {
  const stuck = { ...old, stuck: 'state' };
  const mute = { ...old, answers: 'silent' } as const;
  const unseen = { ...mute, pod: { ...old.pod, serverReady: true } } as const;
  hold([
    ['waits for an election', after(29, [old, old, old]), 'nothing'],
    ['then reaches a running member', after(30, [old, old, old]), 'delete-pod foo-1'],
    ['reaches members that do not answer', after(30, [mute, mute, mute]), 'delete-pod foo-1'],
    ['reaches unready members whose leader does not answer', after(30, [mute, old, old], 1), 'delete-pod foo-1'],
    ['reaches stuck members with a leader', after(30, [stuck, stuck, stuck], 1), 'delete-pod foo-1'],
    ['waits for a pod that ends', after(30, [{ pod: { ...old.pod, deleting: true } }, old, old]), 'nothing'],
    [
      'passes a hung pod',
      after(30, [{ pod: { ...old.pod, deleting: true, stuckTerminating: 'x' } }, old, old]),
      'delete-pod foo-2',
    ],
    ['goes on once it runs', after(30, [unready, old, old]), 'delete-pod foo-2'],
    ['stops if it runs nowhere', after(30, [silent, old, old]), 'nothing'],
    ['passes a member with a fault of its own', after(30, [silent, unready, old]), 'delete-pod foo-3'],
    ['spares a volume that would go with its pod', after(30, [{ ...old, ...doomed }, old, old]), 'delete-pod foo-2'],
    [
      'spares it in a crashing pod too',
      after(30, [{ ...silent, ...doomed, pod: { ...silent.pod, templateHash: 'old' } }]),
      'nothing',
    ],
    ['spares members that may serve unseen', after(30, [unseen, unseen, unseen]), 'nothing'],
  ]);
});

it.each<[string, Scene, string[]]>([
  ['the crashing first member', { ...sceneOf([silent]), replicas: 3, status: {} }, ['foo-1']],
  ['crashing members, but not the survivor', sceneOf([unready, silent, silent]), ['foo-2', 'foo-3']],
  ['two sick members of five', sceneOf([{}, {}, {}, unready, silent], 1), ['foo-4', 'foo-5']],
  ['no unready member that the majority needs', sceneOf([{}, unready, silent], 1), ['foo-3']],
  ['no pod that holds a deleted claim', sceneOf([unready, { ...silent, ...doomed }, unready]), []],
])('beyond the budget, a drain may evict %s', (_, scene, names) => {
  const flagged = planned(scene).maintenance.filter(({ kind }) => kind === 'flag-pod');
  expect(flagged).toMatchObject(names.map((name) => ({ member: name, flag: 'evictable', isSet: true })));
});
