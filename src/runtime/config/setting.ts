/**
 * Defines what a setting is: its description, rule and default, and its name in every source. Names
 * follow from the key: `dataDirectory` is `--data-directory` and `GRAVEYAR_DATA_DIRECTORY`.
 */
import { Option } from 'commander';
import * as z from 'zod';
import { formatDuration, parseDuration } from './duration.ts';
import { listArgument } from './warnings/flag-warnings.ts';
import type { Warn } from './warnings/flag-warnings.ts';
import { formatSize, parseSize } from './size.ts';
import { ENVIRONMENT_PREFIX } from './variables.ts';
import { parseWord } from './word.ts';

export interface Setting<T> {
  /** One line for `--help`. */
  readonly description: string;
  /** Stands for the value in `--help`, for example `<size>`. */
  readonly placeholder: string;
  /** The default, as a user would write it. Null: not set. */
  readonly fallback: string | null;
  /**
   * Checks and converts the raw value: text from a flag or variable, text or a JSON value from the
   * file. Its error messages state the rule.
   */
  readonly schema: z.ZodType<T>;
  /** Set for secrets: `--print-config` leaves them out. */
  readonly secret?: true;
  /** There is no flag for it, because every user of the machine can list the flags of a process. */
  readonly flagless?: true;
  /** Formats the value for the configuration file. */
  readonly print: (value: T) => string | number | boolean;
  /**
   * Joins the texts of a repeated flag into one text. Only settings that are lists have this
   * function.
   */
  readonly addUp?: (texts: readonly string[]) => string;
}

/** What commander passes for the flag of a setting. The flag of a list gives all its texts. */
export type FlagValue = string | boolean | readonly string[] | undefined;

