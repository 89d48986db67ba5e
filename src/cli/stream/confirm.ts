/**
 * Asks for confirmation before a command removes data. Without a terminal, `--yes` is required,
 * because a script cannot answer.
 */
import { createInterface } from 'node:readline/promises';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { printable } from '../../lib/text/printable.ts';
import { unguarded } from '../guarded-output.ts';
import type { Terminal } from '../terminal.ts';

/**
 * Resolves when the user confirms. Otherwise rejects with a CommandFailure, and the caller must
 * change nothing.
 */
export async function confirm(
  question: string,
  { yes }: { readonly yes?: boolean },
  terminal: Terminal,
): Promise<void> {
  if (yes === true) return;
  if (terminal.stdin.isTTY !== true) {
    throw new CommandFailure(`${question} Use --yes to confirm; nothing was done`, EXIT.usage);
  }
  const questions = createInterface({ input: terminal.stdin, output: unguarded(terminal.stderr) });
  try {
    const answer = await questions.question(`${printable(question)} [y/N] `, { signal: terminal.interrupted });
    if (/^y(es)?$/i.test(answer.trim())) return;
  } catch (error) {
    if ((error as Error).name !== 'AbortError') throw error;
    terminal.interrupted.throwIfAborted();
    // Ctrl-C and Ctrl-D are no signals while the terminal is in raw mode.
    throw new CommandFailure('nothing was done', EXIT.interrupted, { cause: error });
  } finally {
    questions.close();
  }
  throw new CommandFailure('nothing was done', EXIT.usage);
}
