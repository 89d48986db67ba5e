// A member whose address in --initial-members is not the address on which it listens.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { expect, it, onTestFinished } from 'vitest';
import { issue, newAuthority, startPair } from '../../../support/cluster/local-servers.ts';
import { freePorts } from '../../../support/processes/free-ports.ts';

it('finds its way back from another port, and names the flag to correct', async () => {
  const [a, b] = await startPair();
  // The first configuration reaches a member as a snapshot.
  await expect.poll(() => a.log).toMatch(/sending a snapshot.*sent a snapshot/s);
  expect(b.log).toMatch(/receiving a snapshot.*installed a snapshot/s);
  const [port] = await freePorts(1);
  await b.start({ peerPort: String(port) });
  await expect.poll(() => a.log).toMatch(new RegExp(`127.0.0.1:${port}.*configuration changed`, 's'));
  await b.ready();
  expect(b.log).toContain('--initial-members');
});

it('finds its way back from another host, with a certificate for that host only', async () => {
  const authority = newAuthority('members');
  const [, b] = await startPair((server) => server.tls(authority, issue(authority, ['server', 'client'])));
  await b.start({ host: '127.0.0.2', ...b.tls(authority, issue(authority, ['server', 'client'], ['127.0.0.2'])) });
  await b.ready();
  expect(b.log).toContain('--initial-members');
});

it('keeps the listed address while a port mapping leads from there to the member', async () => {
  const [a, b] = await startPair();
  const [port = 0] = await freePorts(1);
  await b.stop();
  const mapping = createServer((socket) => pipeline(socket, connect(port, '127.0.0.1'), socket, () => undefined));
  await once(mapping.listen(Number(b.flags['initialMembers']?.split(':').at(-1)), '127.0.0.1'), 'listening');
  onTestFinished(() => void mapping.close());
  // A busy machine must not look like a mapping that is broken.
  await b.start({ peerPort: String(port), electionTimeout: '10s' });
  await b.ready();
  expect(a.log).not.toContain(`127.0.0.1:${port}`);
});

it('obeys --advertise-peer, and says in /readyz and in the log that nobody reaches it there', async () => {
  const [, b] = await startPair();
  const [port] = await freePorts(1);
  await b.start({ advertisePeer: `127.0.0.1:${port}` });
  const cause = `no leader is known: this member reaches a, but gets no connection back at 127.0.0.1:${port}`;
  await expect.poll(() => b.readyz()).toContain(cause);
  await expect.poll(() => b.log).toContain(cause);
});
