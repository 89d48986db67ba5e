/**
 * Parses and formats numbers with a unit. Exact in both directions: no floating-point rounding. The
 * caller supplies the units.
 */

export interface Unit {
  /** The number of smallest units in one of this unit. */
  readonly factor: number;
  /** The symbol to print. It is null for a unit that is parsed but never printed. */
  readonly symbol: string | null;
  /** Matches every spelling of the unit, in lower case. */
  readonly typed: RegExp;
}

/** The units are sorted from large to small, and the last one has the factor 1. */
export type Units = readonly Unit[];

/** A number with its unit. `value` is in the smallest unit, rounded down unless `isWhole`. */
export interface Amount {
  readonly unit: Unit;
  readonly value: number;
  readonly isWhole: boolean;
}

/**
 * Parses a decimal number with a unit in upper or lower case. Returns null if the text has another
 * form, or if the value is not a safe integer.
 */
export function parseWithUnit(text: string, units: Units): Amount | null {
  const [, whole, fraction = '', name = ''] = /^(\d{1,16})(?:\.(\d{1,9}))?\s*([a-z]*)$/i.exec(text.trim()) ?? [];
  const unit = units.find(({ typed }) => typed.test(name.toLowerCase()));
  if (whole === undefined || unit === undefined) return null;
  const scaled = BigInt(whole + fraction) * BigInt(unit.factor);
  const scale = 10n ** BigInt(fraction.length);
  const value = Number(scaled / scale);
  return Number.isSafeInteger(value) ? { unit, value, isWhole: scaled % scale === 0n } : null;
}

/** Converts `value` from the smallest unit to the largest printed one that keeps it whole. */
export function inLargestUnit(value: number, units: Units): readonly [count: number, symbol: string] {
  const fits = ({ factor, symbol }: Unit): boolean => symbol !== null && value >= factor && value % factor === 0;
  const unit = units.find(fits) ?? units.at(-1);
  return [value / (unit?.factor ?? 1), unit?.symbol ?? ''];
}