/** `dataDirectory` -> `--data-directory`. */
export function flagOf(key: string): string {
  return `--${key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

/** `dataDirectory` -> `GRAVEYAR_DATA_DIRECTORY`. */
export function variableOf(key: string): string {
  return ENVIRONMENT_PREFIX + key.replace(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase();
}

/** Returns the flag of a setting. Pass its value to {@link rawValueOf}. */
export function optionOf(key: string, { placeholder, addUp }: Setting<unknown>, help: string): Option {
  const option = new Option(`${flagOf(key)} ${placeholder}`, help);
  return addUp === undefined ? option : option.argParser(listArgument);
}

/**
 * Returns the raw value of a setting's flag. The values of a repeated list flag add up. If they
 * give no valid list together, the last one counts, and `warn` is called.
 */
export function rawValueOf(key: string, { schema, addUp }: Setting<unknown>, value: FlagValue, warn: Warn): unknown {
  if (typeof value !== 'object') return value;
  if (value.length === 1 || addUp === undefined) return value.at(-1);
  const sum = addUp(value);
  if ([...value, sum].every((text) => schema.safeParse(text).success)) return sum;
  warn(`${flagOf(key)} is given with values that are invalid or contradict each other; only the last one counts`);
  return value.at(-1);
}

/** Joins comma-separated lists into one list that has each item once. */
export function joinLists(texts: readonly string[]): string {
  return [...new Set(texts.flatMap((text) => text.split(',')).map((item) => item.trim()))].join(',');
}

/** Non-empty text. */
export function textSetting(description: string, placeholder: string, fallback: string): Setting<string> {
  return { description, placeholder, fallback, schema: notEmpty(), print: (value) => value };
}

/** Optional non-empty text. */
export function optionalTextSetting(description: string, placeholder: string): Setting<string | null> {
  return { description, placeholder, fallback: null, schema: notEmpty().nullable(), print: (value) => value ?? '' };
}

/** One of `words`. */
export function wordSetting<const W extends string>(description: string, words: readonly W[], fallback: W): Setting<W> {
  const rule = `must be one of ${words.join(', ')}`;
  const schema = z.union([z.string(), z.boolean()], { error: rule }).transform((raw, context): W => {
    const word = parseWord(String(raw), words);
    if (word !== null) return word;
    context.addIssue(rule);
    return z.NEVER;
  });
  return { description, placeholder: '<word>', fallback, schema, print: (value) => value };
}

/** A boolean, false by default. The flag without a value means true. */
export function switchSetting(description: string): Setting<boolean> {
  const rule = 'must be true or false';
  const schema = z.union([z.boolean(), z.string(), z.number()], { error: rule }).transform((raw, context) => {
    const word = parseWord(String(raw), ['true', 'false']);
    if (word !== null) return word === 'true';
    context.addIssue(rule);
    return z.NEVER;
  });
  return { description, placeholder: '[true|false]', fallback: 'false', schema, print: (value) => value };
}

/** A whole number from `min` to `max`. */
export function integerSetting(
  description: string,
  range: { readonly min: number; readonly max: number },
  fallback: number,
): Setting<number> {
  const digits = range.min < 0 ? /^-?\d+$/ : /^\d+$/;
  return {
    description,
    placeholder: '<number>',
    fallback: String(fallback),
    schema: ranged(range, (value) => (digits.test(value) ? Number(value) : null), String, 'a whole number'),
    print: (value) => value,
  };
}

/** An optional whole number from `min` to `max`. */
export function optionalIntegerSetting(
  description: string,
  range: { readonly min: number; readonly max: number },
): Setting<number | null> {
  const { placeholder, schema } = integerSetting(description, range, range.min);
  return { description, placeholder, fallback: null, schema: schema.nullable(), print: (value) => value ?? '' };
}

/** A whole number from `min` to `max`, or `auto`. */
export function integerOrAutoSetting(
  description: string,
  range: { readonly min: number; readonly max: number },
  fallback: number | 'auto',
): Setting<number | 'auto'> {
  const rule = `must be auto or a whole number from ${range.min} to ${range.max}`;
  const number = integerSetting(description, range, range.min).schema;
  const schema = z.unknown().transform((raw, context) => {
    const value = (typeof raw === 'string' ? parseWord(raw, ['auto']) : null) ?? number.safeParse(raw).data;
    if (value !== undefined) return value;
    context.addIssue(rule);
    return z.NEVER;
  });
  return { description, placeholder: '<number|auto>', fallback: String(fallback), schema, print: (value) => value };
}

/** A size in bytes from `min` to `max`, written like `64MiB`. */
export function sizeSetting(
  description: string,
  range: { readonly min: number; readonly max: number },
  fallback: string,
): Setting<number> {
  const schema = ranged(range, parseSize, formatSize, 'a size like "64MiB"');
  return { description, placeholder: '<size>', fallback, schema, print: formatSize };
}

/** An optional size in bytes from `min` to `max`, written like `64MiB`. */
export function optionalSizeSetting(
  description: string,
  range: { readonly min: number; readonly max: number },
): Setting<number | null> {
  const { placeholder, schema } = sizeSetting(description, range, formatSize(range.min));
  return {
    description,
    placeholder,
    fallback: null,
    schema: schema.nullable(),
    print: (value) => (value === null ? '' : formatSize(value)),
  };
}

/** A duration in milliseconds from `min` to `max`, written like `5s`. */
export function durationSetting(
  description: string,
  range: { readonly min: number; readonly max: number },
  fallback: string,
): Setting<number> {
  const schema = ranged(range, parseDuration, formatDuration, 'a duration like "250ms", "5s" or "1m"');
  return { description, placeholder: '<duration>', fallback, schema, print: formatDuration };
}

/** An optional duration in milliseconds from `min` to `max`. */
export function optionalDurationSetting(
  description: string,
  range: { readonly min: number; readonly max: number },
): Setting<number | null> {
  const { placeholder, schema } = durationSetting(description, range, formatDuration(range.min));
  const print = (value: number | null): string => (value === null ? '' : formatDuration(value));
  return { description, placeholder, fallback: null, schema: schema.nullable(), print };
}

function notEmpty(): z.ZodString {
  const rule = 'must be non-empty text';
  return z.string({ error: rule }).min(1, rule);
}

function ranged(
  { min, max }: { readonly min: number; readonly max: number },
  parse: (text: string) => number | null,
  format: (value: number) => string,
  kind: string,
): z.ZodType<number> {
  const rule = `must be ${kind} from ${format(min)} to ${format(max)}`;
  return z.union([z.string(), z.number()], { error: rule }).transform((raw, context) => {
    const value = parse(String(raw).trim());
    if (value !== null && value >= min && value <= max) return value;
    context.addIssue(rule);
    return z.NEVER;
  });
}
