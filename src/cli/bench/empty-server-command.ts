/**
 * The hidden command that runs the empty handler for `graveyar bench` in its own process.
 */
import type { Command } from 'commander';
import { whenAborted } from '../../lib/flow/abort.ts';
import type { Terminal } from '../terminal.ts';
import { writeJson } from '../terminal.ts';
import { EMPTY_SERVER_COMMAND, EMPTY_SERVER_READY } from './bench-command.ts';

const HOST = '127.0.0.1';

export function addEmptyServerCommand(program: Command, terminal: Terminal): void {
  program.command(EMPTY_SERVER_COMMAND, { hidden: true }).action(async () => {
    const { startEmptyServer } = await import('./empty-server.ts');
    const port = await startEmptyServer(HOST);
    await writeJson(terminal.stderr, { message: EMPTY_SERVER_READY, host: HOST, port });
    await whenAborted(terminal.interrupted);
    // The empty server cannot be stopped, so the process exits.
    process.exit(0);
  });
}
