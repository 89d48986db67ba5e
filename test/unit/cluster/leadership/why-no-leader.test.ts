// The causes that a member gives for knowing no leader.
import { expect, it } from 'vitest';
import { MemberContacts } from '../../../../src/cluster/rollback-detection/member-contacts.ts';
import { whyNoLeader } from '../../../../src/cluster/leadership/why-no-leader.ts';
import { NO_CONFIGURATION } from '../../../../src/cluster/membership/configuration.ts';
import { MemberReports } from '../../../../src/cluster/membership/member-report.ts';
import { MemoryNetwork } from '../../../support/cluster/memory-transport.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

it('names the gravest cause, as one fault after another is added', () => {
  const clock = new ManualClock();
  const voters = [1, 2, 3];
  const self = { id: 1, name: 'a', peerAddress: 'host:1', clientAddress: '' };
  const members = ['a', 'b', 'c', 'learner'].map((name, at) => ({ ...self, name, id: at + 1 }));
  const confState = { ...NO_CONFIGURATION.confState, voters, learners: [4] };
  const contacts = new MemberContacts(clock, 1_000);
  const parts = {
    driver: { id: 1, diskStalled: false, configuration: { ...NO_CONFIGURATION, members, confState } },
    discovery: { self, addressOf: (id: number) => `host:${id}` },
    contacts,
    reports: new MemberReports(1),
    votes: { attested: true },
    transport: new MemoryNetwork().transport('host:1'),
  };
  for (const id of [2, 3, 4]) contacts.answered(id, voters);
  expect(whyNoLeader(parts)).toContain('all voters answer');
  parts.votes.attested = false;
  expect(whyNoLeader(parts)).toContain('to confirm that its data was not rolled back');
  contacts.failed(3, 'down');
  expect(whyNoLeader(parts)).toMatch(/may be the leader.* c at host:3 \(down\)$/);
  parts.reports.take(2, { quarantine: 'set-back' });
  expect(whyNoLeader(parts)).toMatch(/^quarantined.*the log of b, and start or repair c /);
  clock.jump(3_001);
  // A member without a configuration neither asks nor knows voters, which is no fault.
  contacts.answered(2, []);
  expect(whyNoLeader(parts)).toMatch(/^quarantined/);
  contacts.answered(2, voters);
  expect(whyNoLeader(parts)).toContain('reaches b, but gets no connection back at host:1');
  contacts.answered(2, [2, 3]);
  expect(whyNoLeader(parts)).toContain('not a voter in the configuration of b');
  contacts.failed(2, 'wrong key');
  expect(whyNoLeader(parts)).toMatch(/no majority.* b at host:2 \(wrong key\), c at host:3 \(down\)$/);
  expect(whyNoLeader({ ...parts, transport: null })).toContain('--peer-port');
  parts.driver.diskStalled = true;
  expect(whyNoLeader(parts)).toContain('check the disk');
});
