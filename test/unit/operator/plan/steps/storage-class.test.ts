// A changed storage class reaches claims without a volume, and volumes that are being replaced.
import { hold, member, three } from '../../../../stress/simulation/operator/plan-rows.ts';
import type { Scene, SceneMember } from '../../../../stress/simulation/operator/scene.ts';

const other = { otherClass: true } as const;
const pending = { role: 'none', answers: 'silent', pod: { state: 'unscheduled' } } as const;
const first = (more: Partial<SceneMember>): Scene => ({
  members: [member(1, { ...pending, ...more })],
  replicas: 1,
  status: {},
});
const claim = { phase: 'Pending', ...other } as const;

hold([
  ['recreates the StatefulSet first', first({ statefulSet: other, claim }), 'delete-stateful-set foo-1'],
  ['then deletes the pending claim, even a kept one', first({ claim: { ...claim, kept: true } }), 'delete-claim foo-1'],
  ['then deletes the pod, which brings a new claim', first({ claim: null }), 'delete-pod foo-1'],
  ['leaves a pending claim that a person may have made', first({ claim: { phase: 'Pending' } }), 'nothing'],
  ['leaves a claim whose volume is chosen', first({ statefulSet: other, claim: { phase: 'Binding' } }), 'nothing'],
  [
    'corrects a member that is to be added',
    { members: [member(1), member(2, { ...pending, claim })], replicas: 3 },
    'delete-claim foo-2',
  ],
  ['leaves members that have volumes', { members: three.map((one) => ({ ...one, statefulSet: other })) }, 'nothing'],
  [
    'recreates the StatefulSet of a volume that is being deleted',
    { members: [member(1), member(2), member(3, { statefulSet: other, claim: { deleting: true } })] },
    'delete-stateful-set foo-3',
  ],
]);
