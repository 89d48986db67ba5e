// Bulk data on a link that carries a few bytes at a time.
import type { Socket } from 'node:net';
import { duplexPair, Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { FrameConnection } from '../../../../src/cluster/peer/frames/frame-connection.ts';
import { receiveSnapshot } from '../../../../src/cluster/peer/incoming-snapshot.ts';
import { RECORDS_PAYLOAD_MAX, SNAPSHOT_STALL_MILLIS } from '../../../../src/cluster/peer/limits.ts';
import { OutgoingQueue } from '../../../../src/cluster/peer/outgoing-queue.ts';
import { SnapshotSender } from '../../../../src/cluster/peer/snapshot-sender.ts';
import { ByteBudget } from '../../../../src/lib/flow/byte-budget.ts';
import { MessageType } from '../../../../src/raft/messages.ts';
import { messageOf } from '../../../support/cluster/peer-transports.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const STEP_MILLIS = 100;
const STEPS = (4 * SNAPSHOT_STALL_MILLIS) / STEP_MILLIS;
const STEP_BYTES = 100;
const nothing = (): void => undefined;

it.each([
  [0, 'fulfilled'],
  [7000, 'fulfilled'],
  [10_000, 'rejected'],
])('a chunk that takes a minute, with a silence of %d ms, is %s', async (silenceMillis, status) => {
  const clock = new ManualClock();
  const [sending, entrance] = duplexPair();
  const [exit, receiving] = duplexPair();
  let onTheWay = Buffer.alloc(0);
  entrance.on('data', (bytes: Buffer) => (onTheWay = Buffer.concat([onTheWay, bytes])));
  exit.on('data', (bytes: Buffer) => entrance.write(bytes));
  const connect = (side: unknown) => new FrameConnection(side as Socket, clock, RECORDS_PAYLOAD_MAX);
  const memory = new ByteBudget('snapshots', 8 * 1024 * 1024);
  const chunk = {
    firstPosition: 0,
    endPosition: 1,
    bytes: new Uint8Array(STEPS * STEP_BYTES),
    crc: 0,
    consistentFrom: 0,
  };
  const receiver = {
    nextPosition: 0,
    take: () => Promise.resolve(1),
    complete: () => Promise.resolve(),
    abort: nothing,
  };
  const receivers = {
    snapshots: { begin: () => Promise.resolve(receiver) },
    messages: { receive: nothing, unreachable: nothing },
  };
  const snap = messageOf(1, 2, { type: MessageType.MsgSnap });
  const source = { chunksFrom: () => Readable.from([chunk]) };
  const outcomes = Promise.allSettled([
    new SnapshotSender(connect(sending), clock, memory).send(snap, source, new AbortController().signal),
    receiveSnapshot(connect(receiving), 1, receivers, memory),
  ]);
  for (let step = 0; step < 2 * STEPS; step += 1) {
    await new Promise(setImmediate);
    clock.advance(STEP_MILLIS);
    if (onTheWay.length === 0 || (step >= 50 && step < 50 + silenceMillis / STEP_MILLIS)) continue;
    exit.write(onTheWay.subarray(0, STEP_BYTES));
    onTheWay = onTheWay.subarray(STEP_BYTES);
  }
  expect(await outcomes).toMatchObject([{ status }, { status }]);
});

it('empty appends do not push a waiting entry out of the queue', () => {
  const queue = new OutgoingQueue({ count: 2, bytes: 1000 });
  const entries = [{ type: 0, term: 1, index: 1, data: Buffer.of(1) }] as const;
  queue.push(messageOf(1, 2, { type: MessageType.MsgApp, entries }));
  for (const commit of [1, 2, 3]) expect(queue.push(messageOf(1, 2, { type: MessageType.MsgApp, commit }))).toBe(0);
  expect(queue.take(Infinity)).toMatchObject([{ message: { entries } }, { message: { commit: 3 } }]);
});
