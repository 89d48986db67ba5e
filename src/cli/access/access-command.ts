/**
 * What the commands for users, roles and tokens share: their flags, and how they print.
 */
import type { Command } from 'commander';
import type { Grant, GraveyarClient, VersionOptions } from '../../client/index.ts';
import { unlessAborted } from '../../lib/flow/deadline.ts';
import { addServerFlags, withClient } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import { renderTable } from '../table.ts';
import { write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';

/** The flags of these commands. Each has some of them. */
export interface AccessFlags extends ServerFlags {
  readonly json?: boolean;
  readonly roles?: readonly string[];
  readonly passwordFile?: string;
  readonly grant?: readonly Grant[];
  readonly giveTo?: readonly string[];
  readonly expect?: string | undefined;
  readonly view?: string;
  readonly description?: string;
  readonly valid?: number;
}

/** What a command prints. */
export interface AccessCommandResult {
  /** With `--json`. */
  readonly value: unknown;
  readonly text: string;
}

/** Adds the common flags, and runs `work` with the argument of the command. */
export function runsAccess(
  command: Command,
  terminal: Terminal,
  work: (client: GraveyarClient, argument: string, flags: AccessFlags) => Promise<AccessCommandResult>,
): void {
  addServerFlags(command.option('--json', 'print JSON')).action(async (...given: unknown[]) => {
    // Commander passes the argument if there is one, then the flags, then the command.
    const flags = given.at(-2) as AccessFlags;
    const argument = typeof given[0] === 'string' ? given[0] : '';
    const { value, text } = await withClient(flags, terminal, (client) =>
      unlessAborted(terminal.interrupted, () => work(client, argument, flags)),
    );
    await (flags.json === true ? writeJson(terminal.stdout, value) : write(terminal.stdout, `${text}\n`));
  });
}

/** Adds `--expect` to a command that changes a user or a role. */
export function withExpect(command: Command): Command {
  return command.option('--expect <version|none>', 'only if it has this version from "list --json", or does not exist');
}

/** Returns the options of the SDK for `--expect`. */
export function expecting({ expect }: Pick<AccessFlags, 'expect'>): VersionOptions {
  return expect === undefined ? {} : { expectedVersion: expect };
}

/** Lists `items` as a table. */
export function tableOf<T>(
  items: readonly T[],
  columns: Readonly<Record<string, (item: T) => string>>,
): AccessCommandResult {
  const titles = Object.keys(columns).map((title) => ({ title }));
  const rows = items.map((item) => Object.values(columns).map((cell) => cell(item)));
  return { value: items, text: renderTable(titles, rows) };
}
