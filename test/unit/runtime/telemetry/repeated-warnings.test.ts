// Warnings that clients or other members can trigger at any rate.
import { describe, expect, it } from 'vitest';
import { QUIET_MILLIS, RepeatedWarnings } from '../../../../src/runtime/telemetry/repeated-warnings.ts';
import type { LogFields } from '../../../../src/runtime/telemetry/logger.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

describe('repeated warnings', () => {
  it('write one line at once, and later one line for all others of the same kind', () => {
    const clock = new ManualClock();
    const lines: [string, LogFields | undefined][] = [];
    const logger = { ...silentLogger, warn: (message: string, fields?: LogFields) => lines.push([message, fields]) };
    const warnings = new RepeatedWarnings(logger, clock);
    for (let i = 0; i < 1_000; i += 1) warnings.warn('a', 'refused', { i });
    warnings.warn('b', 'refused', { i: 'b' });
    expect(lines).toEqual([
      ['refused', { i: 0 }],
      ['refused', { i: 'b' }],
    ]);
    clock.advance(QUIET_MILLIS);
    warnings.warn('a', 'refused', { i: 1_000 });
    expect(lines.at(-1)).toEqual(['refused', { i: 1_000, repeated: 999 }]);
  });
});
