// The requests of processes that need not be members, without a network.
import type { Socket } from 'node:net';
import { duplexPair } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { FrameConnection } from '../../../../src/cluster/peer/frames/frame-connection.ts';
import { FrameKind } from '../../../../src/cluster/peer/frames/frame.ts';
import { answerToGuest } from '../../../../src/cluster/peer/guest-requests.ts';
import { GUEST_MILLIS, GUEST_PAYLOAD_MAX } from '../../../../src/cluster/peer/limits.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

describe('a guest', () => {
  it('does not wait forever for a process that vanished without closing its connection', async () => {
    const clock = new ManualClock();
    const [guest, host] = duplexPair().map(
      (side) => new FrameConnection(side as unknown as Socket, clock, GUEST_PAYLOAD_MAX),
    );
    if (guest === undefined || host === undefined) throw new Error('a pair has two sides');
    const adopt = { to: 2, clusterId: 'c', clusterKey: Buffer.alloc(32) };
    const answer = answerToGuest(guest, { $case: 'adopt', adopt }, clock, new AbortController().signal);
    const failure = expect(answer).rejects.toThrow(`no answer within ${GUEST_MILLIS / 1000} seconds`);
    expect((await host.next()).kind).toBe(FrameKind.GuestRequest);
    clock.advance(GUEST_MILLIS);
    await failure;
  });
});
