/**
 * Corrects built-in functions, so that they work with the values that events carry.
 * Each function runs inside QuickJS from its text, so it may use nothing else of this module.
 */

/**
 * Makes `Date` read the offset in `2026-01-31 13:45:00-05`, as PostgreSQL and Python write it.
 * QuickJS would take a negative offset for the time of day. Historic zones have seconds too.
 */
export function readOffsets(): void {
  const { parse } = Date;
  const timeOf = (given: unknown): number => {
    const text = String(given);
    const parts = /^(.+ \d\d?:\d\d[\d:.,]*)([+-])(\d\d):?([0-5]\d)?(?::([0-5]\d))?\s*$/.exec(text);
    if (parts === null) return parse(text);
    const [, local = '', sign, hours, minutes = 0, seconds = 0] = parts;
    const offset = 1000 * (3600 * Number(hours) + 60 * Number(minutes) + Number(seconds));
    return parse(local) + (sign === '-' ? offset : -offset);
  };
  const corrected = new Proxy(Date, {
    construct(target, values: unknown[], subclass) {
      const isText = values.length === 1 && typeof values[0] === 'string';
      return Reflect.construct(target, isText ? [timeOf(values[0])] : values, subclass) as Date;
    },
  });
  Date.parse = timeOf;
  Date.prototype.constructor = corrected;
  globalThis.Date = corrected;
}

/** Makes `JSON.stringify` write a BigInt as a number. A script's own replacer sees it first. */
export function stringifyBigInts(): void {
  const { stringify, rawJSON } = JSON as JSON & { rawJSON: (text: string) => unknown };
  const exact = (_: string, value: unknown): unknown => (typeof value === 'bigint' ? rawJSON(String(value)) : value);
  const raw = (_: string, value: unknown, context?: { readonly source: string }): unknown =>
    typeof value === 'number' && context ? rawJSON(context.source) : value;

  JSON.stringify = (value: unknown, replacer: unknown, space?: string | number): string => {
    if (typeof replacer === 'function') {
      const both = function (this: unknown, key: string, member: unknown): unknown {
        return exact(key, replacer.call(this, key, member));
      };
      return stringify(value, both, space);
    }
    // A replacer is slow, so it is used only for the values that need it.
    try {
      return stringify(value, replacer as string[], space);
    } catch (error) {
      if (!/bigint/i.test(String(error))) throw error;
      return stringify(JSON.parse(stringify(value, exact), raw), replacer as string[], space);
    }
  };
}
