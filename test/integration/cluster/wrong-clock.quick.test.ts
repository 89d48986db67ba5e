// The system clock of one of three members jumps.
import { expect, it } from 'vitest';
import { statusText } from '../../../src/cli/cluster/status-text.ts';
import { stateOf } from '../../../src/client/cluster-state.ts';
import { decodeAttestation, encodeAttestation } from '../../../src/cluster/rollback-detection/attestation.ts';
import { METADATA_EVENT_TYPE, metadataStreamOf } from '../../../src/domain/removal/stream-metadata.ts';
import { stateMessage } from '../../../src/grpc/native/cluster-state.ts';
import type { InvitationToken } from '../../../src/storage/ports/cluster-admin.ts';
import { SIGNAL, startTimedCluster } from '../../support/cluster/timed-cluster.ts';
import type { TimedMember } from '../../support/cluster/timed-cluster.ts';
import { ANY, part, proposed, transaction } from '../../support/events.ts';

const DAY = 86_400e6;

function clockRows({ admin }: TimedMember): string[] {
  const text = statusText(stateOf(stateMessage(admin.status(), [])), 0);
  return text.split('\n').flatMap((line) => /^clock +(.*)/.exec(line)?.[1] ?? []);
}

async function revisionsAt({ node }: TimedMember): Promise<number[]> {
  const revisions: number[] = [];
  for await (const appends of node.store.readStream('aging', 0, 'forwards'))
    revisions.push(...appends.map(({ firstRevision }) => firstRevision));
  return revisions;
}

it.each([
  [10, 'is 10 days ahead of', 'ahead by 10 days'],
  [60, 'is 60 days ahead of', 'ahead by 60 days'],
  [-10, 'is 10 days behind', 'back by 10 days'],
])('a leader that jumps by %d days dates and expires events by the majority', async (days, during, after) => {
  const { a, members, clock, pass, outcome } = await startTimedCluster();
  const events = [proposed(0, { type: METADATA_EVENT_TYPE, data: Buffer.from('{"$maxAge":86400}') })];
  const limit = { streamId: metadataStreamOf('aging'), events, expectedVersion: ANY, change: 'set' } as const;
  await outcome(1000, a.pipeline.append(transaction([limit]), SIGNAL));
  const appendsOnTime = async (id: number): Promise<void> => {
    const before = clock.nowMicros();
    const result = await outcome(1000, a.pipeline.append(transaction([part('aging', [id])]), SIGNAL));
    expect(result).toMatchObject([{ duplicate: false }]);
    await pass(500);
    expect(Math.abs((a.admin.status().newestEventAt ?? 0) - before)).toBeLessThan(200_000);
  };
  await appendsOnTime(1);

  a.skew(days * DAY);
  await appendsOnTime(2);
  for (const member of members) {
    expect(await outcome(1000, revisionsAt(member))).toEqual([0, 1]);
    expect(clockRows(member)).toEqual([`the clock of a ${during} the majority, whose time is used`]);
  }

  a.skew(0);
  await appendsOnTime(3);
  expect(clockRows(a)).toEqual([`the clock of a jumped ${after}, and the jump has since been undone`]);
});

it('events follow a correction of all clocks within a second', async () => {
  const { a, members, clock, pass, outcome, appendAt } = await startTimedCluster();
  for (const { skew } of members) skew(DAY);
  await pass(1000);
  const before = clock.nowMicros();
  await outcome(1000, appendAt(a));
  await pass(500);
  expect(a.admin.status().newestEventAt).toBeGreaterThanOrEqual(before + DAY);
});

it('a jump that no majority contradicts deletes no invitation', async () => {
  const { a, members, open, pass, outcome, within } = await startTimedCluster();
  const { token } = (await outcome(1000, a.admin.invite(3_600_000, SIGNAL))) as InvitationToken;
  for (const micros of [DAY, 0]) {
    for (const { skew } of members) skew(micros);
    await pass(1000);
    expect(await outcome(1000, a.admin.invite(3_600_000, SIGNAL))).toHaveProperty('token');
  }
  await open('d', { kind: 'join', addresses: ['a'], token });
  await within(5000, () => a.admin.status().members.length === 4);
});

it('members of older releases send no time, and contradict nobody', async () => {
  const { a, clock, outcome, appendAt } = await startTimedCluster(({ network }) => {
    const create = network.transport.bind(network);
    network.transport = (address) => {
      const transport = create(address);
      const attest = transport.attest.bind(transport);
      transport.attest = async (...call) =>
        encodeAttestation({ ...decodeAttestation(await attest(...call)), clockMicros: undefined });
      return transport;
    };
  });
  a.skew(DAY);
  expect(await outcome(1000, appendAt(a))).toMatchObject([{ duplicate: false }]);
  expect(a.node.clock.nowMicros()).toBe(clock.nowMicros() + DAY);
  expect(clockRows(a)).toEqual(['the clock of a jumped ahead by 24 hours']);
});
