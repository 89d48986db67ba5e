// Random and mutated input from a process that has proven the cluster's key as member `c`:
// messages, snapshots and attestations. It must neither end the other members nor keep them from
// serving, and no event may appear or vanish. The test prints its seed; TEST_SEED replays
// it.
//
// One lie cannot be detected: that the sender has won an election. Raft trusts its members there
// (src/cluster/checks/message-check.ts). Messages of a later term therefore never continue
// the log of their receiver, and snapshots never fit its events.
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { FEATURE_LEVEL } from '../../../src/domain/feature-level.ts';
import { encodeSnapshotFacts } from '../../../src/cluster/membership/configuration.ts';
import { NO_SECRETS } from '../../../src/cluster/membership/cluster-secrets.ts';
import { isStoreError } from '../../../src/domain/errors.ts';
import { encodeMessages, messageSize } from '../../../src/cluster/peer/frames/message-writer.ts';
import { readMessages } from '../../../src/cluster/peer/frames/message-reader.ts';
import type { Entry, Message, Snapshot } from '../../../src/raft/messages.ts';
import { MessageType, newMessage } from '../../../src/raft/messages.ts';
import { checksum } from '../../../src/storage/record/checksum.ts';
import type { Endpoint } from '../../support/cluster/memory-transport.ts';
import { MemoryCluster } from '../../support/cluster/memory-cluster.ts';
import { eventId } from '../../support/events.ts';
import { runs, TEST_SEED } from '../../support/runs.ts';
import { SeededRandom } from '../../support/seeded-random.ts';

const seed = TEST_SEED;
const NAMES = ['a', 'b', 'c'];
const OTHERS = ['a', 'b'];
const EVENTS = 10;

let cluster: MemoryCluster;
let random: SeededRandom;
/** The id of the member that misbehaves. */
let liar: number;
const failures: unknown[] = [];

beforeEach(async () => {
  console.log(`TEST_SEED=${seed}`);
  random = new SeededRandom(seed);
  failures.length = 0;
  cluster = await MemoryCluster.start(NAMES);
  for (let id = 0; id < EVENTS; id += 1) await cluster.append(id);
  await cluster.level(EVENTS);
  liar = cluster.member('c').disk.memberId;
  await cluster.crash('c');
  for (const name of OTHERS) cluster.member(name).node.store.failed.catch((error: unknown) => failures.push(error));
});
afterEach(() => cluster.stop());

function endpoint(name: string): Endpoint {
  const found = cluster.network.reach('c', name);
  if (found === null) throw new Error(`${name} cannot be reached`);
  return found;
}

function pick<T>(items: readonly T[]): T {
  return items[random.below(items.length)] as T;
}

function bytes(lengthMax: number): Uint8Array {
  return Uint8Array.from({ length: random.below(lengthMax + 1) }, () => random.below(256));
}

/** A number that is likely to be near a limit, or near what the member knows. */
function number(known: number): number {
  const near = [0, 1, known - 1, known, known + 1, known + 100, 2 ** 24, 2 ** 31, 2 ** 32, 2 ** 48, 2 ** 53 - 1];
  return Math.max(0, pick(near));
}

function ids(): number[] {
  const known = [...NAMES.map((_, at) => cluster.disk(NAMES[at] ?? '').memberId), 0, 1, 2 ** 53 - 1];
  return Array.from({ length: random.below(5) }, () => pick(known));
}

function snapshotOf(index: number, term: number): Snapshot {
  const confState = {
    voters: ids(),
    learners: random.chance(0.7) ? [] : ids(),
    votersOutgoing: random.chance(0.7) ? [] : ids(),
    learnersNext: random.chance(0.7) ? [] : ids(),
    autoLeave: random.chance(0.2),
  };
  const { clusterId } = endpoint('a').self().introduction;
  const facts = { clusterId: clusterId ?? '', lineage: 'l', secrets: NO_SECRETS, members: [] };
  const data = random.chance(0.2) ? bytes(80) : encodeSnapshotFacts({ ...facts, nextPosition: EVENTS + number(9) + 1 });
  return { index, term, confState, data };
}

/** A message for `name` with plausible and impossible values. */
function messageFor(name: string): Message {
  const { node, disk } = cluster.member(name);
  const { term, commitIndex } = node.admin.status();
  const own = number(term);
  const index = own > term ? commitIndex + 1_000 + random.below(1_000) : number(commitIndex);
  const entries = Array.from({ length: random.below(3) }, (_, at): Entry => {
    const type = pick([0, 1, 2, 9]) as Entry['type'];
    return { type, term: pick([own, number(term)]), index: index + 1 + at, data: bytes(60) };
  });
  return {
    type: random.below(24) as MessageType,
    to: random.chance(0.9) ? disk.memberId : number(1),
    from: random.chance(0.9) ? liar : pick(ids().concat(0)),
    term: own,
    logTerm: pick([own, term, number(term)]),
    index,
    entries,
    commit: random.chance(0.5) ? 0 : number(commitIndex),
    snapshot: random.chance(0.05) ? snapshotOf(index, own) : null,
    reject: random.chance(0.3),
    rejectHint: number(commitIndex),
    context: bytes(70),
  };
}

