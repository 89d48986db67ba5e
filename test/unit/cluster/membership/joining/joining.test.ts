// How many members a cluster may have.
import { expect, it } from 'vitest';
import { FEATURE_LEVEL } from '../../../../../src/domain/feature-level.ts';
import { NO_CONFIGURATION } from '../../../../../src/cluster/membership/configuration.ts';
import { Joining } from '../../../../../src/cluster/membership/joining/joining.ts';
import type { JoiningParts } from '../../../../../src/cluster/membership/joining/joining.ts';
import { EMPTY_CONF_STATE } from '../../../../../src/raft/messages.ts';
import { stubDriver } from '../../../../support/cluster/stub-driver.ts';

async function addTo(members: number): Promise<void> {
  const learners = Array.from({ length: members - 1 }, (_, at) => at + 2);
  const confState = { ...EMPTY_CONF_STATE, voters: [1], learners };
  const parts = {
    driver: stubDriver({ id: 1, configuration: { ...NO_CONFIGURATION, clusterId: 'c', confState } }),
    leadership: { assertLeading: () => undefined },
    records: { levelOf: () => FEATURE_LEVEL },
    featureLevel: FEATURE_LEVEL,
    changes: { make: () => Promise.resolve() },
  };
  const member = { id: 1000, name: 'new', peerAddress: 'new:1', clientAddress: 'new:2' };
  const joining = {
    member,
    startId: '',
    clusterId: null,
    initialMembers: [],
    knownIds: [],
    featureLevel: FEATURE_LEVEL,
  };
  await new Joining(parts as unknown as JoiningParts).add(joining, null, new AbortController().signal);
}

it('a cluster of 63 members takes another one, and a cluster of 64 does not', async () => {
  await addTo(63);
  await expect(addTo(64)).rejects.toThrow('the cluster has 64 members, the most allowed');
});
