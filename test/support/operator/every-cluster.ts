/**
 * Many valid clusters with one member each, and the pod and the settings of that member.
 */
import * as fc from 'fast-check';
import { expect } from 'vitest';
import type { GraveyarCluster } from '../../../operator/api/graveyar-cluster.ts';
import { memberStatefulSet } from '../../../operator/resources/member-stateful-set.ts';
import { MEMBER_NUMBER_MAX, memberName, podName } from '../../../operator/resources/names.ts';
import { loadSettings } from '../../../src/runtime/config/load-settings.ts';
import { flagOf } from '../../../src/runtime/config/setting.ts';
import { SETTING_KEYS } from '../../../src/runtime/config/settings.ts';
import type { SettingKey, Settings } from '../../../src/runtime/config/settings.ts';
import { defined } from '../../../src/lib/assert.ts';
import { anyCluster } from './cluster-specs.ts';
import { runs } from '../runs.ts';

export function there<T>(value: T | undefined | null): T {
  return defined(value, 'it to be there');
}

/**
 * Clusters and members, generated once for all tests of this file, because that takes longer than
 * the tests.
 */
export const SAMPLE = await fc.sample(fc.tuple(anyCluster, fc.integer({ min: 1, max: MEMBER_NUMBER_MAX })), {
  numRuns: runs(300),
});

export function forEveryCluster(check: (cluster: GraveyarCluster, member: string) => void): void {
  for (const [cluster, number] of SAMPLE) {
    const member = memberName(cluster.metadata.name, number);
    try {
      check(cluster, member);
    } catch (error) {
      throw new Error(`${member} of ${JSON.stringify(cluster)}: ${String(error)}`, { cause: error });
    }
  }
}

export function podOf(cluster: GraveyarCluster, member: string) {
  const { metadata, spec } = there(memberStatefulSet(cluster, member).spec).template;
  const container = there(there(spec).containers[0]);
  return { metadata: there(metadata), spec: there(spec), container };
}

/** The flags of the member's container, as the server reads them. */
export function settingsOf(cluster: GraveyarCluster, member: string): Settings {
  const { container } = podOf(cluster, member);
  const [command, ...args] = there(container.args);
  expect(command).toBe('serve');
  const keys = new Map(SETTING_KEYS.map((key) => [flagOf(key), key]));
  const flags: Partial<Record<SettingKey, string>> = {};
  for (const arg of args) {
    const [flag = '', text = 'true'] = arg.split(/=(.*)/s);
    flags[defined(keys.get(flag), `the server to have a flag ${flag}`)] = text.replace('$(POD_NAME)', podName(member));
  }
  return loadSettings({ flags, environment: {}, file: null });
}
