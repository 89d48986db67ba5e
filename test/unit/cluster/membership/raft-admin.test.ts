// Which members may discard their data.
import { expect, it } from 'vitest';
import { RaftAdmin } from '../../../../src/cluster/membership/raft-admin.ts';
import type { RaftAdminParts } from '../../../../src/cluster/membership/raft-admin.ts';
import { Quarantine } from '../../../../src/cluster/quarantine.ts';
import type { QuarantineKind } from '../../../../src/storage/ports/member-health.ts';
import { SILENT_CLUSTER } from '../../../../src/runtime/telemetry/cluster-observer.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';

async function outcomeOf(kind: QuarantineKind | null): Promise<string> {
  const quarantine = new Quarantine({
    hasOthers: () => true,
    noteDamage: () => Promise.resolve(),
    observer: SILENT_CLUSTER,
    logger: silentLogger,
  });
  if (kind !== null) quarantine.enter({ kind, finding: 'for this test' });
  let outcome = 'nothing';
  const discard = (): void => {
    outcome = 'discarded';
  };
  const driver = { id: 1, leading: true };
  const admin = new RaftAdmin({ driver, quarantine, discard } as unknown as RaftAdminParts);
  await admin.discard(1).catch((error: unknown) => {
    outcome = String(error);
  });
  return outcome;
}

it('a leader discards its data only if its log is not the one of the cluster', async () => {
  expect(await outcomeOf(null)).toContain('is not quarantined');
  expect(await outcomeOf('damaged')).toContain('no other voter has taken over yet');
  expect(await outcomeOf('set-back')).toBe('discarded');
});
