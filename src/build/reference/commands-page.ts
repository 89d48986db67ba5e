/**
 * The reference of the commands, from the program itself. A flag is described where it first
 * occurs, and only named afterwards.
 */
import { Command } from 'commander';
import type { Option } from 'commander';
import { addSearchFlags } from '../../cli/events/search-flags.ts';
import { createProgram } from '../../cli/program.ts';
import { addServerFlags } from '../../cli/server-address.ts';
import { SETTING_KEYS } from '../../runtime/config/settings.ts';
import { flagOf } from '../../runtime/config/setting.ts';
import { EXIT_CODE_HELP } from '../../runtime/exit/exit-code.ts';
import { systemClock } from '../../lib/clock.ts';
import { code, page, plain } from './markdown.ts';

const SETTING_FLAGS = new Set(SETTING_KEYS.map(flagOf));

/** Defaults that the help prints apart are left out: some depend on the machine. */
const flagLine = ({ flags, description, argChoices }: Option): string =>
  `- ${code(flags)}: ${plain(description)}${argChoices === undefined ? '' : `; one of ${argChoices.join(', ')}`}`;

const SEARCH_FLAGS = addSearchFlags(new Command()).options.map(flagLine);

/** Returns the commands that do something and are not hidden, with their full names. */
function leaves(command: Command, path: readonly string[]): [string, Command][] {
  if (command.commands.length === 0) return [[path.join(' '), command]];
  const visible = command.createHelp().visibleCommands(command);
  return command.commands
    .filter((each) => visible.includes(each))
    .flatMap((each) => leaves(each, [...path, each.name()]));
}

function section(name: string, command: Command, connection: ReadonlySet<string>, described: Set<string>): string {
  const usage = command.registeredArguments.map((argument) => {
    const text = argument.name() + (argument.variadic ? '...' : '');
    return argument.required ? `<${text}>` : `[${text}]`;
  });
  const isSetting = ({ long = '' }: Option): boolean =>
    SETTING_FLAGS.has(long) && (name === 'serve' || long.startsWith('--cql-'));
  const options = command.options.filter((option) => !option.hidden && !connection.has(flagLine(option)));
  const searches = SEARCH_FLAGS.every((line) => options.map(flagLine).includes(line));
  const own = options.filter((option) => !isSetting(option) && !(searches && SEARCH_FLAGS.includes(flagLine(option))));
  const known = own.filter((option) => described.has(flagLine(option)));
  const fresh = own.filter((option) => !known.includes(option)).map(flagLine);
  for (const line of fresh) described.add(line);
  const also = known.map(({ long = '' }) => code(long));
  if (searches) also.push('the [search flags](#search-flags)');
  if (options.some(isSetting)) also.push(`the ${name === 'serve' ? '' : '`--cql-` '}[settings](settings.md)`);
  const summary = `**${code([name, ...usage].join(' '))}**: ${plain(command.description())}.`;
  return [also.length === 0 ? summary : `${summary} Takes ${also.join(', ')}.`, fresh.join('\n')].join('\n\n').trim();
}

export async function commandsPage(): Promise<string> {
  const { stdin, stdout, stderr } = process;
  const interrupted = new AbortController().signal;
  const program = await createProgram({ stdin, stdout, stderr, environment: {}, clock: systemClock, interrupted });
  const connection = addServerFlags(new Command()).options.map(flagLine);
  const described = new Set(SEARCH_FLAGS);
  const [, ...exitCodes] = EXIT_CODE_HELP.split('\n');
  return page(
    'Commands',
    '`graveyar COMMAND --help` shows more: defaults, file formats and examples. If several commands share a flag, only the first command describes it. The later commands list it after "Takes".',
    'Times look like `2026-12-01T10:00:00Z` or `2026-12-01 10:00`. A time without a zone is local time, but a date without a time means midnight UTC. Commands escape control characters in their output, except when they write events as JSON lines to a pipe or file.',
    '## Repeated flags',
    'A flag that selects or lists things adds up when you repeat it: `--revisions 0 --revisions 2` selects both events. The description of such a flag says that you can repeat it. Every other flag keeps its last value, and the command warns on standard error. The command also warns about a flag that has no effect in combination with the other flags.',
    '`--address` does not add up, because two flags may name different stores. Separate the members of one store with commas.',
    'A consumer group stores several prefixes or patterns as one RE2 pattern, within the [limits](limits.md) of a pattern. With several `--stream-prefix` flags, its creator and its consumers therefore need their rights on `*`, not only on those prefixes. If the values do not fit into one pattern, or the creator lacks those rights, `groups create` fails. Then create a consumer group for each value.',
    '## Connecting',
    'Commands that talk to a server take these flags:',
    connection.join('\n'),
    '## Search flags',
    SEARCH_FLAGS.join('\n'),
    '## All commands',
    ...leaves(program, []).map(([name, command]) => section(name, command, new Set(connection), described)),
    '## Exit codes',
    ['```text', ...exitCodes, '```'].join('\n'),
  );
}
