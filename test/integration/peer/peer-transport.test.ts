// Raft messages between members, over real sockets.
import { createServer } from 'node:net';
import type { Socket } from 'node:net';
import { describe, expect, it } from 'vitest';
import { membershipRefused, notServing } from '../../../src/domain/errors.ts';
import { MessageType } from '../../../src/raft/messages.ts';
import type { Message } from '../../../src/raft/messages.ts';
import { eventually } from '../../support/eventually.ts';
import {
  appendOf,
  credentialsOf,
  messageOf,
  startMember,
  untilConnected,
} from '../../support/cluster/peer-transports.ts';
import type { RecordedMember } from '../../support/cluster/peer-transports.ts';

/** Does the same for the stream of appends. */
async function untilAppends(from: RecordedMember, to: RecordedMember): Promise<void> {
  await eventually('appends', () => {
    from.transport.send([appendOf(from.peer.id, to.peer.id, 1)]);
    return appends(to).length > 0;
  });
}

function appends(to: RecordedMember): Message[] {
  return to.received.filter(({ type }) => type === MessageType.MsgApp);
}

describe('messages', () => {
  it('arrive in both directions, complete, and in order for each kind', async () => {
    const [a, b] = [await startMember({ id: 1 }), await startMember({ id: 2 })];
    a.transport.setPeers([b.peer]);
    b.transport.setPeers([a.peer]);
    await untilAppends(a, b);
    await untilConnected(b, a);
    const sent = Array.from({ length: 500 }, (_, at) => appendOf(1, 2, 100 + at, (at * 37) % 20_000));
    for (let at = 0; at < sent.length; at += 7) a.transport.send(sent.slice(at, at + 7));
    await eventually('all appends', () => appends(b).at(-1)?.index === 598);
    const arrived = appends(b).filter(({ index }) => index >= 99);
    expect(arrived.map(({ index }) => index)).toEqual(sent.map(({ index }) => index));
    expect(
      arrived.every(({ entries }, at) =>
        Buffer.from(entries[0]?.data ?? []).equals(sent[at]?.entries[0]?.data ?? Buffer.of(1)),
      ),
    ).toBe(true);
    expect(b.connected).toContainEqual(a.peer);
    expect([...a.fatal, ...b.fatal]).toEqual([]);
  });

  it('reach a member again after its process was replaced', async () => {
    const a = await startMember({ id: 1 });
    const first = await startMember({ id: 2 });
    a.transport.setPeers([first.peer]);
    await untilConnected(a, first);
    await first.transport.stop();
    await eventually('it to be reported as unreachable', () => {
      a.transport.send([messageOf(1, 2)]);
      return a.unreachable.includes(2);
    });
    const again = await startMember({ id: 2, port: Number(first.peer.address.split(':')[1]) });
    await untilConnected(a, again);
    await untilAppends(a, again);
  });

  it('reach a member that has another address now over one link, although the old one works too', async () => {
    const a = await startMember({ id: 1 });
    const b = await startMember({ id: 2 });
    const away = { id: 3, address: '127.0.0.1:1' };
    a.transport.setPeers([b.peer, away]);
    await eventually('both streams', () => a.connections.length === 2);
    a.transport.setPeers([{ id: 2, address: b.peer.address.replace('127.0.0.1', 'localhost') }, away]);
    await eventually('both streams again', () => a.connections.length >= 4);
    // These reports are a second apart.
    const reports = a.unreachable.filter((id) => id === 3).length;
    await eventually('a second to pass', () => a.unreachable.filter((id) => id === 3).length >= reports + 2);
    expect(a.connections).toEqual(['reached 2', 'reached 2', 'reached 2', 'reached 2']);
  });

  it('come with reports of members that become reachable, and of established connections that break', async () => {
    const a = await startMember({ id: 1 });
    const b = await startMember({ id: 2 });
    a.transport.setPeers([b.peer, { id: 3, address: '127.0.0.1:1' }]);
    await eventually('both streams', () => a.connections.length === 2);
    await eventually('the other one to be reported as unreachable', () => a.unreachable.includes(3));
    expect(a.connections).toEqual(['reached 2', 'reached 2']);
    await b.transport.stop();
    await eventually('both to break', () => a.connections.length === 4);
    expect(a.connections.slice(2)).toEqual(['disconnected from 2', 'disconnected from 2']);
  });

  it('reach a member again after connections to it were accepted but not answered', async () => {
    const a = await startMember({ id: 1 });
    const b = await startMember({ id: 2 });
    const port = Number(b.peer.address.split(':')[1]);
    a.transport.setPeers([b.peer]);
    await untilConnected(a, b);
    await b.transport.stop();
    // Behaves like a paused process, whose operating system still accepts connections.
    const taken = new Set<Socket>();
    const silent = createServer((socket) => taken.add(socket.on('error', () => undefined)));
    await new Promise<void>((resolve) => {
      silent.listen(port, '127.0.0.1', resolve);
    });
    await eventually('the connections to be accepted', () => taken.size >= 4);
    const closed = new Promise((resolve) => silent.close(resolve));
    for (const socket of taken) socket.destroy();
    await closed;
    const again = await startMember({ id: 2, port });
    await untilConnected(a, again);
  });

  it('are not delivered to another member at the same address', async () => {
    const a = await startMember({ id: 1 });
    const other = await startMember({ id: 3 });
    a.transport.setPeers([{ id: 2, address: other.peer.address }]);
    await eventually('the refusal', () => a.warnings.length > 0);
    a.transport.send([messageOf(1, 2)]);
    expect(a.warnings[0]).toContain('wants to reach member 2, but this is member 3');
    await eventually('it to be reported as unreachable', () => a.unreachable.includes(2));
    expect(other.received).toEqual([]);
    expect(other.connected).toEqual([]);
  });

  it('are refused between clusters, and the reason is logged only once', async () => {
    const a = await startMember({ id: 1, clusterId: 'red' });
    const b = await startMember({ id: 2, clusterId: 'blue' });
    const c = await startMember({ id: 3, clusterId: null });
    a.transport.setPeers([b.peer, c.peer]);
    await untilConnected(a, c);
    await eventually('the refusal', () => a.warnings.length > 0);
    const tries = a.unreachable.length;
    await eventually('more tries', () => a.unreachable.length > tries + 1);
    expect(a.warnings).toEqual(['the caller belongs to cluster red, this member to blue']);
    expect(b.received).toEqual([]);
  });

  it('of a second process of the same member are refused while the first is connected', async () => {
    const b = await startMember({ id: 2 });
    const first = await startMember({ id: 1 });
    first.transport.setPeers([b.peer]);
    await untilConnected(first, b);
    const second = await startMember({ id: 1 });
    second.transport.setPeers([b.peer]);
    await eventually('the refusal', () => second.warnings.length > 0);
    expect(second.warnings[0]).toBe(
      'another process with the identity of member 1 is connected: stop one of the two processes',
    );
    expect(b.connected).not.toContainEqual(second.peer);
    await untilConnected(first, b);
    await first.transport.stop();
    await untilConnected(second, b);
  });

  it('to a member that is no longer a peer are dropped', async () => {
    const [a, b] = [await startMember({ id: 1 }), await startMember({ id: 2 })];
    a.transport.setPeers([b.peer]);
    await untilConnected(a, b);
    a.transport.setPeers([]);
    const before = b.received.length;
    a.transport.send([messageOf(1, 2, { commit: 7 })]);
    await a.transport.introduce(b.peer.address, null, AbortSignal.timeout(5_000));
    expect(b.received.slice(before).filter(({ commit }) => commit === 7)).toEqual([]);
  });
});

