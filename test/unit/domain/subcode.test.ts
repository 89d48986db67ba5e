// A subcode decides whatever the message says. Without one, the words of released servers do.
import { expect, it } from 'vitest';
import { errorFromFailure } from '../../../src/client/error-from-status.ts';
import { inOtherCluster, notServing } from '../../../src/domain/errors.ts';
import { hasSubcode, subcodeOf, withReceivedSubcode, withSubcode } from '../../../src/domain/subcode.ts';
import type { Subcode } from '../../../src/domain/subcode.ts';
import { failureOf } from '../../../src/wire/status.ts';
import { expectSubcode } from '../../support/subcodes.ts';

/** Messages of 0.7.0: first one that has the cause, and then a similar one that has not. */
const RELEASED: Readonly<Record<Subcode, readonly [string, string]>> = {
  GROUP_CHANGED: [
    'the settings of consumer group "g" have changed: connect again',
    'the checkpoint was refused: connect again; the disk is full',
  ],
  HANDSHAKE_FAILED: ['the TLS handshake with the member failed: wrong version number', 'no answer within 5 s'],
  OTHER_CLUSTER: ['a at a:4002 belongs to another cluster, old', 'the member at a:4002 is a, member 1, not member 2'],
  TIME_BEFORE_NEWEST: [
    'created_at: is before the time of the newest event, 2026-01-31T12:00:00Z',
    "created_at: is ahead of the server's clock, 2026-01-31T12:00:00Z",
  ],
  WEBHOOK_KEY_UNUSABLE: [
    'webhook: the server cannot use its --webhook-key-file: ENOENT',
    "webhook.url: the server's --webhook-allow does not allow a:1",
  ],
};
const cases = Object.entries(RELEASED).map(([subcode, messages]) => [subcode as Subcode, ...messages] as const);

it.each(cases)('%s is recognized in the message of a released server', (subcode, message, other) => {
  expect([message, other].map((text) => hasSubcode(new Error(text), subcode))).toEqual([true, false]);
});

it.each(cases)('%s reaches a client in any words, and no words override it', (subcode, message) => {
  const reworded = withSubcode(notServing('a better sentence'), subcode);
  expect(hasSubcode(errorFromFailure(failureOf(reworded)), subcode)).toBe(true);
  expect(hasSubcode(withReceivedSubcode(new Error(message), 'OF_A_LATER_RELEASE'), subcode)).toBe(false);
});

it('an error has the subcode of its cause, and causes may form a cycle', () => {
  const cause = withSubcode(new Error('inner'), 'GROUP_CHANGED');
  expect(subcodeOf(new Error('outer', { cause }))).toBe('GROUP_CHANGED');
  const cyclic = new Error('cyclic');
  cyclic.cause = cyclic;
  expect(subcodeOf(cyclic)).toBeUndefined();
});

it('a process of another cluster is refused in a way that operators of every release know', async () => {
  await expectSubcode(Promise.reject(inOtherCluster('a', 'old')), 'OTHER_CLUSTER');
});
