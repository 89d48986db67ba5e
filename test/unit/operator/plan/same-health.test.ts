// The leader decides which members are healthy, both in the GraveyarCluster resource and in
// `graveyar cluster status`. The operator has additional requirements.
import { describe, expect, it } from 'vitest';
import type { ClusterState } from '../../../../src/client/index.ts';
import { statusText } from '../../../../src/cli/cluster/status-text.ts';
import type { MemberAnswer, Observed } from '../../../../operator/plan/observed.ts';
import { plan } from '../../../../operator/plan/plan.ts';
import { member } from '../../../stress/simulation/operator/plan-rows.ts';
import type { SceneMember } from '../../../stress/simulation/operator/scene.ts';
import { observedScene } from '../../../stress/simulation/operator/scene.ts';

/**
 * Three members. The parameters are the leader's report on the third one, and its state in
 * Kubernetes.
 */
function observedWith(healthy: boolean | null, scene: Partial<SceneMember> = {}): Observed {
  const observed = observedScene({ members: [member(1), member(2), member(3, scene)] });
  const leader = leaderOf(observed);
  const members = leader.members.map((one) => (one.name === 'foo-3' ? { ...one, healthy } : one));
  return { ...observed, answers: new Map(observed.answers).set('foo-1', { ...leader, members }) };
}

function leaderOf({ answers }: Observed): MemberAnswer {
  const leader = answers.get('foo-1');
  if (leader?.kind !== 'member') throw new Error('foo-1 answers');
  return leader;
}

function inTheResource(observed: Observed): boolean | undefined {
  return plan(observed).status.members?.find(({ name }) => name === 'foo-3')?.healthy;
}

/** What the command prints about foo-3, from the report of the same leader. */
function inTheCommand(observed: Observed): string | undefined {
  const { members, ...rest } = leaderOf(observed);
  const unknown = { snapshotting: null, caughtUp: null, quarantine: null, disk: null };
  const others = { peerAddress: 'p:1', clientAddress: 'c:1', ...unknown };
  const state: ClusterState = {
    ...rest,
    archive: null,
    snapshot: null,
    events: 0,
    newestEventAt: null,
    quarantine: null,
    quarantineKind: null,
    risks: [],
    members: members.map((each) => ({ ...each, ...others })),
  };
  const text = statusText(state, 0);
  expect(text).toContain(`${/^foo-3 .* yes /m.test(text) ? 3 : 2} of 3 voters are healthy`);
  return /^foo-3 +\d+ +voter +(\w+)/m.exec(text)?.[1];
}

describe('a member', () => {
  it.each([true, false])('is healthy in both if the leader reports it as healthy, else in neither: %s', (healthy) => {
    const observed = observedWith(healthy);
    expect(inTheResource(observed)).toBe(healthy);
    expect(inTheCommand(observed)).toBe(healthy ? 'yes' : 'no');
  });

  it.each<[string, Partial<SceneMember>]>([
    ['without a ready pod', { pod: { state: 'running' } }],
    ['about to lose its volume', { claim: { deleting: true } }],
  ])('%s is not healthy for the operator alone', (_, scene) => {
    const observed = observedWith(true, scene);
    expect(inTheResource(observed)).toBe(false);
    expect(inTheCommand(observed)).toBe('yes');
  });

  it('has an unknown health without a report of a leader', () => {
    const observed = observedWith(null);
    expect(inTheResource(observed)).toBe(false);
    expect(inTheCommand(observed)).toBe('unknown');
  });
});
