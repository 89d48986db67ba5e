// Member 1 of five leads. It hands over only if that lets the cluster commit again.
import { expect, it } from 'vitest';
import { betterConnected } from '../../../../src/cluster/leadership/successor.ts';
import { MemberReports } from '../../../../src/cluster/membership/member-report.ts';

const FIVE = { voters: [1, 2, 3, 4, 5], votersOutgoing: [] };

it.each([
  { active: [1, 2, 3], stuck: 'log', reached: [1, 3, 4], to: 2 },
  { active: [1, 2, 3], stuck: 'log', reached: [1, 3], to: null },
  { active: [1, 2, 3], stuck: 'log', reached: undefined, to: null },
  { active: [1, 2, 3], stuck: null, reached: [1, 3, 4, 5], to: null },
  { active: [1, 2, 3, 4], stuck: 'log', reached: [1, 3, 4, 5], to: null },
])('with $active, if 3 is stuck on $stuck and 2 reaches $reached: $to', ({ active, stuck, reached, to }) => {
  const reports = new MemberReports(1);
  reports.take(2, { quarantine: null, reached });
  reports.take(3, { quarantine: null, stuck, reached: [1, 2, 4, 5] });
  expect(betterConnected(reports, FIVE, 1, active)).toBe(to);
});
