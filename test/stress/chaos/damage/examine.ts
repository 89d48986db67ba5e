/**
 * Finds out what its damage does to a member.
 *
 * Invariant: a member counts as `served` only if it has answered correctly, and `graveyar check`
 * finds nothing in its directory. So no damage stays behind, to be met during a later fault.
 */
import { EXIT } from '../../../../src/runtime/exit/exit-code.ts';
import { eventually } from '../../../support/eventually.ts';
import { runGraveyar } from '../../../support/processes/server-process.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';
import { statusOf } from '../health.ts';
import type { Member } from '../member.ts';
import { compareAnswers } from './compare-answers.ts';

export interface Finding {
  /** `unsound`: the member has answered correctly, but `graveyar check` finds the damage. */
  readonly outcome: 'served' | 'quarantined' | 'refused' | 'unsound';
  readonly detail: string;
}

const EXAMINE_MILLIS = 150_000;

/**
 * Starts the damaged member, and examines it. It runs afterwards, unless it is `refused` or
 * `unsound`. Rejects if it answers wrongly or hangs.
 */
export async function examine(member: Member, healthy: Member, random: SeededRandom): Promise<Finding> {
  member.start();
  const first = await readEverything(member, healthy, random);
  if (first.outcome !== 'served') return first;
  await member.stopCleanly();
  const problem = await checkDirectory(member);
  if (problem !== null) return { outcome: 'unsound', detail: problem };
  member.excuse('nothing');
  member.start();
  return first;
}

/** Resolves when the member has answered all reads correctly, is quarantined, or has ended. */
export async function readEverything(member: Member, healthy: Member, random: SeededRandom): Promise<Finding> {
  const over = new AbortController();
  let finding: Finding = { outcome: 'served', detail: '' };
  let status: Awaited<ReturnType<typeof statusOf>> = null;
  const isDecided = async (): Promise<boolean> => {
    if (over.signal.aborted) return true;
    status = await statusOf(member);
    const quarantine = status?.quarantine ?? null;
    if (quarantine !== null) finding = { outcome: 'quarantined', detail: quarantine };
    else if (!member.isRunning) finding = { outcome: 'refused', detail: member.lastWords };
    return finding.outcome !== 'served';
  };
  try {
    await Promise.race([
      compareAnswers(member, healthy, random, over.signal),
      eventually(`the damaged ${member.name} to serve, end or be quarantined`, isDecided, EXAMINE_MILLIS),
    ]);
    return finding;
  } catch (cause) {
    const state = `its status: ${JSON.stringify(status)}; its last words: ${member.lastWords}`;
    throw new Error(`${String(cause)}; ${state}; those of ${healthy.name}: ${healthy.lastWords}`, { cause });
  } finally {
    over.abort();
  }
}

/** Returns the first problem that `graveyar check` finds. Null: the directory is sound. */
async function checkDirectory({ name, options }: Member): Promise<string | null> {
  const command = ['check', options.dataDirectory, '--json'];
  const { code, signal, stdout, stderr } = await runGraveyar(command, { timeoutMillis: EXAMINE_MILLIS });
  if (code === EXIT.ok) return null;
  if (code === EXIT.corrupt) return stderr.trim();
  if (code === EXIT.failed && stdout !== '') {
    return JSON.stringify((JSON.parse(stdout) as { readonly problems: readonly unknown[] }).problems[0]);
  }
  throw new Error(`graveyar check of the damaged ${name} ended with ${String(code ?? signal)}: ${stderr.trim()}`);
}
