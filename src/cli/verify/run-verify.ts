/**
 * Opens the state and the connections of `graveyar verify`, runs it, and prints the report.
 */
import { GraveyarClient } from '../../client/index.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure, stopIfInterrupted } from '../../runtime/exit/failure.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { onAbort } from '../../lib/flow/abort.ts';
import type { HostPort } from '../../runtime/net/host-port.ts';
import { SavedRuns } from '../../tools/verify/saved-runs.ts';
import { StateFile } from '../../tools/verify/state.ts';
import type { RunState } from '../../tools/verify/state.ts';
import { addressesOf, withClient } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import { StatusLine } from '../status-line.ts';
import { warningsTo, write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { serveVerdicts } from './serve-verdicts.ts';
import { progressText, reportText, violationText } from './verify-text.ts';

export interface VerifyFlags extends ServerFlags {
  readonly duration: number;
  readonly rate: number;
  readonly maxPause: number;
  readonly readBackTimeout: number;
  readonly state: string;
  readonly listen?: HostPort;
  readonly json?: boolean;
}

const SQLITE_BUSY = 5;
/** Calls are repeated anyway, and a long one would overrun the deadline of the verdict. */
const CALL_MILLIS = 10_000;

/** Rejects with the exit code of the verdict, unless the run has passed. */
export async function runVerify(flags: VerifyFlags, terminal: Terminal): Promise<void> {
  const addresses = addressesOf(flags, terminal);
  const name = addresses.toSorted().join();
  const [opened, saved] = openState(flags.state, name);
  using file = opened;
  await withClient(flags, terminal, async (client, given) => {
    const options = { deadlineMillis: CALL_MILLIS, ...given, onWarning: () => undefined };
    const warn = warningsTo(terminal);
    using runs = new SavedRuns(
      file,
      saved ?? name,
      { client, warn },
      {
        clock: terminal.clock,
        connect: (member) =>
          new GraveyarClient(member ?? addresses, { ...options, ...(member && { discover: false }) }),
        rate: flags.rate,
        pauseMillisMax: flags.maxPause,
        readBackMillis: flags.readBackTimeout,
        onViolation: (violation) => warn(violationText(violation)),
      },
    );
    await (flags.listen === undefined
      ? runOnce(runs, flags, terminal)
      : serveVerdicts(runs, flags.listen, flags, terminal));
  }).catch((error: unknown) => {
    // After a failed save, the last save fails too, and hides the first error.
    const { suppressed: cause = error } = error as { suppressed?: unknown };
    throw (cause as { code?: unknown }).code === 'ERR_SQLITE_ERROR' ? stateFailure(flags.state, cause) : error;
  });
}

function openState(directory: string, addresses: string): [StateFile, RunState | null] {
  let file: StateFile | undefined;
  try {
    file = new StateFile(directory);
    const saved = file.load();
    if (saved === null || saved.addresses === addresses) return [file, saved];
    // Another store would seem to have lost all events.
    throw new CommandFailure(
      `--state: ${directory} has an unfinished run against ${saved.addresses}; give that address, or another directory`,
      EXIT.usage,
    );
  } catch (cause) {
    file?.[Symbol.dispose]();
    throw cause instanceof CommandFailure ? cause : stateFailure(directory, cause);
  }
}

function stateFailure(directory: string, cause: unknown): CommandFailure {
  const isLocked = (cause as { errcode?: unknown }).errcode === SQLITE_BUSY;
  const problem = isLocked ? 'is in use by another verifier' : `cannot be used: ${errorMessage(cause)}`;
  return new CommandFailure(`--state: ${directory} ${problem}`, isLocked ? EXIT.locked : EXIT.disk, { cause });
}

async function runOnce(runs: SavedRuns, { duration, json }: VerifyFlags, terminal: Terminal): Promise<void> {
  const { clock, stdout, stderr, interrupted } = terminal;
  const { verifier } = runs;
  const { run } = verifier;
  let phase = 'appending';
  const status = new StatusLine({ clock, stream: stderr }, () => `${phase}: ${progressText(verifier.report())}`);
  // Ctrl-C asks for the verdict. Other signals leave the run to the next process.
  onAbort(interrupted, () => interrupted.reason === 'SIGINT' || verifier.close());
  const judged = (async () => {
    while (run.state.counts.watchedMillis < duration && !run.isBroken && !interrupted.aborted) await run.rest();
    phase = 'reading back';
    return verifier.judge({ ends: true });
  })();
  const report = await judged
    .catch((error: unknown) => {
      if (interrupted.reason !== 'SIGINT') stopIfInterrupted(interrupted);
      throw error;
    })
    .finally(() => status.dismiss());
  await (json === true ? writeJson(stdout, report) : write(stdout, reportText(report)));
  await runs.end(report);
  if (report.verdict === 'passed') return;
  const isViolated = report.verdict === 'violated';
  const next = isViolated ? `its streams ${report.streamPrefix}* are kept` : 'the same command continues it';
  throw new CommandFailure(`the run is ${report.verdict}; ${next}`, isViolated ? EXIT.violated : EXIT.undecided);
}
