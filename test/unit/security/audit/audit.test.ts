// A flood of refusals cannot hide one: each has a line, or is counted for its user and address.
import { expect, it } from 'vitest';
import { Audit, REFUSALS_MAX, ANONYMOUS_TARGET_MAX } from '../../../../src/security/audit/audit.ts';
import type { Caller } from '../../../../src/security/caller.ts';
import { COUNTS_MAX } from '../../../../src/security/audit/refusal-counts.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import type { LogFields } from '../../../../src/runtime/telemetry/logger.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const EVE: Caller = { user: 'eve', by: 'token', proof: '', expiresAt: Infinity, address: 'home' };

function scene() {
  const [clock, lines] = [new ManualClock(), [] as LogFields[]];
  const logger = { ...silentLogger, info: (_: string, fields: LogFields = {}) => void lines.push(fields) };
  const audit = new Audit(logger, clock, 'administration', { record: () => undefined });
  const refuse = (caller: Caller | null, address: string, times = 1): void => {
    for (let n = 0; n < times; n++) {
      audit.refused({ caller, address, method: 'm', target: 't', forwarded: false, client: null });
    }
  };
  return { clock, lines, audit, refuse };
}

it('logs a refused user during an anonymous flood, and reports the counts on a timer', () => {
  const { clock, lines, refuse } = scene();
  refuse(null, 'far', REFUSALS_MAX + 7);
  refuse(EVE, 'home');
  expect(lines).toHaveLength(REFUSALS_MAX + 1);
  expect(lines.at(-1)).toMatchObject({ user: 'eve', target: 't', outcome: 'denied' });
  refuse(EVE, 'home', REFUSALS_MAX + 1);
  lines.length = 0;
  clock.advance(1_000);
  expect(lines).toEqual([
    { user: 'eve', by: 'token', address: 'home', outcome: 'denied', refusals: 2 },
    { user: null, by: null, address: 'far', outcome: 'denied', refusals: 7 },
  ]);
});

it('counts the refusals of too many addresses together, and reports them when it stops', () => {
  const { lines, audit, refuse } = scene();
  refuse(null, 'far', REFUSALS_MAX);
  lines.length = 0;
  for (let n = 0; n < COUNTS_MAX + 3; n++) refuse(null, `address ${n}`);
  audit.stop();
  expect(lines).toHaveLength(COUNTS_MAX + 1);
  expect(lines.at(-1)).toMatchObject({ address: 'others', refusals: 3 });
});

it.each([
  ['x'.repeat(ANONYMOUS_TARGET_MAX), 'x'.repeat(ANONYMOUS_TARGET_MAX)],
  ['x'.repeat(ANONYMOUS_TARGET_MAX + 1), `${'x'.repeat(ANONYMOUS_TARGET_MAX - 1)}…`],
  ['a\x01\n\ud800😀', 'a???😀'],
  ['user "graveyar-token-a_B-3"', 'user "graveyar-token-?"'],
])('keeps only a short text without control characters or tokens: %#', (target, kept) => {
  const { lines, audit } = scene();
  audit.refused({ caller: null, address: 'far', method: 'm', target, forwarded: false, client: null });
  expect(lines).toMatchObject([{ target: kept }]);
});
