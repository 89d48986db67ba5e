// The order in which members restart with a new template.
import { describe } from 'vitest';
import { hold, member, silent, three } from '../../../../stress/simulation/operator/plan-rows.ts';

const old = { pod: { templateHash: 'old' }, statefulSet: { templateHash: 'old' } };
const oldPod = { pod: { templateHash: 'old' } };

describe('a rolling update', () => {
  const all = three.map((one) => ({ ...one, ...old }));
  hold([
    ['applies the new template to the last follower first', { members: all }, 'apply-stateful-set foo-3'],
    [
      'then restarts that follower',
      { members: [member(1, old), member(2, old), member(3, oldPod)] },
      'delete-pod foo-3',
    ],
    [
      'waits until the follower is ready',
      { members: [member(1, old), member(2, old), member(3, { pod: { state: 'running' } })] },
      'nothing',
    ],
    [
      'continues with the next follower',
      { members: [member(1, old), member(2, old), member(3)] },
      'apply-stateful-set foo-2',
    ],
    [
      'applies the new template to the leader last',
      { members: [member(1, old), member(2), member(3)] },
      'apply-stateful-set foo-1',
    ],
    [
      'transfers leadership before it restarts the leader',
      { members: [member(1, oldPod), member(2), member(3)] },
      'transfer-leadership foo-2',
    ],
    [
      'stops at a member that does not become ready',
      { members: [member(1, old), member(2, old), member(3, silent)] },
      'nothing',
    ],
    [
      'continues at that member with a corrected template',
      { members: [member(1, old), member(2, old), member(3, { ...silent, ...old })] },
      'apply-stateful-set foo-3',
    ],
    [
      'restarts unhealthy members first',
      { members: [member(1, old), member(2, { answers: 'silent', ...oldPod }), member(3, old)] },
      'delete-pod foo-2',
    ],
    ['restarts the only member', { members: [member(1, oldPod)] }, 'delete-pod foo-1'],
    [
      'adds a member first if the volume of the only member is being deleted',
      { members: [member(1, { ...oldPod, claim: { deleting: true } })] },
      'apply-stateful-set foo-2',
    ],
    [
      'does not restart the only member while others are joining',
      {
        members: [
          member(1, oldPod),
          member(2, { role: 'none', answers: 'silent', pod: { state: 'unscheduled' } }),
          member(3, { role: 'none', answers: 'silent', pod: { state: 'unscheduled' } }),
        ],
        replicas: 3,
      },
      'nothing',
    ],
    [
      'restarts a failing member even without a leader',
      { members: [member(1, { ...silent, pod: { state: 'failing', templateHash: 'old' } })], leader: null },
      'delete-pod foo-1',
    ],
    [
      'does not restart members that answer while there is no leader',
      { members: [member(1, oldPod), member(2, oldPod), member(3, oldPod)], leader: null },
      'nothing',
    ],
    ['does nothing while the cluster is paused', { members: all, resource: { paused: true } }, 'nothing'],
  ]);
});
