// `helm upgrade --reuse-values` gives a chart the defaults of the installed release in place of its
// own, so every value that was added since must be optional.
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { kinds } from '../../support/operator/rendered-objects.ts';
import { checkOutRelease } from '../../support/releases/checkout.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { Helm } from '../../tooling/charts/helm.ts';
import { ROOT } from '../../tooling/source-tree.ts';

/** The first run also builds Helm. */
const BUILD_MILLIS = 45 * 60_000;

let helm: Helm;

beforeAll(async () => {
  helm = await Helm.find();
}, BUILD_MILLIS);

afterAll(() => helm.close());

it.each([
  ['graveyar-db', 'GraveyarCluster'],
  ['graveyar-db-operator', 'Deployment'],
])('%s renders with the defaults of the last release', async (chart, kind) => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  cpSync(join(ROOT, 'charts', chart), path, { recursive: true });
  cpSync(join(checkOutRelease('0e67bb42').root, 'charts', chart, 'values.yaml'), join(path, 'values.yaml'));
  expect(kinds(await helm.template(path))).toContain(kind);
});