/** Sends it as bytes, half of the time with damage that the frame's checksum does not show. */
function send(name: string, message: Message): void {
  const wire = encodeMessages([{ message, size: messageSize(message) }]);
  if (random.chance(0.3)) wire[random.below(wire.length)] = random.below(256);
  let messages: Message[];
  try {
    messages = readMessages(wire);
  } catch (error) {
    // The connection ends here.
    expect(error).toMatchObject({ code: 'INVALID_ARGUMENT' });
    return;
  }
  const { term } = cluster.member(name).node.admin.status();
  for (const one of messages) {
    const isElected = one.term > term && one.entries.length > 0 && one.index <= EVENTS * 10;
    if (!isElected) endpoint(name).receivers.messages.receive(one, liar);
  }
}

async function expectUnharmed(): Promise<void> {
  await cluster.append(EVENTS);
  await cluster.level(EVENTS + 1);
  expect(failures).toEqual([]);
  const all = Array.from({ length: EVENTS + 1 }, (_, id) => eventId(id));
  for (const name of OTHERS) {
    expect(await cluster.contents(name)).toEqual(all);
    expect(cluster.member(name).node.admin.status().members).toHaveLength(NAMES.length);
  }
}

describe('a member that sends anything', () => {
  it('in Raft messages', { timeout: 120_000 }, async () => {
    for (let round = 0; round < runs(20_000); round += 1) {
      const name = pick(OTHERS);
      send(name, messageFor(name));
      if (round % 50 === 0) await new Promise((resolve) => setImmediate(resolve));
    }
    await expectUnharmed();
  });

  it('in answers of ever later terms, while the others append', { timeout: 120_000 }, async () => {
    const termOf = (name: string): number => cluster.member(name).node.admin.status().term;
    const before = Math.max(...OTHERS.map(termOf));
    for (let id = 0; id < EVENTS; id += 1) {
      for (let round = 0; round < 100; round += 1) {
        for (const name of OTHERS) {
          const { memberId } = cluster.disk(name);
          const answer = { ...newMessage(MessageType.MsgHeartbeatResp, memberId), from: liar, term: termOf(name) + 1 };
          endpoint(name).receivers.messages.receive(answer, liar);
        }
      }
      await cluster.append(id);
    }
    await expectUnharmed();
    // Each raise deposes a leader. The members allow a few, and then one in ten election timeouts.
    expect(Math.max(...OTHERS.map(termOf)) - before).toBeLessThan(100);
  });

  it('in snapshots', { timeout: 120_000 }, async () => {
    let refused = 0;
    for (let round = 0; round < runs(2_000); round += 1) {
      const name = pick(OTHERS);
      const message = { ...messageFor(name), type: MessageType.MsgSnap };
      const { snapshots } = endpoint(name).receivers;
      try {
        const receiver = await snapshots.begin({ ...message, snapshot: snapshotOf(message.index, message.term) }, liar);
        const chunk = bytes(200);
        const at = number(EVENTS);
        const place = { firstPosition: at, endPosition: at + 1, consistentFrom: 0 };
        await receiver.take({ ...place, bytes: chunk, crc: checksum(chunk) });
        await receiver.complete();
      } catch (error) {
        expect(isStoreError(error), String(error)).toBe(true);
        refused += 1;
      }
    }
    expect(refused).toBe(runs(2_000));
    await expectUnharmed();
  });

  it('in attestations, except about the starts of the receiver', { timeout: 120_000 }, async () => {
    const place = (): object => ({ term: number(5), index: number(EVENTS) });
    const history = (): object => ({ from: number(0), end: number(EVENTS), sum: random.below(2 ** 31) });
    for (let round = 0; round < runs(2_000); round += 1) {
      const attestation = {
        generation: number(1),
        startId: 'x',
        recognised: random.chance(0.5),
        logEnd: place(),
        applied: place(),
        history: history(),
        historyThere: random.chance(0.5) ? null : history(),
        agreeing: number(3),
        record: null,
        featureLevel: FEATURE_LEVEL,
        quarantine: pick([null, 'set-back', 'anything']),
      };
      const request = random.chance(0.2) ? bytes(100) : Buffer.from(JSON.stringify(attestation));
      if (random.chance(0.2) && request.length > 0) request[random.below(request.length)] = random.below(256);
      const answer = endpoint(pick(OTHERS)).receivers.attestation.attest(liar, request);
      await answer.catch((error: unknown) => {
        // A changed byte can lower the level.
        const hasLevel = Buffer.from(request).includes(`"featureLevel":${FEATURE_LEVEL},`);
        expect(hasLevel ? ['INVALID_ARGUMENT'] : ['INVALID_ARGUMENT', 'MEMBER_OUTDATED']).toContain(
          (error as { code: string }).code,
        );
      });
    }
    await expectUnharmed();
  });
});
