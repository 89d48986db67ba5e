// The limits of consumer groups: both sides of each, and how they relate.
import { describe, expect, it } from 'vitest';
import {
  DEFAULT_GROUP_SETTINGS,
  GROUP_NUMBERS,
  GROUP_RANGES,
  validateGroupSettings,
  validateGroupSource,
} from '../../../../src/domain/consumer-group.ts';
import type { GroupSettings } from '../../../../src/domain/consumer-group.ts';

function fieldOf(change: Partial<GroupSettings>): string | null {
  try {
    validateGroupSettings({ ...DEFAULT_GROUP_SETTINGS, ...change }, 'settings');
    return null;
  } catch (error) {
    return (error as { details: { field: string } }).details.field;
  }
}

describe('the settings of a consumer group', () => {
  it.each(GROUP_NUMBERS)('%s has a lowest and a highest value', (name) => {
    const { min, max } = GROUP_RANGES[name];
    const field = `settings.${name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)}`;
    // A setting that depends on it must not be in the way.
    const others = { longestRetryMillis: 3_600_000, consumersMax: 1 };
    expect([fieldOf({ ...others, [name]: min }), fieldOf({ ...others, firstRetryMillis: 0, [name]: max })]).toEqual([
      name === 'longestRetryMillis' ? 'settings.first_retry_millis' : null,
      null,
    ]);
    expect([fieldOf({ [name]: min - 1 }), fieldOf({ [name]: max + 1 }), fieldOf({ [name]: NaN })]).toEqual([
      field,
      field,
      field,
    ]);
  });

  it('limit the events that all consumers hold together', () => {
    expect(fieldOf({ consumersMax: 100, inFlightMax: 1000 })).toBeNull();
    expect(fieldOf({ consumersMax: 101, inFlightMax: 1000 })).toBe('settings.in_flight_max');
  });

  it('hold events behind parked ones only with an ordered strategy', () => {
    expect(fieldOf({ parkedPolicy: 'hold', strategy: 'ordered' })).toBeNull();
    expect(fieldOf({ parkedPolicy: 'hold', strategy: 'single' })).toBe('settings.parked_policy');
    expect(fieldOf({ parkedPolicy: 'hold', strategy: 'round-robin' })).toBe('settings.parked_policy');
  });

  it('need a prefix to order events by tag', () => {
    expect(fieldOf({ strategy: 'by-tag' })).toBe('settings.tag_prefix');
    expect(fieldOf({ strategy: 'by-tag', tagPrefix: 'customer:' })).toBeNull();
  });
});

it('a consumer group may deliver parked events, but not checkpoints', () => {
  const validating = (streamId: string) => () => validateGroupSource({ kind: 'stream', streamId }, 'source');
  expect(validating('$group-g-parked')).not.toThrow();
  expect(validating('$group-g')).toThrow('source.stream_id');
});
