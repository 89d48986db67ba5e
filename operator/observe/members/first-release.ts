/**
 * Finds the members that the operator of the first release created. Their pods may be down, so the
 * arguments tell: every later operator passes `--owner`.
 */
import { FULL_STOP_ANNOTATION } from '../../api/graveyar-cluster.ts';
import type { GraveyarCluster } from '../../api/graveyar-cluster.ts';
import type { Observed } from '../../plan/observed.ts';
import { CONTAINER } from '../../resources/names.ts';
import type { Pod, StatefulSet } from '../kinds.ts';
import { memberOf } from './member-objects.ts';

/**
 * The result is empty if no template and no pod is of that release. Pods that are being deleted do
 * not count.
 */
export function observeFirstRelease(
  { metadata, spec }: GraveyarCluster,
  sets: readonly StatefulSet[],
  pods: readonly Pod[],
): Pick<Observed, 'firstRelease'> {
  const servers = [
    ...sets.map((set) => serverIn(memberOf(set), set.spec?.template?.spec)),
    ...pods
      .filter((pod) => pod.metadata?.deletionTimestamp === undefined)
      .map((pod) => serverIn(memberOf(pod), pod.spec)),
  ];
  const members = [...new Set(servers.filter(({ isOld }) => isOld).map(({ member }) => member))];
  if (members.length === 0) return {};
  // Admission webhooks may rewrite the image of a pod, but not that of a template.
  const templates = servers.slice(0, sets.length);
  const old = templates.filter(({ isOld }) => isOld);
  const hasNewImage = old.length === 0 || old.some(({ image }) => image !== spec.image.reference);
  return {
    firstRelease: { members, hasNewImage, isStopAllowed: metadata.annotations?.[FULL_STOP_ANNOTATION] === 'true' },
  };
}

interface Server {
  readonly member: string;
  readonly image: string | undefined;
  readonly isOld: boolean;
}

function serverIn(member: string, spec: Pod['spec']): Server {
  const { args = [], image } = spec?.containers?.find(({ name }) => name === CONTAINER) ?? {};
  return {
    member,
    image,
    isOld: args.includes('--wait-for-cluster') && !args.some((arg) => arg.startsWith('--owner=')),
  };
}
