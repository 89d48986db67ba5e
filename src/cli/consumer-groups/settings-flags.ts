/**
 * The flags for the settings of consumer groups.
 */
import { InvalidArgumentError as InvalidFlag, Option } from 'commander';
import type { Command } from 'commander';
import { InvalidArgumentError } from '../../client/index.ts';
import type { GroupSettings } from '../../client/index.ts';
import { formatDuration, parseOffset } from '../../runtime/config/duration.ts';
import { parseWord } from '../../runtime/config/word.ts';
import { dueAtNamed, dueFieldOf } from '../../domain/due-at.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { shellQuoted } from '../../lib/text/shell-quoted.ts';
import { countArgument, durationArgument } from '../server-address.ts';

/** The flags, as commander passes them. Times in milliseconds. */
export interface SettingsFlags {
  readonly strategy?: GroupSettings['strategy'];
  readonly tagPrefix?: string;
  readonly afterParked?: GroupSettings['parkedPolicy'];
  readonly consumers?: number;
  readonly inFlight?: number;
  readonly timeLimit?: number;
  readonly retries?: number;
  readonly firstRetry?: number;
  readonly longestRetry?: number;
  readonly checkpointEvents?: number;
  readonly checkpointInterval?: number;
  readonly buffer?: number;
  readonly delay?: number;
  readonly dueAt?: string;
  readonly dueOffset?: number;
}

export function addSettingsFlags(command: Command): Command {
  return command
    .addOption(
      wordFlag('--strategy <name>', 'how consumers share the events (default: ordered)', [
        'ordered',
        'by-tag',
        'round-robin',
        'single',
      ]),
    )
    .option('--tag-prefix <text>', 'with --strategy by-tag: order events by their first tag with this prefix')
    .addOption(
      wordFlag(
        '--after-parked <policy>',
        'what happens to the later events of a stream after one is parked: continue delivers them, and hold parks them too (default: hold with the strategies ordered and by-tag)',
        ['continue', 'hold'],
      ),
    )
    .option(
      '--delay <duration>',
      'deliver each event when it is this old; an existing consumer group cannot gain or lose a delay',
      durationArgument,
    )
    .option('--consumers <count>', 'maximum number of connected consumers (default: 100)', countArgument)
    .option(
      '--in-flight <count>',
      'maximum number of unacknowledged events for each consumer (default: 100)',
      countArgument,
    )
    .option(
      '--time-limit <duration>',
      'how long a consumer may take to acknowledge an event (default: 30s)',
      durationArgument,
    )
    .option('--retries <count>', 'number of retries before an event is parked (default: 10)', countArgument)
    .option(
      '--first-retry <duration>',
      'delay before the first retry; the delay doubles with each retry (default: 1s)',
      durationArgument,
    )
    .option('--longest-retry <duration>', 'longest delay before a retry (default: 1m)', durationArgument)
    .option('--checkpoint-events <count>', 'write a checkpoint after this many events (default: 1000)', countArgument)
    .option(
      '--checkpoint-interval <duration>',
      'write a checkpoint at least this often (default: 1s)',
      durationArgument,
    )
    .option(
      '--buffer <count>',
      'number of events that the server reads ahead of the consumers (default: 1000)',
      countArgument,
    );
}

/** Adds the flags for due times, which only a new consumer group can get. */
export function addDueFlags(command: Command): Command {
  return command
    .option('--due-at <field>', 'deliver each event at the time in this field, such as data.dueAt or metadata.remindAt')
    .option('--due-offset <duration>', 'add this to the time of --due-at, such as 14d or -1h', (text) => {
      const millis = parseOffset(text);
      if (millis === null) throw new InvalidFlag('It must be a duration like 14d or -1h; there are no months.');
      return millis;
    });
}

function wordFlag(flags: string, description: string, words: readonly string[]): Option {
  return new Option(flags, description).choices(words).argParser((text) => {
    const word = parseWord(text, words);
    if (word === null) throw new InvalidFlag(`Allowed choices are ${words.join(', ')}.`);
    return word;
  });
}

/** The flag of each setting. */
const FLAGS: { readonly [Name in keyof GroupSettings]-?: keyof SettingsFlags } = {
  strategy: 'strategy',
  tagPrefix: 'tagPrefix',
  parkedPolicy: 'afterParked',
  consumersMax: 'consumers',
  inFlightMax: 'inFlight',
  acknowledgeMillis: 'timeLimit',
  retriesMax: 'retries',
  firstRetryMillis: 'firstRetry',
  longestRetryMillis: 'longestRetry',
  checkpointEvents: 'checkpointEvents',
  checkpointMillis: 'checkpointInterval',
  bufferEvents: 'buffer',
  delayMillis: 'delay',
  dueAt: 'dueAt',
};
const NAMES = Object.keys(FLAGS) as readonly (keyof GroupSettings)[];

/** The settings of the flags that are given. */
export function settingsOf(flags: SettingsFlags): Partial<GroupSettings> {
  const { dueAt, dueOffset } = flags;
  if (dueAt === undefined && dueOffset !== undefined)
    throw new CommandFailure('--due-offset needs --due-at', EXIT.usage);
  const given = NAMES.map((name) => [name, flags[FLAGS[name]]] as const).filter(([, value]) => value !== undefined);
  return {
    ...Object.fromEntries(given),
    ...(dueAt !== undefined && { dueAt: dueAtNamed(dueAt, dueOffset, '--due-at') }),
  };
}

/** All settings except the strategy and tag prefix, formatted as flags. */
export function settingsText(settings: GroupSettings): string {
  const names = NAMES.filter((name) => name !== 'strategy' && name !== 'tagPrefix' && name in settings);
  const valueOf = (name: keyof GroupSettings): string => {
    if (name === 'dueAt') return shellQuoted(dueFieldOf(settings.dueAt ?? {}));
    return name.endsWith('Millis') ? formatDuration(Number(settings[name])) : String(settings[name]);
  };
  const { offsetMillis = 0 } = settings.dueAt ?? {};
  const offset = ` --due-offset ${offsetMillis < 0 ? '-' : ''}${formatDuration(Math.abs(offsetMillis))}`;
  return names.map((name) => `${flagOf(name)} ${valueOf(name)}`).join(' ') + (offsetMillis === 0 ? '' : offset);
}

/** Rethrows the error. If the server rejected a setting, the error names its flag. */
export function throwWithFlag(error: unknown): never {
  if (!(error instanceof InvalidArgumentError)) throw error;
  const field = error.field.replaceAll('_', '').toLowerCase();
  const name = NAMES.find((one) => `${field}.`.startsWith(`settings.${one.toLowerCase()}.`));
  if (name === undefined) throw error;
  const own = field.endsWith('offsetmillis') ? '--due-offset' : flagOf(name);
  const flag = field.endsWith('millis') ? `${own} (in milliseconds)` : own;
  throw new CommandFailure(error.message.replace(error.field, flag), EXIT.usage, { cause: error });
}

function flagOf(name: keyof GroupSettings): string {
  return `--${FLAGS[name].replace(/[A-Z]/gu, (letter) => `-${letter.toLowerCase()}`)}`;
}
