/**
 * Compares a file with the store, and writes nothing. It loads the file, finds the stored events,
 * and then judges them in the order of the file.
 *
 * Invariant: whatever it cannot see is counted apart, and never as equal.
 */
import { EXIT } from '../../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../../runtime/exit/failure.ts';
import { hasBackupRight } from '../backup-right.ts';
import { EventLineError } from '../event-line.ts';
import type { LineBatch } from '../input/line-source.ts';
import { failureAt } from '../refusals.ts';
import { Comparison } from './comparison.ts';
import type { VerifyOptions } from './comparison.ts';
import { judgeMatches } from './judge-matches.ts';
import { loadLine } from './load-lines.ts';
import { matchEvents } from './match-events.ts';

/** Rejects if a line is invalid, or if the file has nothing to compare. */
export async function verifyFile(source: AsyncIterable<LineBatch>, options: VerifyOptions): Promise<Comparison> {
  const { client, limits, parser, allStreams, onProgress } = options;
  const seesAll = await hasBackupRight(client, limits);
  if (allStreams && !seesAll)
    throw new CommandFailure('--all-streams needs the action "backup" on *, because ACLs hide streams', EXIT.denied);
  const comparison = new Comparison(options);
  using database = comparison.database;
  using _runs = comparison.order.database;
  let [bytes, matched] = [0, 0];
  // For the progress, a line is half done when it is loaded.
  const showProgress = (): void =>
    onProgress((comparison.events + matched) >>> 1, (bytes * (1 + matched / (comparison.events || 1))) / 2);
  for await (const batch of source) {
    try {
      for (const at of batch.lines.keys()) loadLine(comparison, parser.take(batch, at));
    } catch (error) {
      throw error instanceof EventLineError ? failureAt(parser.place(parser.number), error) : error;
    }
    if (batch.note !== undefined) comparison.notes.add(batch.note);
    bytes = batch.bytesRead;
    showProgress();
  }
  if (database.prepare('SELECT 1 FROM lines').get() === undefined)
    throw new CommandFailure('not verified: the file has no events');
  await matchEvents(comparison, seesAll, () => {
    matched += 1;
    showProgress();
  });
  await judgeMatches(comparison);
  for await (const { streamId: stream } of allStreams ? client.listStreams({ ...limits, pageSize: 1000 }) : [])
    if (!comparison.has(stream)) comparison.fail('otherStreams', { stream }, 'the file lacks the stream');
  return comparison;
}
