/**
 * Warns about flags and values that a command accepts but cannot use. They are not errors, because
 * released versions accepted them.
 */
import type { Command } from 'commander';
import { warningsTo } from './terminal.ts';
import type { Terminal } from './terminal.ts';

/** Makes the command warn if one of `flags` is given under a condition like `with --all`. */
export function warnIfUnused(
  command: Command,
  flags: readonly string[],
  condition: `${'with' | 'without'} --${string}`,
  terminal: Terminal,
): void {
  const [word, other] = condition.split(' ');
  command.hook('preAction', () => {
    const given = command.options
      .filter((option) => command.getOptionValueSource(option.attributeName()) === 'cli')
      .map(({ long }) => long);
    if (given.includes(other) !== (word === 'with')) return;
    for (const flag of flags) {
      if (given.includes(flag)) warningsTo(terminal)(`${flag} has no effect ${condition}`);
    }
  });
}

/**
 * Reads each distinct value of a repeated flag. If `read` throws for the last value, this throws
 * too. An earlier value is skipped with a warning, because released versions never looked at it.
 */
export function readEach<T>(
  flag: string,
  values: readonly string[],
  terminal: Terminal,
  read: (value: string) => T,
): readonly T[] {
  return [...new Set(values)].flatMap((value) => {
    try {
      return [read(value)];
    } catch (error) {
      if (value === values.at(-1)) throw error;
      warningsTo(terminal)(`${flag} "${value}" is ignored: ${(error as Error).message}`);
      return [];
    }
  });
}
