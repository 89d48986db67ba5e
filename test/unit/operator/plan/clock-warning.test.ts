// The condition Warning reports what members say about their own clocks.
import { expect, it } from 'vitest';
import { answerOf } from '../../../../operator/observe/members/query-members.ts';
import type { ClusterState } from '../../../../src/client/index.ts';
import { member, planned } from '../../../stress/simulation/operator/plan-rows.ts';
import { observedScene } from '../../../stress/simulation/operator/scene.ts';

it('a warning names a wrong clock once, with its jump, and the cluster stays ready', () => {
  const scene = { members: [member(1), member(2), member(3)] };
  const answers = new Map(observedScene(scene).answers);
  for (const [name, answer] of answers) {
    if (answer.kind !== 'member') continue;
    const members = answer.members.map((one) => {
      return { ...one, disk: null, clockProblem: one.name === 'foo-1' ? 'jumped ahead by 10 days' : undefined };
    });
    answers.set(name, answerOf({ ...answer, members } as unknown as ClusterState, name));
  }
  const { conditions = [] } = planned({ ...scene, observed: { answers } }).status;
  expect(conditions.find(({ type }) => type === 'Warning')).toMatchObject({
    status: 'True',
    reason: 'ClockWrong',
    message: 'the clock of foo-1 jumped ahead by 10 days',
  });
  expect(conditions.find(({ type }) => type === 'Ready')?.status).toBe('True');
});
