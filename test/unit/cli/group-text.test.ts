// What `graveyar groups show` prints of text that other users have chosen.
import { expect, it } from 'vitest';
import { groupText } from '../../../src/cli/groups/group-text.ts';
import { DEFAULT_GROUP_SETTINGS } from '../../../src/domain/consumer-group.ts';

it('escapes control characters, which a terminal would execute', () => {
  const text = groupText({
    name: 'mailer',
    source: { filter: { kind: 'type-prefix', prefix: '\u001b[2J' } },
    settings: { ...DEFAULT_GROUP_SETTINGS, strategy: 'by-tag', tagPrefix: 'a\nb' },
    consumers: [],
    settledUntil: null,
    ...{ inFlight: 0, delayed: 0, parked: 0, redeliveries: 0, lagEvents: 0, lagMillis: 0 },
  });
  expect(text).toContain('type-prefix \\u001b[2J');
  expect(text).toContain('by-tag, a\\nb');
});
