/**
 * A reader types the first commands of "Run a chaos test", on the store of the first steps.
 */
import assert from 'node:assert/strict';
import { readText } from '../../../../src/build/checkout.ts';
import type { Report } from '../../../../src/tools/verify/verifier.ts';
import { codeBlocks } from '../../docs/markdown.ts';
import type { UserShell } from '../../../tooling/charts/user-shell.ts';
import type { TestCluster } from '../test-cluster.ts';

const VERDICT = 'kubectl get --raw /api/v1/namespaces/stores/services/my-store-verifier:http/proxy/verdict';

const reportsIn = (text: string): Report[] =>
  (text.match(/^\{"verdict".*/gm) ?? []).map((line) => JSON.parse(line) as Report);

/** Also deletes the verifier's own pod, whose successor must go on with the same run. */
export async function followChaosPage(cluster: TestCluster, shell: UserShell): Promise<void> {
  const printed = await shell.type(codeBlocks(readText('docs/operating/chaos-test.md'))[0]?.text ?? '');
  console.log(printed);
  const reports = reportsIn(printed);
  const verdicts = reports.map(({ verdict, readBackFrom }) => `${verdict} ${readBackFrom.length}`);
  assert.deepEqual(verdicts, Array(4).fill('passed 3'));
  const last = reports.at(-1) ?? assert.fail();
  assert.deepEqual([last.leaderChanges >= 3, last.conditionCheck], [true, 'not checked']);

  await shell.type('kubectl -n stores delete pod -l graveyar.dev/verifier-of=my-store');
  await cluster.until('a verdict of the new verifier', async () => {
    const [resumed] = reportsIn(await shell.type(VERDICT));
    assert.deepEqual([resumed?.streamPrefix, resumed?.unwatchedMillis !== 0], [last.streamPrefix, true]);
    return null;
  });
}
