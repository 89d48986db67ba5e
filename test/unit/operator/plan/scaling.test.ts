// The steps that add and remove members, for each observed state of a cluster.
import { describe } from 'vitest';
import { hold, member, silent, three } from '../../../stress/simulation/operator/plan-rows.ts';
import type { SceneMember } from '../../../stress/simulation/operator/scene.ts';

const five = [...three, member(4), member(5)];

describe('scaling up', () => {
  const next = (number: number): SceneMember => member(number, { role: 'none' });
  const starting = (number: number): SceneMember =>
    member(number, { role: 'none', answers: 'silent', pod: { state: 'starting' } });
  const learner = (more: Partial<SceneMember> = {}): SceneMember => member(2, { role: 'learner', ...more });
  hold([
    [
      'creates the member with the lowest free number',
      { members: [member(1), next(3)], replicas: 3 },
      'apply-stateful-set foo-2',
    ],
    [
      'creates all missing members without waiting for the others',
      { members: [member(1), starting(2)], replicas: 3 },
      'apply-stateful-set foo-3',
    ],
    [
      'adds a waiting process as a learner',
      { members: [member(1), next(2), starting(3)], replicas: 3 },
      'add-learner foo-2',
    ],
    [
      'adds the first process that is ready',
      { members: [member(1), starting(2), next(3)], replicas: 3 },
      'add-learner foo-3',
    ],
    [
      'adds only one learner at a time',
      { members: [member(1), learner({ behind: 5000 }), next(3)], replicas: 3 },
      'nothing',
    ],
    [
      'promotes a learner that has caught up',
      { members: [member(1), learner(), next(3)], replicas: 3 },
      'promote foo-2',
    ],
    [
      'does not promote a learner that is 1,001 entries behind',
      { members: [member(1), learner({ behind: 1001 }), next(3)], replicas: 3 },
      'nothing',
    ],
    [
      'promotes a learner that is 1,000 entries behind',
      { members: [member(1), learner({ behind: 1000 }), next(3)], replicas: 3 },
      'promote foo-2',
    ],
    [
      'goes to an even number of voters only when the next process is ready',
      { members: [member(1), learner(), starting(3)], replicas: 3 },
      'nothing',
    ],
    ['removes a learner that is no longer wanted', { members: [member(1), learner()], replicas: 1 }, 'remove foo-2'],
    [
      'removes a learner that has lost its volume',
      { members: [member(1), learner(), member(2, { id: 201, role: 'none' }), next(3)], replicas: 3 },
      'remove foo-2',
    ],
    [
      'does not remove a learner that does not answer',
      { members: [member(1), learner({ answers: 'silent' }), next(3)], replicas: 3 },
      'nothing',
    ],
    [
      'waits during a configuration change',
      { members: [member(1), next(2), next(3)], replicas: 3, joint: true },
      'nothing',
    ],
    [
      'deletes the volume of a removed member before its name is reused',
      { members: [member(1), member(2, { role: 'none', answers: 'removed' }), next(3)], replicas: 3 },
      'delete-claim foo-2',
    ],
    [
      'skips a process with data of another cluster',
      { members: [member(1), member(2, { role: 'none', answers: 'foreign' }), next(3)], replicas: 3 },
      'apply-stateful-set foo-4',
    ],
  ]);
});

describe('scaling down', () => {
  const three4 = [...three, member(4)];
  const unseen = { answers: 'silent', claim: { kept: true } } as const;
  const isFormerMember = (more: Partial<SceneMember>): SceneMember =>
    member(3, { role: 'none', answers: 'removed', ...more });
  hold([
    ['removes the member with the highest number', { members: five, replicas: 3 }, 'remove foo-5'],
    ['passes through an even number of voters', { members: three4, replicas: 3 }, 'remove foo-4'],
    [
      'transfers leadership first if that member leads',
      { members: three, leader: 3, replicas: 1 },
      'transfer-leadership foo-1',
    ],
    [
      'removes unhealthy members first',
      { members: [member(1), member(2, silent), member(3)], replicas: 1 },
      'remove foo-2',
    ],
    [
      'removes a member without its volume before one that does not answer',
      {
        members: [member(1), member(2), member(3, silent), member(4), member(5, { claim: { phase: 'Lost' } })],
        replicas: 3,
      },
      'remove foo-5',
    ],
    ['removes no member without a majority', { members: [member(1), member(2, silent)], replicas: 1 }, 'nothing'],
    [
      'removes all surplus voters before it deletes objects',
      { members: [member(1), member(2), isFormerMember({})], replicas: 1 },
      'remove foo-2',
    ],
    ['then deletes the volume claim', { members: [member(1), isFormerMember({})], replicas: 1 }, 'delete-claim foo-3'],
    [
      'then deletes the StatefulSet',
      { members: [member(1), isFormerMember({ claim: { deleting: true } })], replicas: 1 },
      'delete-stateful-set foo-3',
    ],
    [
      'deletes a claim without a StatefulSet',
      { members: [member(1), isFormerMember({ answers: 'silent', pod: null, statefulSet: null })] },
      'delete-claim foo-3',
    ],
    [
      'keeps a retained claim with unknown contents',
      { members: [member(1), isFormerMember({ ...unseen, pod: null, statefulSet: null })] },
      'nothing',
    ],
    ['keeps a claim of another cluster', { members: [member(1), isFormerMember({ answers: 'foreign' })] }, 'nothing'],
    [
      'recreates the StatefulSet of a pod that does not run, to learn what is on its volume',
      { members: [member(1), isFormerMember({ ...silent, claim: { kept: true }, statefulSet: null })] },
      'apply-stateful-set foo-3',
    ],
    [
      'waits for a pod that runs',
      { members: [member(1), isFormerMember({ ...unseen, statefulSet: null })] },
      'nothing',
    ],
  ]);
});
