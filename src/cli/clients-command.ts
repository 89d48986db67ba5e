/**
 * `graveyar clients`: shows who is connected to each member.
 */
import type { Command } from 'commander';
import type { ConnectedClient } from '../domain/connected-client.ts';
import { printable } from '../lib/text/printable.ts';
import { addServerFlags, withClient } from './server-address.ts';
import type { ServerFlags } from './server-address.ts';
import { grouped, renderTable } from './table.ts';
import type { TextColumn } from './table.ts';
import { warningsTo, write, writeJson } from './terminal.ts';
import type { Terminal } from './terminal.ts';

const COLUMNS: readonly TextColumn[] = [
  ...['MEMBER', 'USER', 'ADDRESS'].map((title) => ({ title })),
  ...['CONNECTIONS', 'CONFLICTS', 'REFUSALS'].map((title) => ({ title, align: 'right' as const })),
  ...['STREAM', 'CAUSE', 'OPEN CALLS', 'LIBRARY'].map((title) => ({ title })),
];

export function addClientsCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command('clients')
    .description('list the clients of all members, with the conflicts and refusals of five minutes')
    .option('--json', 'print JSON');
  addServerFlags(command).action(async (flags: ServerFlags & { readonly json?: boolean }) => {
    const list = await withClient(flags, terminal, ({ cluster }) => cluster.clients({ signal: terminal.interrupted }));
    if (flags.json === true) return writeJson(terminal.stdout, list);
    await write(terminal.stdout, `${renderTable(COLUMNS, list.clients.map(rowOf))}\n`);
    for (const warning of list.warnings) warningsTo(terminal)(printable(warning));
  });
}

function rowOf(client: ConnectedClient): string[] {
  const { member, user, address, connections, conflicts, refusals, stream, cause, calls, library } = client;
  const counts = [connections, conflicts, refusals].map(grouped);
  const open = calls.map(({ method, count }) => `${count} ${method}`).join(', ');
  return [member, user, address, ...counts, stream, cause, open, library].map((cell) => cell || '-');
}
