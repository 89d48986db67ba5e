/**
 * JSON for scripts that loses neither the digits of integers nor values without notice.
 * The function runs inside QuickJS from its text, so it may use nothing else of this module.
 */

export interface ExactValues {
  /** With `hasLongNumbers`, an integer beyond 2^53 becomes a BigInt. Throws SyntaxError. */
  readonly parse: (text: string, hasLongNumbers: boolean) => unknown;
  /** Like `parse`, but returns undefined if the text is no JSON. */
  readonly parseIfValid: (text: string | null | undefined, hasLongNumbers: boolean) => unknown;
  /** Throws for what JSON would empty, such as a Map or NaN. `name` names the value in errors. */
  readonly stringify: (value: unknown, name: string) => string;
  /** Under KurrentDB's rules: whether the last `stringify` may have lost a value or an identity. */
  readonly wasLossy: () => boolean;
}

/**
 * `lengthMax`: longer JSON exceeds every limit, and is not copied out of QuickJS. Under
 * KurrentDB's rules, NaN and Infinity become null, and a Map or Set becomes `{}`.
 */
export function exactValues(
  lengthMax: number,
  kurrentRules: boolean,
  warn: (warning: 'date' | 'collection') => void,
): ExactValues {
  const { parse, stringify, rawJSON } = JSON as JSON & { rawJSON: (text: string) => unknown };
  const safe = Number.MAX_SAFE_INTEGER;
  const tag = Symbol.toStringTag;
  const listFields = Symbol.for('listFields');
  let subject = '';
  let isLossy = false;
  const seen = new Set<object>();
  /** Bounds the memory of `seen`. */
  const SEEN_MAX = 25_000;

  function revive(_: string, value: unknown, context?: { readonly source: string }): unknown {
    if (typeof value !== 'number' || Math.abs(value) <= safe || context === undefined) return value;
    return /^-?\d+$/.test(context.source) ? BigInt(context.source) : value;
  }

  function refuse(key: string, what: string): never {
    throw new Error(`${subject} ${key === '' ? `is ${what}` : `has ${what} at "${key}"`}, which JSON cannot hold`);
  }

  function checkObject(key: string, value: object): void {
    if (kurrentRules) {
      // An event lists its parsed fields when it is stored; see `kurrent/guest-event.ts`.
      (value as { [listFields]?: () => void })[listFields]?.();
      isLossy ||= tag in value || seen.has(value) || seen.add(value).size > SEEN_MAX;
    }
    if (!(tag in value)) return;
    if (kurrentRules && (value instanceof Map || value instanceof Set)) warn('collection');
    else refuse(key, `a ${String(Reflect.get(value, tag))}`);
  }

  function replace(this: Record<string, unknown>, key: string, value: unknown): unknown {
    if (kurrentRules && (value === undefined || value !== this[key])) {
      isLossy = true;
      if (this[key] instanceof Date) warn('date');
    }
    if (typeof value === 'number') {
      if (value <= safe && value >= -safe) return value;
      // With an exponent, a large number does not come back as a BigInt.
      if (Number.isFinite(value)) return rawJSON(value.toExponential());
      isLossy = true;
      return kurrentRules ? null : refuse(key, String(value));
    }
    if (typeof value === 'object' && value !== null) checkObject(key, value);
    return typeof value === 'bigint' ? rawJSON(String(value)) : value;
  }

  return {
    parse: (text, hasLongNumbers) => parse(text, hasLongNumbers ? revive : undefined) as unknown,
    parseIfValid(text, hasLongNumbers): unknown {
      try {
        return text ? parse(text, hasLongNumbers ? revive : undefined) : undefined;
      } catch (error) {
        if (error instanceof SyntaxError) return undefined;
        throw error;
      }
    },
    wasLossy: () => isLossy,
    stringify(value, name) {
      isLossy = false;
      subject = name;
      const text: unknown = stringify(value, replace);
      seen.clear();
      if (typeof text !== 'string') return refuse('', typeof value);
      if (text.length > lengthMax) throw new Error(`${name} is too large: it has ${text.length} characters`);
      return text;
    },
  };
}
