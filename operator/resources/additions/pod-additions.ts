/**
 * Adds to a pod what the spec asks for: server settings, variables, volumes and user ids.
 *
 * Invariant: without these fields, the pod stays exactly as it is, and so does its template hash.
 */
import type { V1Container, V1PodSecurityContext, V1PodSpec, V1Volume } from '@kubernetes/client-node';
import { flagOf } from '../../../src/runtime/config/setting.ts';
import { SETTING_KEYS, settingOf } from '../../../src/runtime/config/settings.ts';
import type { GraveyarCluster } from '../../api/graveyar-cluster.ts';
import type { Plain } from '../built-object.ts';
import { withOptionalSecrets, withoutUnusableVariables } from './secret-uses.ts';

type Container = Plain<V1Container>;

/** The user of the image. */
const USER_ID = 65_532;

/** Keeps the names of additional volumes apart from the operator's, future ones included. */
const VOLUME_PREFIX = 'extra-';

/** Returns the pod with the additions. Init containers get them too: a restore may need a proxy. */
export function withAdditions(cluster: GraveyarCluster, pod: Plain<V1PodSpec>): Plain<V1PodSpec> {
  const volumes = (cluster.spec.volumes ?? []).map(withOptionalSecrets);
  const extendContainer = (container: Container): Container => withConfig(cluster, withEnvironment(cluster, container));
  const all = [...(pod.volumes ?? []), ...volumes.map((volume) => ({ ...volume, name: VOLUME_PREFIX + volume.name }))];
  return {
    ...pod,
    containers: pod.containers.map(extendContainer),
    ...(pod.initContainers === undefined ? {} : { initContainers: pod.initContainers.map(extendContainer) }),
    volumes: securityContextOf(cluster).fsGroup === undefined ? all.map(readableByAnyUser) : all,
  };
}

/**
 * Returns the pod's security context, which meets the restricted Pod Security Standard unless the
 * spec overrides it. With `platformIds`, a platform such as OpenShift assigns user and group ids.
 */
export function securityContextOf({ spec: { pod } }: GraveyarCluster): Plain<V1PodSecurityContext> {
  const { platformIds = false, securityContext = {} } = pod;
  const { runAsUser: id = USER_ID } = securityContext;
  return {
    ...(platformIds ? {} : { runAsUser: id, runAsGroup: id, fsGroup: id }),
    // Only owners can write the files, so after a change of the user the group needs that right.
    fsGroupChangePolicy: platformIds || id !== USER_ID ? 'Always' : 'OnRootMismatch',
    runAsNonRoot: true,
    seccompProfile: { type: 'RuntimeDefault' },
    ...securityContext,
  };
}

/**
 * Returns the further ports for clients that `kurrentPort` and `webPort` in `spec.config` ask for.
 */
export function extraPortsOf({ spec: { config } }: GraveyarCluster): { name: 'kurrent' | 'web'; port: number }[] {
  return (['kurrent', 'web'] as const).flatMap((name) => {
    const port = config?.[`${name}Port`];
    return port === undefined ? [] : [{ name, port: Number(port) }];
  });
}

/** Unless the platform assigns a group, the files of Secrets belong to root. */
function readableByAnyUser(volume: Plain<V1Volume>): Plain<V1Volume> {
  const isOwn = volume.secret !== undefined && !volume.name.startsWith(VOLUME_PREFIX);
  return isOwn ? { ...volume, secret: { ...volume.secret, defaultMode: 0o444 } } : volume;
}

function withEnvironment(cluster: GraveyarCluster, container: Container): Container {
  const { env = [], envFrom = [], volumeMounts = [] } = cluster.spec;
  const given = withOptionalSecrets({ env, envFrom });
  const mounts = volumeMounts.map((mount) => ({ ...mount, name: VOLUME_PREFIX + mount.name }));
  return {
    ...withoutUnusableVariables(cluster, { ...container, ...given, env: [...(container.env ?? []), ...given.env] }),
    ...(mounts.length === 0 ? {} : { volumeMounts: [...(container.volumeMounts ?? []), ...mounts] }),
  };
}

/**
 * Passes `spec.config` as flags, because a server that is too old for a setting would ignore a
 * variable.
 */
function withConfig(cluster: GraveyarCluster, container: Container): Container {
  const { args = [], ports = [] } = container;
  if (args[0] !== 'serve') return container;
  const given = Object.entries(cluster.spec.config ?? {}).sort(([a], [b]) => (a < b ? -1 : 1));
  const kept = args.filter((arg) => !given.some(([key]) => arg.split('=', 1)[0] === flagOf(key)));
  // Kubernetes expands `$(NAME)` in arguments, and turns `$$` into `$`.
  const flags = given.map(
    ([key, value]) => `${flagOf(key)}=${normalizedValue(key, String(value)).replaceAll('$', () => '$$')}`,
  );
  const extra = extraPortsOf(cluster).map(({ name, port }) => ({ name, containerPort: port, protocol: 'TCP' }));
  return { ...container, args: [...kept, ...flags], ports: [...ports, ...extra] };
}

/** Normalizes the value of an enum setting, because another spelling would restart the members. */
function normalizedValue(key: string, text: string): string {
  const [setting] = SETTING_KEYS.filter((known) => known === key).map(settingOf);
  const word = setting?.placeholder === '<word>' ? setting.schema.safeParse(text).data : undefined;
  return typeof word === 'string' ? word : text;
}
