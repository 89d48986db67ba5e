// Sizes and durations as text: they are exact, and round-trip.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { formatDuration, parseDuration } from '../../../../src/runtime/config/duration.ts';
import { describeDuration } from '../../../../src/lib/text/quantities.ts';
import { formatSize, parseSize } from '../../../../src/runtime/config/size.ts';

describe('sizes', () => {
  it.each([
    ['0', 0],
    ['4096', 4096],
    ['1KiB', 1024],
    ['1.5GiB', 1_610_612_736],
    [' 64 MiB ', 67_108_864],
    ['64mib', 67_108_864],
    ['2Gi', 2 ** 31],
    ['2 GB', 2e9],
    ['512M', 512e6],
    ['1TiB', 2 ** 40],
    ['0.7KiB', 716],
  ])('reads %s', (text, bytes) => {
    expect(parseSize(text)).toBe(bytes);
  });

  it.each(['', '64XB', '1GiB 5MiB', '1.5', '-1', '1e3', '0.3B', '9007199254740993', 'MiB'])('refuses %s', (text) => {
    expect(parseSize(text)).toBeNull();
  });

  it('round-trip when they are printed', async () => {
    await fc.assert(fc.property(fc.maxSafeNat(), (bytes) => parseSize(formatSize(bytes)) === bytes));
    expect(formatSize(67_108_864)).toBe('64MiB');
    expect(formatSize(2e9)).toBe('2GB');
  });
});

describe('durations', () => {
  it.each([
    ['0s', 0],
    ['250ms', 250],
    ['1.5m', 90_000],
    ['0.1s', 100],
    ['2h', 7_200_000],
    ['1d', 86_400_000],
    ['0', 0],
    ['30D', 2_592_000_000],
    ['1h30m', 5_400_000],
    ['1H30M', 5_400_000],
    ['1 hour 30 min', 5_400_000],
    ['2w', 1_209_600_000],
    ['5sec', 5000],
    ['5 MS', 5],
    ['1y', 31_536_000_000],
  ])('reads %s', (text, millis) => {
    expect(parseDuration(text)).toBe(millis);
  });

  it.each(['', '5', '-1s', '0.5ms', '6M', '1Y6M', '2 years 6 M', '6mo', '1h30', '1m1h', '1h1h'])(
    'refuses %s',
    (text) => {
      expect(parseDuration(text)).toBeNull();
    },
  );

  it('round-trip when they are printed', async () => {
    await fc.assert(
      fc.property(fc.nat({ max: 2 ** 40 }), (millis) => parseDuration(formatDuration(millis)) === millis),
    );
    expect(formatDuration(90_000)).toBe('90s');
    const described = [2_592_000_000, 3_600_000, 1500].map(describeDuration);
    expect(described).toEqual(['30 days', '1 hour', '1500 ms']);
    expect(described.map(parseDuration)).toEqual([2_592_000_000, 3_600_000, 1500]);
  });
});
