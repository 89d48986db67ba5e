// Mistakes planted in the rules of the plan. The laws of the simulated world must catch each of
// them; otherwise the laws would prove nothing. The seed is fixed, so every run uses the same
// lives.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { viewCluster } from '../../../../operator/plan/cluster-view.ts';
import type { Instance, Instances } from '../../../../operator/plan/instance.ts';
import type { Rules } from '../../../../operator/plan/rules.ts';
import { RULES } from '../../../../operator/plan/rules.ts';
import { live, stories } from './story.ts';

const LIVES = 1500;

/** The message of the first life that fails under these rules; null: none fails. */
function firstFailure(rules: Partial<Rules>): Promise<string | null> {
  const property = fc.property(stories('fresh'), (story) => {
    live(story, { ...RULES, ...rules });
  });
  return fc.assert(property, { numRuns: LIVES, seed: 3, endOnFailure: true }).then(
    () => null,
    (error: unknown) => {
      if (error instanceof Error && error.cause instanceof Error) return error.cause.message.split('\n')[0] ?? '';
      throw error;
    },
  );
}

/** Trusts any member that calls itself leader, even if no other follows it. */
function trustAnyLeader(clusterId: string, instances: Instances): ReturnType<typeof viewCluster> {
  for (const instance of instances.values()) {
    const { answer } = instance;
    if (answer.kind !== 'member' || answer.role !== 'leader') continue;
    const follow = ([name, other]: [string, Instance]): [string, Instance] => {
      const { answer: said } = other;
      if (said.kind !== 'member') return [name, other];
      return [
        name,
        {
          ...other,
          answer: {
            ...said,
            term: answer.term,
            leaderId: answer.memberId,
            role: said === answer ? 'leader' : 'follower',
          },
        },
      ];
    };
    return viewCluster(clusterId, new Map([...instances].map(follow)));
  }
  return null;
}

describe('the laws of the simulated world catch a plan that', () => {
  const mistakes: readonly (readonly [string, Partial<Rules>, RegExp])[] = [
    ['stops members without checking the others', { mayStop: () => true }, /no majority|which leads/],
    ['removes voters without checking the others', { mayRemove: ({ voters }) => voters.length > 1 }, /quorum/],
    [
      'promotes learners without checking the voters',
      { mayPromote: (_, learner) => learner.healthy },
      /healthy majority|does not converge/,
    ],
    ['replaces voters that are only unreachable', { mayReplace: () => true }, /without a quorum|does not converge/],
    ['adds a second learner', { mayAddLearner: () => true }, /second learner/],
    [
      'mistakes current members for removed ones',
      { isFormerMember: ({ voters }) => voters.length >= 3, mayDeleteVolume: () => true },
      /deletes the volume/,
    ],
    ['trusts any leader', { viewCluster: trustAnyLeader }, /./],
    [
      'counts half as a majority',
      {
        mayStop: (view, { id }) =>
          view.voters.filter((one) => one.works && one.id !== id).length >= view.voters.length / 2,
      },
      /no majority/,
    ],
    [
      'bootstraps with any waiting member',
      {
        mayBootstrap: (_, instances) => [...instances.values()].find(({ answer }) => answer.kind === 'waiting') ?? null,
      },
      /bootstraps|does not converge/,
    ],
  ];
  it.each(mistakes)('%s', { timeout: 600_000 }, async (_, rules, expected) => {
    expect(await firstFailure(rules)).toMatch(expected);
  });
});
