// What `graveyar groups show` prints of text that other users have chosen.
import { expect, it } from 'vitest';
import { groupsTable, groupText } from '../../../src/cli/consumer-groups/group-text.ts';
import type { ConsumerGroup } from '../../../src/client/index.ts';
import { DEFAULT_GROUP_SETTINGS } from '../../../src/domain/consumer-group.ts';

it('escapes control characters, which a terminal would execute', () => {
  const group: ConsumerGroup = {
    name: 'mailer',
    source: { filter: { kind: 'type-prefix', prefix: '\u001b[2J' } },
    settings: { ...DEFAULT_GROUP_SETTINGS, strategy: 'by-tag', tagPrefix: 'a\nb' },
    consumers: [],
    settledUntil: null,
    ...{ inFlight: 0, delayed: 0, parked: 0, redeliveries: 0, lagEvents: 0, lagMillis: 0 },
    lagIsUpperBound: true,
    stall: { reason: 'source', message: 'a\u0007' },
  };
  const text = groupText(group);
  expect(text).toMatch(/stalled +source: a\\u0007\n.*lag +at most 0 events/su);
  expect(groupsTable([group])).toContain('\nmailer is stalled: a\\u0007');
  expect(text).toContain('type-prefix \\u001b[2J');
  expect(text).toContain('by-tag, a\\nb');
});
