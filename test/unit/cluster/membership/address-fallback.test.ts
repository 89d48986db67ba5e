// When a member gives up its address in --initial-members, and when it returns to it.
import { expect, it } from 'vitest';
import { MemberContacts, ROUND_MILLIS } from '../../../../src/cluster/rollback-detection/member-contacts.ts';
import { useAddressFallback } from '../../../../src/cluster/membership/address-fallback.ts';
import { NO_CONFIGURATION } from '../../../../src/cluster/membership/configuration.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

function subject() {
  const clock = new ManualClock();
  const contacts = new MemberContacts(clock, 1_000);
  const discovery = { self: { id: 1, name: 'a', peerAddress: 'listed', clientAddress: '' } };
  const members = [1, 2, 3].map((id) => ({ ...discovery.self, id }));
  const driver = { id: 1, leaderId: 0, configuration: { ...NO_CONFIGURATION, members } };
  useAddressFallback(
    { peerAddress: 'listening', clientAddress: '' },
    { driver, discovery, contacts, logger: silentLogger },
  );
  /** Lets time pass, and then both other members answer. Returns the announced address. */
  const after = (millis: number): string => {
    clock.jump(millis);
    for (const id of [2, 3]) contacts.answered(id, [1, 2, 3]);
    return discovery.self.peerAddress;
  };
  after(0);
  return { clock, contacts, driver, after };
}

it('tries each address for three election timeouts', () => {
  expect([3_000, 1, 0, 3_000, 1].map(subject().after)).toEqual([
    'listed',
    'listening',
    'listening',
    'listening',
    'listed',
  ]);
});

it('keeps the listed address while one member reaches it', () => {
  const { contacts, after } = subject();
  contacts.asked(3);
  expect([ROUND_MILLIS + 3_000, 1].map(after)).toEqual(['listed', 'listening']);
});

it('keeps its address while it knows a leader', () => {
  const { driver, after } = subject();
  driver.leaderId = 2;
  expect(after(60_000)).toBe('listed');
});

it('does not blame its address for the time in which the others were down', () => {
  const { clock, contacts, after } = subject();
  clock.jump(60_000);
  for (const id of [2, 3]) contacts.failed(id, 'down');
  expect(after(100)).toBe('listed');
});

it('returns to the listed address when all others refuse the fallback', () => {
  const { contacts, after } = subject();
  expect(after(3_001)).toBe('listening');
  for (const id of [2, 3]) contacts.failed(id, 'refused');
  expect(after(0)).toBe('listed');
});
