/**
 * `graveyar groups seek`, `stop` and `start`: the commands that decide what a consumer group
 * delivers next, and whether it does.
 */
import type { Command } from 'commander';
import type { GroupSeek } from '../../client/index.ts';
import { seekEffects } from '../../domain/consumer-group.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { eventTimeOf } from '../events/event-time.ts';
import { addServerFlags, countArgument, withClient } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import { confirm } from '../stream/confirm.ts';
import { warningsTo, write } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';

interface SeekFlags extends ServerFlags {
  readonly toTime?: string;
  readonly after?: number;
  readonly toStart?: boolean;
  readonly toEnd?: boolean;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

const SWITCHES = [
  ['stop', 'stopped', 'deliver nothing until the next start; consumers stay connected'],
  ['start', 'started', 'let a stopped consumer group deliver again'],
] as const;

const OTHER_NUMBERS =
  '--after takes a position of `graveyar read`, not of a KurrentDB client: subtract 1 from a position that a KurrentDB client shows; if the store was since moved, restored, copied or forked, use --to-time instead';

export function addSteeringCommands(groups: Command, terminal: Terminal): void {
  addServerFlags(groups.command('seek').description('repeat or skip events of a consumer group').argument('<name>'))
    .option(
      '--to-time <time>',
      'go on with the first event that was created, or with due times is due, at or after this time (ISO 8601)',
    )
    .option('--after <number>', 'go on after this position, or for one stream after this revision', countArgument)
    .option('--to-start', 'go on with the first event')
    .option('--to-end', 'go on with the events that are appended, or with due times are due, from now on')
    .option('--dry-run', 'only say what the seek would do')
    .option('--yes', 'do not ask for confirmation')
    .action((name: string, flags: SeekFlags) => seek(name, flags, terminal));
  for (const [verb, done, description] of SWITCHES) {
    const command = groups.command(verb).description(description).argument('<name>');
    addServerFlags(command).action((name: string, flags: ServerFlags) =>
      withClient(flags, terminal, async (client) => {
        await client.groups[verb](name, { signal: terminal.interrupted });
        await write(terminal.stdout, `${done}: ${name}\n`);
      }),
    );
  }
}

async function seek(name: string, flags: SeekFlags, terminal: Terminal): Promise<void> {
  let after = placeOf(flags);
  if (flags.after !== undefined && /^\$(?:all|ce-.*|et-.*)::/.test(name)) warningsTo(terminal)(OTHER_NUMBERS);
  const options = { signal: terminal.interrupted };
  await withClient(flags, terminal, async ({ groups }) => {
    if (flags.dryRun === true || flags.yes !== true) {
      const plan = await groups.seek(name, { after, dryRun: true }, options);
      if (flags.dryRun === true) return write(terminal.stdout, `${seekEffects(plan)} Nothing was done.\n`);
      await confirm(`${seekEffects(plan)} Set the progress of consumer group "${name}"?`, flags, terminal);
      // The events that have arrived during the question were not counted, so they are not skipped.
      if (after === 'end') after = plan.dueFrom === undefined ? (plan.after ?? 'start') : new Date(plan.dueFrom);
    }
    const outcome = await groups.seek(name, { after }, options);
    const place = outcome.after === null ? 'with the first event' : `after ${outcome.after}`;
    const where = outcome.dueFrom === undefined ? place : `with the events that are due from ${outcome.dueFrom}`;
    await write(terminal.stdout, `progress set: ${name} goes on ${where}\n${seekEffects(outcome)}\n`);
  });
}

function placeOf({ toTime, after, toStart, toEnd }: SeekFlags): GroupSeek['after'] {
  if ([toTime, after, toStart, toEnd].filter((flag) => flag !== undefined).length !== 1) {
    throw new CommandFailure('use exactly one of --to-time, --after, --to-start and --to-end', EXIT.usage);
  }
  if (toTime !== undefined) return { createdAt: eventTimeOf('--to-time', toTime) };
  return after ?? (toEnd === true ? 'end' : 'start');
}
