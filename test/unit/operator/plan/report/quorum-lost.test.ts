// Without a majority, the status names the way out, and what it costs.
import { expect, it } from 'vitest';
import { member, planned, silent } from '../../../../stress/simulation/operator/plan-rows.ts';
import type { Scene, SceneMember } from '../../../../stress/simulation/operator/scene.ts';

const emptied = [member(2, { answers: 'waiting' }), member(3, { answers: 'waiting' })];
const gone = [2, 3].map((number) => member(number, { answers: 'silent', pod: null, statefulSet: null, claim: null }));
const RECOVER =
  /The cluster cannot regain a majority without the lost volumes of foo-2, foo-3\. A recovery loses the acknowledged events that foo-1 had not received.*fromVolumes: \[data-foo-1-0\]$/;

function told(members: readonly SceneMember[], more: Partial<Scene> = {}): string {
  const found = planned({ members, leader: null, ...more }).status.conditions?.find(({ type }) => type === 'Degraded');
  expect(found).toMatchObject({ status: 'True', reason: 'QuorumLost' });
  return found?.message ?? '';
}

it('names the survivor, also when it is installed again without spec.bootstrap', () => {
  expect(told([member(1), ...emptied])).toMatch(RECOVER);
  expect(told([member(1), ...gone], { status: {} })).toMatch(RECOVER);
});

it('advises to wait for members whose volumes exist', () => {
  expect(told([member(1), member(2, silent), member(3, silent)])).toMatch(
    /Wait for the members, unless.*\[data-foo-1-0\]/,
  );
});

it('gives no advice during an election, or while the only member restarts', () => {
  expect(told([member(1, silent)])).not.toContain('bootstrap');
  expect(told([member(1), member(2), member(3, silent)])).not.toContain('bootstrap');
});

it.each<[string, Partial<SceneMember>, RegExp]>([
  ['goes with the cluster', { claim: { ownedByCluster: true } }, /first set spec\.storage\.whenDeleted to Retain/],
  ['is being deleted', { claim: { deleting: true } }, /Copy the data of data-foo-1-0 now/],
  ['is damaged', { quarantine: { kind: 'damaged', text: 'damaged' } }, /spec\.bootstrap\.fromBackup/],
])('does not offer a survivor that %s', (_, survivor, advice) => {
  const message = told([member(1, survivor), ...emptied]);
  expect(message).toMatch(advice);
  expect(message).not.toContain('[data-foo-1-0]');
});