describe('a member without a cluster', () => {
  it('is offered the key by a member that has it in its configuration, and then greets with that key', async () => {
    const [a, b] = [await startMember({ id: 1 }), await startMember({ id: 2, clusterId: null })];
    a.transport.setPeers([b.peer]);
    await untilConnected(a, b);
    expect(b.adopted[0]).toEqual(credentialsOf('c'));
    b.transport.setPeers([a.peer]);
    await untilConnected(b, a);
  });

  it.each([
    ['again if it restarts before it has a configuration', null, 1],
    ['no more once it had one', 'c', 0],
  ])('is offered the key %s', async (_, clusterId, offers) => {
    const [a, b] = [await startMember({ id: 1 }), await startMember({ id: 2, clusterId })];
    a.transport.setPeers([b.peer]);
    await untilConnected(a, b);
    await b.transport.stop();
    const restarted = await startMember({ id: 2, clusterId: null, port: Number(b.peer.address.split(':')[1]) });
    const attempt = a.transport.attest(2, Buffer.from('hello'), AbortSignal.timeout(10_000));
    expect(
      await attempt.then(
        () => 1,
        () => 0,
      ),
    ).toBe(offers);
    expect(Math.min(1, restarted.adopted.length)).toBe(offers);
  });

  it('is offered nothing when the configuration does not contain it', async () => {
    const [a, b] = [await startMember({ id: 1, knownIds: [1, 3] }), await startMember({ id: 2, clusterId: null })];
    a.transport.setPeers([b.peer]);
    await eventually('the refusal', () => a.warnings.length > 0);
    expect(a.warnings).toEqual(['member 2 belongs to no cluster yet']);
    expect([b.adopted, b.received, b.connected]).toEqual([[], [], []]);
  });

  it('greets no other member', async () => {
    const [a, b] = [await startMember({ id: 1, clusterId: null }), await startMember({ id: 2 })];
    a.transport.setPeers([b.peer]);
    await eventually('the reason', () => a.warnings.length > 0);
    expect(a.warnings).toEqual(['this member belongs to no cluster yet']);
    expect(b.connected).toEqual([]);
  });
});

it.each([
  { error: notServing('the member is starting'), warnings: [] },
  { error: membershipRefused('no invitation'), warnings: ['no invitation'] },
])('warns only of a request that is refused for good: $error.code', async ({ error, warnings }) => {
  const [a, b] = [await startMember({ id: 1 }), await startMember({ id: 2, join: () => Promise.reject(error) })];
  const joined = a.transport.join(b.peer.address, '', new AbortController().signal);
  await expect(joined).rejects.toMatchObject({ code: error.code });
  expect(b.warnings).toEqual(warnings);
});
