/**
 * `graveyar verify`: its flags and its help.
 */
import { InvalidArgumentError, Option } from 'commander';
import type { Command } from 'commander';
import { parseHostPort } from '../../runtime/net/host-port.ts';
import type { HostPort } from '../../runtime/net/host-port.ts';
import { addServerFlags, durationArgument } from '../server-address.ts';
import type { Terminal } from '../terminal.ts';
import type { VerifyFlags } from './run-verify.ts';

const RATE_MAX = 10_000;
const HELP = `
Appends to streams named graveyar-verify-RUN-... while you inject faults, and then reads them back from every member. It
also checks racing appends, conditions, linearizable reads, subscriptions and pauses. Ctrl-C ends the appends early. If
the command is killed, or the run is undecided, the same command continues the run.

Exit codes: 0 passed, 13 violated, 14 undecided. Only a run that has passed deletes its streams.

The user needs read, append and delete on graveyar-verify-*, cluster-read, and read on * for the check of conditions.
To check the files of an archive, use "graveyar backup verify".

Example:
  graveyar verify --address db-1,db-2,db-3 --duration 10min --max-pause 15s`;

export function addVerifyCommand(program: Command, terminal: Terminal): void {
  const duration = (flag: string, help: string, text: string): Option =>
    new Option(`${flag} <duration>`, help).argParser(durationArgument).default(durationArgument(text), text);
  const command = program
    .command('verify')
    .description('prove in a chaos test that the store loses nothing')
    .addOption(duration('--duration', 'how long to append; with --listen, how long to keep the same streams', '1min'))
    .option('--rate <count>', 'the most events to append per second', rateArgument, 10)
    .addOption(duration('--max-pause', 'the longest time that an append may wait, also that of a new client', '15s'))
    .addOption(duration('--read-back-timeout', 'how long the verdict waits for a member that is away', '2min'))
    .option('--state <path>', 'directory in which the run is saved', './graveyar-verify')
    .option('--listen <host:port>', 'run until stopped, and serve /start, /status and /verdict there', listenArgument)
    .option('--json', 'print the report as JSON')
    .addHelpText('after', HELP);
  addServerFlags(command).action(async (flags: VerifyFlags) =>
    (await import('./run-verify.ts')).runVerify(flags, terminal),
  );
}

function rateArgument(text: string): number {
  if (/^\d+(\.\d+)?$/.test(text) && Number(text) > 0 && Number(text) <= RATE_MAX) return Number(text);
  throw new InvalidArgumentError(`It must be a number above 0, and at most ${RATE_MAX}.`);
}

function listenArgument(text: string): HostPort {
  const place = parseHostPort(text);
  if (place !== null) return place;
  throw new InvalidArgumentError('It must be a host and a port, like 127.0.0.1:8080 or [::]:8080.');
}
