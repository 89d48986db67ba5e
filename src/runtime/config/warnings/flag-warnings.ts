/**
 * Finds the values on a command line that are accepted, but do not take effect as they were typed.
 * They get warnings and not errors, because released versions accepted them.
 *
 * Invariant: a warning never quotes a value, which may contain a password.
 */
import type { Command } from 'commander';
import { parseObject, rawChildren } from '../../../lib/text/raw-members.ts';

/** Receives one warning, as a sentence without a newline. */
export type Warn = (message: string) => void;

/** Matches the placeholders and argument names that stand for a path. */
const PATH = /\b(?:path|directory|file|store|target)\b/;
/** Matches the URLs in which the last of two equal parameters counts. Other URLs refuse them. */
const LENIENT_URL = /^(?:cql|kurrentdb|kurrent|kdb|esdb)(?:\+discover)?:\/\/[^?]*\?(.*)$/i;

/** Collects the values of a repeatable flag. */
export function listArgument(text: string, previous: readonly string[] | undefined): readonly string[] {
  return [...(previous ?? []), text];
}

/**
 * Records the flags that `command` parses. Call it after all flags are added, and call the returned
 * function after parsing to get the warnings. A flag is a list if its parsed value is an array.
 */
export function watchFlags(command: Command): () => readonly string[] {
  const watched = command.options.map((option) => {
    const texts = new Set<string>();
    command.on(`option:${option.name()}`, (text: string | null | undefined) => texts.add(text ?? 'true'));
    return { option, texts };
  });
  return () => {
    const warnings: string[] = [];
    for (const { option, texts } of watched) {
      const [flag = '', placeholder = ''] = option.flags.split(' ');
      if (texts.size > 1 && placeholder === '<names|none>' && texts.has('none')) {
        warnings.push(`${flag} is given with "none" and with names; only the names after the last "none" count`);
      } else if (texts.size > 1 && !Array.isArray(command.getOptionValue(option.attributeName()))) {
        warnings.push(`${flag} is given with different values; only the last one counts`);
      }
      for (const text of texts) warnings.push(...valueWarnings(flag, placeholder, text));
    }
    for (const [at, text] of command.args.entries()) {
      const argument = command.registeredArguments[at] ?? command.registeredArguments.at(-1);
      const name = `<${argument?.name() ?? ''}>`;
      warnings.push(...valueWarnings(name, name, text));
    }
    return warnings;
  };
}

/** Returns the warnings about a path or a URL. `where` names its flag, variable or key. */
export function valueWarnings(where: string, placeholder: string, text: string): readonly string[] {
  if (PATH.test(placeholder) && text.startsWith('~')) {
    return [`${where}: the path begins with "~", which does not mean the home directory here; write the full path`];
  }
  const names = [...new URLSearchParams(LENIENT_URL.exec(text)?.[1]).keys()].map((name) => name.toLowerCase());
  return repetitionWarnings(where, 'parameter', names);
}

/** Returns a warning for each key that a JSON object repeats. Other text gets no warning. */
export function repeatedKeyWarnings(where: string, text: string): readonly string[] {
  return parseObject(text) === null ? [] : keyWarnings(where, text.trimStart(), 0);
}

/** Deeper values are not searched, so that no text can exhaust the stack. */
const DEPTH_MAX = 64;

function keyWarnings(where: string, json: string, depth: number): readonly string[] {
  if (depth > DEPTH_MAX || !/^[{[]/.test(json)) return [];
  const children = rawChildren(json, Infinity);
  const keys = children.flatMap(([key]) => (key === null ? [] : (JSON.parse(key) as string)));
  const nested = children.flatMap(([key, value]) => keyWarnings(`${key ?? 'an item'} in ${where}`, value, depth + 1));
  return [...repetitionWarnings(where, 'key', keys), ...nested];
}

/** Returns one warning for each name that occurs more than once. */
function repetitionWarnings(where: string, kind: 'key' | 'parameter', names: readonly string[]): string[] {
  const repeated = new Set(names.filter((name, at) => names.indexOf(name) !== at));
  return [...repeated].map((name) => `${where} has the ${kind} "${name}" more than once; only the last one counts`);
}
