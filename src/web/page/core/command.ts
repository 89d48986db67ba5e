/**
 * Writes commands of the CLI for a shell. Whatever a name contains, it stays one argument and never
 * becomes a flag. Pure, and independent of the DOM.
 */
import { printable } from '../../../lib/text/printable.ts';

type Flags = Readonly<Record<string, string | number | boolean | null | undefined | readonly string[]>>;

export interface Command {
  /** The name of the command, for example `groups show`. */
  readonly verb: string;
  readonly name?: string | undefined;
  /** A list repeats its flag; empty values and `false` are left out. */
  readonly flags?: Flags;
  /** The text that the command gets on standard input. */
  readonly input?: string | undefined;
}

/** Returns the command line. With control characters it needs `$'…'`, which bash and zsh have. */
export function commandLine({ verb, name, flags = {}, input }: Command): string {
  const options = Object.entries(flags).flatMap(([flag, values]) =>
    [values ?? ''].flat().flatMap((value) => {
      if (value === '' || value === false) return [];
      if (value === true) return [`--${flag}`];
      return [`--${flag}${String(value).startsWith('-') ? '=' : ' '}${quoted(String(value))}`];
    }),
  );
  const operand = name === undefined ? [] : [quoted(name)];
  const words = name?.startsWith('-') ? [...options, '--', ...operand] : [...operand, ...options];
  return [...(input === undefined ? [] : ['printf %s', quoted(input), '|']), 'graveyar', verb, ...words].join(' ');
}

function quoted(word: string): string {
  if (/^[\w@%+:,./-]+$/.test(word)) return word;
  if (word.split('\n').every((line) => printable(line) === line)) return `'${word.replaceAll("'", "'\\''")}'`;
  const escaped = (character: string): string =>
    Array.from(new TextEncoder().encode(character), (byte) => `\\x${byte.toString(16).padStart(2, '0')}`).join('');
  return `$'${word.replace(/./gsu, (one) => (printable(one) === one && !`'\\!`.includes(one) ? one : escaped(one)))}'`;
}
