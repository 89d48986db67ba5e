// The health check for Argo CD, on statuses from the plan. Argo CD runs it in Lua 5.1, without the
// string library.
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { loadYaml } from '@kubernetes/client-node';
import { beforeAll, expect, it } from 'vitest';
import { API_GROUP, KIND } from '../../../operator/api/graveyar-cluster.ts';
import { USER_KIND } from '../../../operator/api/users/graveyar-user.ts';
import { OBJECT_RESOURCES } from '../../../operator/api/users/object-definitions.ts';
import { userStatusOf } from '../../../operator/declared/user-status.ts';
import type { SyncResult } from '../../../operator/declared/user-status.ts';
import { member, planned, silent, three } from '../../stress/simulation/operator/plan-rows.ts';
import type { Scene } from '../../stress/simulation/operator/scene.ts';
import { CHART } from '../../tooling/charts/helm.ts';
import { installPackages } from '../../tooling/kubernetes/debian-packages.ts';

const LUA = '/usr/bin/lua5.1';
const { data } = loadYaml<{ data: Record<string, string> }>(
  readFileSync(`${CHART.operator}/files/argocd-cm.yaml`, 'utf8'),
);

beforeAll(() => {
  installPackages('the health check for Argo CD', existsSync(LUA) ? [] : ['lua5.1']);
}, 600_000);

function literal(value: unknown): string {
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  if (Array.isArray(value)) return `{${value.map(literal).join()}}`;
  return `{${Object.entries(value)
    .map(([key, part]) => `[${literal(key)}]=${literal(part)}`)
    .join()}}`;
}

function healthOf(object: object, kind: string = KIND): string {
  const check = literal(data[`resource.customizations.health.${API_GROUP}_${kind}`]);
  const input = `
    local health = setfenv(assert(loadstring(${check})), { ipairs = ipairs, obj = ${literal(object)} })()
    io.write(health.status, ": ", health.message)`;
  return execFileSync(LUA, ['-'], { input, encoding: 'utf8' });
}

const objectOf = (scene: Scene, generation = 3): object => ({
  metadata: { generation },
  status: planned(scene).status,
});
const broken: Scene = { members: [member(1), member(2), member(3, silent)] };
const longBroken = { ...broken, status: planned({ ...broken, observed: { now: '2026-01-01T00:00:00Z' } }).status };

it.each<[string, object, RegExp]>([
  ['an object without a status', { metadata: { generation: 1 } }, /^Progressing: waiting for the operator/],
  ['a spec that the operator has not seen', objectOf({ members: three }, 4), /^Progressing: waiting for the operator/],
  ['a settled cluster', objectOf({ members: three }), /^Healthy: leader foo-1/],
  ['a new problem', objectOf(broken), /^Progressing: .*CrashLoopBackOff/],
  ['a problem that lasts', objectOf(longBroken), /^Degraded: .*CrashLoopBackOff/],
  ['paused work', objectOf({ members: three, replicas: 5, resource: { paused: true } }), /^Suspended: paused/],
])('judges %s', (_, object, health) => {
  expect(healthOf(object)).toMatch(health);
});

it.each([USER_KIND, ...OBJECT_RESOURCES.map(({ kind }) => kind)])('judges a %s', (kind) => {
  const health = (reason: SyncResult['reason'], generation = 1): string => {
    const status = userStatusOf({ metadata: { generation: 1 } }, { reason, message: 'why' }, '');
    return healthOf({ metadata: { generation }, status }, kind);
  };
  expect(healthOf({ metadata: { generation: 1 } }, kind)).toBe('Progressing: waiting for the operator');
  expect(health('Saved', 2)).toBe('Progressing: waiting for the operator');
  expect(health('Saved')).toBe('Healthy: why');
  expect(health('InProgress')).toBe('Progressing: why');
  expect(health('ResetRequired')).toBe('Degraded: why');
  expect(health('ClusterInactive')).toBe('Healthy: why');
  expect(health('ReceiverUnavailable')).toBe('Progressing: why');
  expect(health('NotRunning')).toBe('Degraded: why');
});
