// The operator replaces a quarantined member, on a real API server with the controllers of
// Kubernetes: it gets a new volume, and joins again with the events of the others.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { DataDirectory } from '../../../src/storage/files/directory/data-directory.ts';
import { startOperatedCluster } from '../../support/operator/operated-cluster.ts';
import type { OperatedCluster } from '../../support/operator/operated-cluster.ts';

/** The first run also builds the programs. */
const START_MILLIS = 45 * 60_000;
const TEST_MILLIS = 5 * 60_000;
const soon = { timeout: 2 * 60_000, interval: 100 } as const;
const NAMESPACE = 'quarantine';
const POD = `/api/v1/namespaces/${NAMESPACE}/pods/foo-2-0`;
const CLAIM = `/api/v1/namespaces/${NAMESPACE}/persistentvolumeclaims/data-foo-2-0`;
const EVENTS = `/api/v1/namespaces/${NAMESPACE}/events`;

describe('a member with damaged data', () => {
  let operated: OperatedCluster | undefined;
  let { plane, node, cluster } = {} as OperatedCluster;

  beforeAll(async () => {
    operated = await startOperatedCluster(NAMESPACE, '127.77.6');
    ({ plane, node, cluster } = operated);
  }, START_MILLIS);

  afterAll(() => operated?.stop());

  const idOf = async (member: string): Promise<string | undefined> =>
    (await cluster.get())?.status?.members?.find(({ name }) => name === member)?.id;
  const uidOf = async (path: string): Promise<string | undefined> => (await plane.api.find(path))?.metadata.uid;

  it('is replaced by one with a new volume', { timeout: TEST_MILLIS }, async () => {
    await cluster.create(3);
    await expect.poll(() => cluster.unsettled(), soon).toBeNull();
    const before = { id: await idOf('foo-2'), claim: await uidOf(CLAIM), pod: await uidOf(POD) };
    const others = [await idOf('foo-1'), await idOf('foo-3')];

    // The member has found damage, and starts again.
    const path = String(await node.volumeOf('data-foo-2-0'));
    node.held.add('foo-2-0');
    await plane.api.delete(POD);
    await expect.poll(async () => (await uidOf(POD)) ?? before.pod, soon).not.toBe(before.pod);
    const directory = await DataDirectory.open({ path });
    await directory.noteDamage('a page is damaged');
    await directory.close();
    node.held.delete('foo-2-0');

    await expect.poll(async () => (await uidOf(CLAIM)) ?? before.claim, soon).not.toBe(before.claim);
    await expect.poll(() => cluster.unsettled(), soon).toBeNull();
    expect(await idOf('foo-2')).not.toBe(before.id);
    expect([await idOf('foo-1'), await idOf('foo-3')]).toEqual(others);
    const events = (await plane.api.list(EVENTS)) as readonly { readonly message?: string }[];
    expect(events.map(({ message }) => message)).toContainEqual(
      expect.stringMatching(/quarantined member.*a page is damaged/),
    );
  });
});
