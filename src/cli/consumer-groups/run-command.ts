/**
 * Runs the shell command of `graveyar consume --exec` for one event.
 *
 * The command gets its own process group, so Ctrl-C lets it finish instead of costing the event an
 * attempt, and a timeout also kills its children. It is killed when this process exits, and gets
 * SIGTERM when its event is taken away.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Delivery } from '../../client/index.ts';
import { formatDuration } from '../../runtime/config/duration.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { onAbort } from '../../lib/flow/abort.ts';
import { formatEventLine } from '../../tools/import-export/event-line.ts';
import type { Terminal } from '../terminal.ts';

/** A kill function for each running command. */
const running = new Set<() => void>();

function killAll(): void {
  for (const kill of running) kill();
}

/** Rejects unless the command exits with 0 within `millisMax`, which may be Infinity. */
export async function runCommand(
  command: string,
  millisMax: number,
  { event, attempt, signal: takenAway }: Delivery,
  terminal: Terminal,
): Promise<void> {
  const child = spawn(command, {
    shell: true,
    detached: true,
    stdio: ['pipe', 'pipe', 'pipe'],
    env: {
      ...terminal.environment,
      GRAVEYAR_STREAM: event.streamId,
      GRAVEYAR_TYPE: event.type,
      GRAVEYAR_POSITION: String(event.position),
      GRAVEYAR_ATTEMPT: String(attempt),
    },
  });
  child.stdout.on('data', (bytes: Buffer) => terminal.stdout.write(bytes));
  child.stderr.on('data', (bytes: Buffer) => terminal.stderr.write(bytes));
  // A command need not read its input.
  child.stdin.on('error', () => undefined);
  child.stdin.end(`${formatEventLine(event)}\n`);
  const kill = (signal: NodeJS.Signals = 'SIGKILL'): void => {
    try {
      if (child.pid !== undefined) process.kill(-child.pid, signal);
    } catch {
      // It has ended, or the system has no process groups.
      child.kill(signal);
    }
  };
  const limit = { isOver: false };
  const cancel = terminal.clock.setTimer(millisMax, () => {
    limit.isOver = true;
    kill();
  });
  if (running.size === 0) process.on('exit', killAll);
  running.add(kill);
  const forget = onAbort(takenAway, () => kill('SIGTERM'));
  try {
    const [code, signal] = (await once(child, 'close')) as [number | null, string | null];
    if (code === 0) return;
    if (limit.isOver) throw new Error(`the command did not finish within ${formatDuration(millisMax)}`);
    if (takenAway.aborted) throw new Error(`the command was stopped: ${errorMessage(takenAway.reason)}`);
    throw new Error(`the command ended with ${code ?? signal ?? 'an error'}`);
  } finally {
    cancel();
    forget();
    running.delete(kill);
    if (running.size === 0) process.off('exit', killAll);
  }
}
