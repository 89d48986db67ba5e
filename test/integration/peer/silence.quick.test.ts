// How long members keep a silent connection. A member whose clock stands still sends no pings.
import { describe, expect, it } from 'vitest';
import { peerCertificates } from '../../support/cluster/peer-certificates.ts';
import { startMember, untilConnected } from '../../support/cluster/peer-transports.ts';
import { eventually } from '../../support/eventually.ts';
import { ManualClock } from '../../support/manual-clock.ts';

const SECURITY = { without: {}, with: { tls: peerCertificates.member } };

describe.each([
  ['sender', 'without'],
  ['receiver', 'without'],
  ['sender', 'with'],
  ['receiver', 'with'],
] as const)('the %s of messages %s TLS', (side, security) => {
  it.each([
    [1_000, 3_000],
    [2_000, 3_000],
    [10_000, 11_000],
  ])('with an election timeout of %i ms bears %i ms of silence, and no more', async (electionMillis, limit) => {
    const clocks = { sender: new ManualClock(), receiver: new ManualClock() };
    const sender = await startMember({ id: 1, clock: clocks.sender, electionMillis, ...SECURITY[security] });
    const receiver = await startMember({ id: 2, clock: clocks.receiver, electionMillis, ...SECURITY[security] });
    sender.transport.setPeers([receiver.peer]);
    await eventually('both streams', () => sender.connections.length === 2);
    clocks[side].advance(limit);
    await untilConnected(sender, receiver);
    expect(sender.connections).toEqual(['reached 2', 'reached 2']);
    // Nothing was sent on the stream of appends.
    clocks[side].advance(1_000);
    await eventually('a broken stream', () => sender.connections.includes('disconnected from 2'));
  });
});
