/**
 * `graveyar backup`: the commands that write, inspect and restore archives.
 */
import type { Command } from 'commander';
import { addDrillCommand } from '../restore/drill-command.ts';
import { addExtractCommand } from '../restore/extract-command.ts';
import { addRestoreCommand } from '../restore/restore-command.ts';
import type { Terminal } from '../terminal.ts';
import { addCreateCommand } from './create-command.ts';
import { addListCommand } from './list-command.ts';
import { addPruneCommand } from './prune-command.ts';
import { addRetireCommand } from './retire-command.ts';
import { addVerifyCommand } from './verify-command.ts';

/** In the order of `--help`. */
const SUBCOMMANDS: readonly ((backup: Command, terminal: Terminal) => void)[] = [
  addCreateCommand,
  addListCommand,
  addVerifyCommand,
  addPruneCommand,
  addRetireCommand,
  addRestoreCommand,
  addExtractCommand,
  addDrillCommand,
];

const HELP = `
A target is a directory, s3://bucket/prefix or azure://account/container/prefix. For other providers, add
?endpoint=https://host:port. S3 also has the parameters region and path-style. Its credentials come from
AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, AWS_PROFILE, or the role of the pod or machine. Those for Azure come from
AZURE_STORAGE_CONNECTION_STRING, AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN, or the workload identity of the pod.`;

/** Adds the command group. */
export function addBackupCommand(program: Command, terminal: Terminal): void {
  const backup = program
    .command('backup')
    .description('back up a store, and restore it to any point in time')
    .addHelpText('after', HELP);
  for (const add of SUBCOMMANDS) add(backup, terminal);
}
