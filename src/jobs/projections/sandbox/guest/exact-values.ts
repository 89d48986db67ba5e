/**
 * JSON for scripts that loses neither the digits of integers nor values without notice.
 * The function runs inside QuickJS from its text, so it may use nothing else of this module.
 */

export interface ExactValues {
  /** With `hasLongNumbers`, an integer beyond 2^53 becomes a BigInt. Throws SyntaxError. */
  readonly parse: (text: string, hasLongNumbers: boolean) => unknown;
  /** Throws for what JSON would empty, such as a Map or NaN. `name` names the value in errors. */
  readonly stringify: (value: unknown, name: string) => string;
}

/**
 * `mostLength`: longer JSON exceeds every limit, and is not copied out of QuickJS. Under
 * KurrentDB's rules, NaN and Infinity become null.
 */
export function exactValues(mostLength: number, kurrentRules: boolean, warn: (warning: 'date') => void): ExactValues {
  const { stringify, rawJSON } = JSON as JSON & { rawJSON: (text: string) => unknown };
  const safe = Number.MAX_SAFE_INTEGER;
  const tag = Symbol.toStringTag;
  let subject = '';

  function revive(_: string, value: unknown, context?: { readonly source: string }): unknown {
    if (typeof value !== 'number' || Math.abs(value) <= safe || context === undefined) return value;
    return /^-?\d+$/.test(context.source) ? BigInt(context.source) : value;
  }

  function refuse(key: string, what: string): never {
    throw new Error(`${subject} ${key === '' ? `is ${what}` : `has ${what} at "${key}"`}, which JSON cannot hold`);
  }

  function replace(this: Record<string, unknown>, key: string, value: unknown): unknown {
    if (kurrentRules && typeof value === 'string' && this[key] instanceof Date) warn('date');
    if (typeof value === 'number') {
      if (value <= safe && value >= -safe) return value;
      // With an exponent, a large number does not come back as a BigInt.
      if (Number.isFinite(value)) return rawJSON(value.toExponential());
      return kurrentRules ? null : refuse(key, String(value));
    }
    if (typeof value === 'object' && value !== null && tag in value)
      refuse(key, `a ${String(Reflect.get(value, tag))}`);
    return typeof value === 'bigint' ? rawJSON(String(value)) : value;
  }

  return {
    parse: (text, hasLongNumbers) => JSON.parse(text, hasLongNumbers ? revive : undefined) as unknown,
    stringify(value, name) {
      subject = name;
      const text: unknown = stringify(value, replace);
      if (typeof text !== 'string') return refuse('', typeof value);
      if (text.length > mostLength) throw new Error(`${name} is too large: it has ${text.length} characters`);
      return text;
    },
  };
}
