/**
 * Validates what users add to the pods: `spec.config`, `spec.env` and `spec.volumeMounts`. The API
 * server cannot tell whether the server would start with these settings, or whether variables and
 * mounts collide with the operator's. No member restarts for a spec that fails here.
 */
import type { V1Container } from '@kubernetes/client-node';
import { loadSettings } from '../../../src/runtime/config/load-settings.ts';
import { flagOf } from '../../../src/runtime/config/setting.ts';
import { SettingsError } from '../../../src/runtime/config/settings-error.ts';
import { SETTING_KEYS } from '../../../src/runtime/config/settings.ts';
import { InvalidCluster } from '../../api/graveyar-cluster.ts';
import type { GraveyarCluster } from '../../api/graveyar-cluster.ts';
import { RESERVED_SETTINGS } from '../../api/server-config.ts';
import type { Plain } from '../built-object.ts';
import { cqlDeployment } from '../cql-deployment.ts';
import { memberName, PORTS } from '../names.ts';
import { podTemplate } from '../pod-template.ts';
import { extraPortsOf } from './pod-additions.ts';

type Container = Plain<V1Container>;

const KEY_OF_FLAG = new Map(SETTING_KEYS.map((key) => [flagOf(key), key]));
const BACKUP_SETTINGS = ['archiveTo', 'archiveKeyFile', 'archiveKeep'];

/** Throws {@link InvalidCluster} with all problems. */
export function checkAdditions(cluster: GraveyarCluster): void {
  const { config, env, volumeMounts, storage } = cluster.spec;
  if (config === undefined && env === undefined && volumeMounts === undefined) return;
  const { containers = [], initContainers = [] } =
    (storage.cql === undefined
      ? podTemplate(cluster, memberName(cluster.metadata.name, 1)).spec
      : cqlDeployment(cluster, storage.cql).spec?.template.spec) ?? {};
  const problems = new Set([
    ...configProblems(cluster, containers[0]?.args ?? []),
    ...[...containers, ...initContainers].flatMap((container) => collisions(cluster, container)),
  ]);
  if (problems.size > 0) throw new InvalidCluster([...problems].join('; '));
}

function configProblems(cluster: GraveyarCluster, args: readonly string[]): string[] {
  const { config = {}, backup } = cluster.spec;
  const reserved = { ...RESERVED_SETTINGS, 'use spec.backup': backup === undefined ? [] : BACKUP_SETTINGS };
  const refused = Object.entries(reserved).flatMap(([advice, keys]) =>
    keys.filter((key) => key in config).map((key) => `spec.config.${key} is set by the operator: ${advice}`),
  );
  if (refused.length > 0) return refused;
  for (const { name, port } of extraPortsOf(cluster)) {
    if (port === 0) return [`spec.config.${name}Port: a Service needs a fixed port, not 0`];
    if (port === PORTS.metrics || port === PORTS.peers) {
      return [`spec.config.${name}Port: the ports ${PORTS.metrics} and ${PORTS.peers} are taken`];
    }
  }
  const flags = args.flatMap((arg) => {
    const [flag = '', value = 'true'] = arg.split(/=(.*)/s);
    const key = KEY_OF_FLAG.get(flag);
    return key === undefined || key in config ? [] : [[key, value] as const];
  });
  // The settings are checked as a file, so that the errors name the keys.
  const text = JSON.stringify(Object.fromEntries(Object.entries(config).map(([key, value]) => [key, String(value)])));
  try {
    loadSettings({ flags: Object.fromEntries(flags), environment: {}, file: { path: 'spec.config', text } });
    return [];
  } catch (error) {
    if (!(error instanceof SettingsError)) throw error;
    return error.problems.map((problem) => problem.replace(/--[a-z-]+/g, fieldOfFlag));
  }
}

function fieldOfFlag(flag: string): string {
  if (flag === '--authentication') return 'spec.security.mode Required';
  const key = KEY_OF_FLAG.get(flag);
  return key === undefined ? flag : `spec.config.${key}`;
}

function collisions({ spec }: GraveyarCluster, { env = [], volumeMounts = [] }: Container): string[] {
  const { volumes = [], volumeMounts: given = [] } = spec;
  const variables = env
    .filter(({ name }, at) => env.findIndex((other) => other.name === name) < at)
    .map(({ name }) => `spec.env: ${name} is set by the operator`);
  const taken = ['/app', ...volumeMounts.slice(0, volumeMounts.length - given.length).map((own) => own.mountPath)];
  const mounts = given.flatMap(({ name, mountPath }) => {
    if (!volumes.some((volume) => volume.name === name)) return `spec.volumeMounts: spec.volumes has no volume ${name}`;
    const other = taken.find((path) => isWithin(path, mountPath) || isWithin(mountPath, path));
    return other === undefined ? [] : `spec.volumeMounts: ${mountPath} overlaps ${other}, which the operator uses`;
  });
  return [...variables, ...mounts];
}

function isWithin(path: string, directory: string): boolean {
  return `${path}/`.startsWith(`${directory}/`.replace(/\/+/g, '/'));
}
