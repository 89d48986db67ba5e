// When a release has the verifier's claim. `helm --wait` waits until each claim is bound, and some
// storage classes bind a claim only for a pod.
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { checkOutRelease, LAST_RELEASE } from '../../support/releases/checkout.ts';
import { STANDBY_VALUES } from '../../tooling/charts/chart-values.ts';
import { CHART, Helm } from '../../tooling/charts/helm.ts';
import { startControlPlane } from '../../tooling/kubernetes/control-plane.ts';
import type { ControlPlane } from '../../tooling/kubernetes/control-plane.ts';

/** The first run also builds the API server. */
const BUILD_MILLIS = 45 * 60_000;
const CLAIMS = '/api/v1/namespaces/default/persistentvolumeclaims';
const HIBERNATES = { hibernate: true };
const PROMOTES = { ...STANDBY_VALUES, standby: { ...STANDBY_VALUES.standby, promote: 'PrimaryIsStoppedOrCutOff' } };

let plane: ControlPlane;
let helm: Helm;

beforeAll(async () => {
  plane = await startControlPlane();
  helm = await Helm.find(plane.kubeconfig);
  await helm.run('install', 'operator', CHART.operator, '--namespace', 'default');
  for (const kind of ['clusters', 'users']) await plane.established(`graveyar${kind}.graveyar.dev`);
}, BUILD_MILLIS);

afterAll(async () => {
  helm.close();
  await plane.stop();
});

/** Installs or upgrades the release. Resolves with the uid of its claim, unless that is deleted. */
async function claimAfter(release: string, values: object, chart: string = CHART.cluster): Promise<string | null> {
  const flags = helm.values({ verifier: { enabled: true }, ...values });
  await helm.run('upgrade', '--install', release, chart, '--namespace', 'default', ...flags);
  const metadata = (await plane.api.find(`${CLAIMS}/${release}-verifier`))?.metadata;
  return metadata === undefined || 'deletionTimestamp' in metadata ? null : (metadata.uid ?? null);
}

const bind = (release: string) => plane.api.patch(`${CLAIMS}/${release}-verifier`, { spec: { volumeName: release } });
const releasedChart = (): string => join(checkOutRelease(LAST_RELEASE).root, 'charts/graveyar-db');

it.each([
  ['standby', STANDBY_VALUES, PROMOTES],
  ['sleeper', HIBERNATES, {}],
])('a new %s gets the claim only with the pod', async (release, idle, running) => {
  expect(await claimAfter(release, idle)).toBeNull();
  expect(await claimAfter(release, running)).toEqual(expect.any(String));
});

it.each([
  ['running', {}, [{}, HIBERNATES, HIBERNATES, {}]],
  ['hibernated', HIBERNATES, [HIBERNATES, {}]],
  ['following', STANDBY_VALUES, [STANDBY_VALUES, PROMOTES]],
])('a %s store keeps the bound claim that the last release has made', async (release, first, later) => {
  const uid = await claimAfter(release, first, releasedChart());
  await bind(release);
  for (const values of later) expect(await claimAfter(release, values)).toBe(uid);
});

it('an upgrade drops a claim that has neither a volume nor a pod', async () => {
  expect(await claimAfter('unbound', STANDBY_VALUES, releasedChart())).toEqual(expect.any(String));
  expect(await claimAfter('unbound', STANDBY_VALUES)).toBeNull();
});
